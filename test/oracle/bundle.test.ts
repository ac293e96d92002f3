// Unpacks bundles of real members with plain tar, and starts real etcd from the result.
// @needs etcd
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { plainContext } from '../../src/context.ts';
import { decodeManifest, type Manifest } from '../../src/input/manifest.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { unpacked } from '../support/fixtures.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { type EtcdServer, getAll, hashKv, skipReason, VERSIONS } from './etcd.ts';
import { serve, startQuick } from './healthy.ts';

const BIN = join(projectRoot(), 'bin', 'etcdkit.js');
const run = promisify(execFile);

async function bundle(args: readonly string[]): Promise<void> {
  await run(process.execPath, [BIN, 'bundle', 'create', ...args]);
}

/** Unpacks a bundle with plain tar and returns its manifest. */
function unpack(path: string, target: string): Manifest {
  mkdirSync(target);
  execFileSync('tar', ['-xzf', path, '-C', target]);
  return decodeManifest(readFileSync(join(target, 'manifest.json')));
}

for (const version of VERSIONS) {
  test(
    `etcd ${version} starts from the bundle of a stopped member`,
    { skip: skipReason(version) },
    async (t) => {
      const folder = scratch(t);
      const path = join(folder, 'member.tar.gz');
      await bundle([unpacked(`datadir/datadir-${version}.tar.gz`, `d${version}`), '-o', path]);
      const dataDir = join(folder, 'data');
      const { revision } = unpack(path, dataDir);
      await serve(version, { dataDir, name: `m${version}` }, async (server) => {
        assert.equal((await hashKv(server)).header.revision, revision);
        assert.doesNotMatch(server.log(), /"level":"(?:error|panic|fatal)"/);
      });
    },
  );
}

const WRITERS = 8;
const WRITES = 5000;
/** Low enough that etcd takes snapshots and purges the WAL during the copy. */
const SNAPSHOT_COUNT = 300;

/** Writes numbered keys. `acknowledged` has the count for each writer. */
class Load {
  readonly acknowledged: number[] = Array.from({ length: WRITERS }, () => 0);
  readonly #agent = new Agent({ keepAlive: true, maxSockets: WRITERS });
  readonly #server: EtcdServer;

  constructor(server: EtcdServer) {
    this.#server = server;
  }

  get count(): number {
    return this.acknowledged.reduce((sum, count) => sum + count, 0);
  }

  async run(): Promise<void> {
    await Promise.all(
      this.acknowledged.map(async (_, writer) => {
        while (this.count < WRITES) {
          await this.#put(keyOf(writer, this.acknowledged[writer]!));
          this.acknowledged[writer]!++;
        }
      }),
    );
    this.#agent.destroy();
  }

  #put(key: string): Promise<void> {
    const body = {
      key: Buffer.from(key).toString('base64'),
      value: Buffer.alloc(300, 'x').toString('base64'),
    };
    return new Promise((resolve, reject) => {
      const options = { method: 'POST', agent: this.#agent };
      const call = request(new URL('/v3/kv/put', this.#server.endpoint), options, (response) => {
        response.resume();
        response.once('end', () =>
          response.statusCode === 200 ? resolve() : reject(new Error(`${response.statusCode}`)),
        );
      });
      call.once('error', reject);
      call.end(JSON.stringify(body));
    });
  }
}

const keyOf = (writer: number, count: number): string => `${writer}/${String(count).padStart(5, '0')}`;

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(
    `a bundle of etcd ${version} under load is a prefix of its history with all earlier acknowledged writes`,
    { skip: skipReason(version) },
    async (t) => {
      const folder = scratch(t);
      const dataDir = join(folder, 'live');
      const server = await startQuick(version, {
        dataDir,
        snapshotCount: SNAPSHOT_COUNT,
        args: ['--max-wals=2', '--max-snapshots=2'],
      });
      t.after(() => server.kill());
      const load = new Load(server);
      const writing = load.run();
      while (load.count < WRITES / 10) await new Promise((resolve) => setTimeout(resolve, 5));
      const before = [...load.acknowledged];
      const path = join(folder, 'member.tar.gz');
      await bundle([dataDir, '--endpoints', server.endpoint, '-o', path]);
      const during = load.count;
      await writing;
      const { verdict, findings } = await verifySnapshot(path, {}, plainContext());
      assert.equal(verdict, 'GOOD', JSON.stringify(findings));
      const copy = join(folder, 'copy');
      const manifest = unpack(path, copy);
      assert.equal(manifest.kind, 'running member');
      t.diagnostic(
        `revision ${manifest.revision}, log to ${manifest.log?.lastIndex}, ${during} of ${WRITES} written`,
      );
      await serve(version, { dataDir: copy }, async (again) => {
        const held = await getAll(again);
        const keys = new Set(held.kvs.map(({ key }) => key.toString()));
        for (const [writer, count] of before.entries())
          for (let i = 0; i < count; i++) assert.ok(keys.has(keyOf(writer, i)), keyOf(writer, i));
        assert.deepEqual(held.kvs, (await getAll(server, held.header.revision)).kvs);
      });
    },
  );
}

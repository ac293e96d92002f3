// Runs `defrag` on directories of real servers. Each etcd version must start from the result and serve the same data,
// the Go tools must accept it, and it must not be larger than etcdutl's result.
// @needs etcd
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { lockExclusive } from '../../src/base/fs/lock.ts';
import { readFileIdentity, findWriterPids } from '../../src/base/fs/open-file-holders.ts';
import { verify } from '../../src/check/verify.ts';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { convert } from '../../src/commands/convert/convert.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { snapshotStatus } from '../../src/commands/status/status.ts';
import { invalidateAfter } from '../../src/store/backend/replaced-file.ts';
import { memberDir } from '../support/fixtures.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';
import { until } from '../support/wait.ts';
import {
  VERSIONS,
  ask,
  bbolt,
  compactPhysically,
  etcdctl,
  etcdutl,
  freeMemberPorts,
  getAll,
  hashKv,
  parseEtcdJson,
  runLoad,
  skipReason,
  snapshotSave,
  succeeded,
} from './etcd.ts';
import type { EtcdServer, Ports, Version } from './etcd.ts';
import { databaseIn, defragOffline, killUnderLoad, restoreSingle, serve, startQuick } from './healthy.ts';
import { isTestedInFull } from './subject.ts';

const OPTIONS = { timeout: 300 };
/** Maximum ratio of our result's size to etcdutl's. */
const EXCESS_MAX = 1.02;

/** Returns everything that a client can see, in a comparable form. */
async function contentOf(server: EtcdServer, heldRevision: number): Promise<unknown> {
  const lines = async (...args: string[]): Promise<string[]> =>
    (await ask(server, args)).stdout.split('\n').filter((line) => line !== '');
  const json = async (...args: string[]): Promise<Record<string, unknown>> =>
    parseEtcdJson((await ask(server, ['--write-out=json', ...args])).stdout) as Record<string, unknown>;
  const leases: unknown[] = [];
  const { leases: rows = [] } = (await json('lease', 'list')) as { leases?: { id: unknown }[] };
  for (const id of rows.map((row) => String(row.id)).sort()) {
    // etcdctl takes a signed hex number, which may start with a minus after `--`.
    const hex = BigInt(id).toString(16);
    const { 'granted-ttl': granted, keys } = await json('lease', 'timetolive', '--keys', '--', hex);
    leases.push({ id, granted, keys: [...((keys ?? []) as string[])].sort() });
  }
  const users = await Promise.all((await lines('user', 'list')).map((name) => lines('user', 'get', name)));
  const roles = await Promise.all((await lines('role', 'list')).map((name) => lines('role', 'get', name)));
  const { members } = (await json('member', 'list')) as { members: Record<string, unknown>[] };
  const { header, kvs } = await getAll(server);
  return {
    revision: header.revision,
    clusterId: header.clusterId,
    kvs,
    hashes: [(await hashKv(server)).hash, (await hashKv(server, heldRevision)).hash],
    leases,
    users,
    roles,
    alarms: await lines('alarm', 'list'),
    members: members.map(({ ID, name, peerURLs }) => ({ ID, name, peerURLs })),
  };
}

/**
 * A stopped directory with keys, history, leases, users and many free pages, and the content that its server returned.
 */
interface Stopped {
  dataDir: string;
  backup: string;
  ports: Ports;
  heldRevision: number;
  content: unknown;
}

async function makeStopped(version: Version, folder: string): Promise<Stopped> {
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  const ports = await freeMemberPorts();
  return serve(version, { dataDir, ports }, async (server) => {
    await runLoad(server, { kind: 'bench', revisions: 2500, keys: 700, valueMax: 2500 });
    await runLoad(server, { kind: 'bench', revisions: 60, keys: 30, valueMax: 40_000, seed: 2 });
    const { revision } = await runLoad(server, { kind: 'mixed', operations: 200, seed: 21, compact: false });
    await compactPhysically(server, revision - 60);
    await snapshotSave(server, backup);
    const heldRevision = revision - 30;
    return { dataDir, backup, ports, heldRevision, content: await contentOf(server, heldRevision) };
  });
}

async function statusBy(version: Version, path: string): Promise<{ hash: number; totalSize: number }> {
  const tool = version === '3.4' ? etcdctl : etcdutl;
  const { stdout } = await succeeded(tool(version, ['snapshot', 'status', path, '--write-out=json']));
  return JSON.parse(stdout) as { hash: number; totalSize: number };
}

/** Copies the directory without the WAL, which the offline tools do not read. */
function copyDatabaseOnly(dataDir: string, copy: string): string {
  cpSync(dirname(databaseIn(dataDir)), dirname(databaseIn(copy)), { recursive: true });
  return copy;
}

for (const version of VERSIONS) {
  test(
    `defragments a stopped directory of etcd ${version}`,
    { skip: skipReason(version) || skipReason('3.7') },
    async (t) => {
      const folder = scratch(t);
      const { dataDir, backup, ports, heldRevision, content } = await makeStopped(version, folder);
      const database = databaseIn(dataDir);
      const before = await statusBy(version, database);
      const { mode, ino } = statSync(database);

      const theirs = databaseIn(copyDatabaseOnly(dataDir, join(folder, 'theirs')));
      await defragOffline(version, join(folder, 'theirs'));

      const predicted = await unchanged(database, () =>
        defrag(dataDir, { ...OPTIONS, dryRun: true }, plainContext()),
      );
      const report = await defrag(dataDir, OPTIONS, plainContext());
      const after = statSync(database);
      assert.equal(after.size, predicted.sizeBytes);
      assert.equal(after.size, report.sizeBytes);
      assert.equal(after.mode, mode);
      assert.notEqual(after.ino, ino, 'it was written in place');
      assert.deepEqual(
        readdirSync(dirname(database)).filter((name) => name.startsWith('db')),
        ['db'],
      );

      const ours = await statusBy(version, database);
      assert.equal(ours.hash, before.hash);
      assert.equal(report.hash, before.hash);
      const { totalSize } = await statusBy(version, theirs);
      t.diagnostic(`${before.totalSize} bytes become ${ours.totalSize}, by etcd's own tool ${totalSize}`);
      assert.ok(
        ours.totalSize <= totalSize * EXCESS_MAX,
        `${ours.totalSize} bytes, of which etcd's own tool makes ${totalSize}`,
      );
      assert.ok(after.size <= statSync(theirs).size);
      assert.equal((await bbolt(['check', database])).stdout, 'OK\n');

      await serve(version, { dataDir, ports, unsafeNoFsync: false }, async (server) => {
        assert.deepEqual(await contentOf(server, heldRevision), content);
        await runLoad(server, { kind: 'bench', revisions: 300, keys: 90, seed: 3 });
        assert.equal((await hashKv(server, heldRevision)).hash, (content as { hashes: number[] }).hashes[1]);
      });
      const { verdict, findings } = await verify(dataDir);
      assert.match(verdict, /^GOOD/, JSON.stringify(findings));
      await compareBackup(version, { folder, backup, content });
    },
  );
}

/** Checks that a defragmented backup has a new trailer, and that the version's own tool restores it. */
async function compareBackup(
  version: Version,
  made: { folder: string; backup: string; content: unknown },
): Promise<void> {
  const { folder, backup, content } = made;
  const output = join(folder, 'packed.db');
  const predicted = await defrag(backup, { ...OPTIONS, dryRun: true, output }, plainContext());
  const report = await unchanged(backup, () => defrag(backup, { ...OPTIONS, output }, plainContext()));
  assert.equal(statSync(output).size, report.sizeBytes);
  assert.equal(report.sizeBytes, predicted.sizeBytes);
  const status = await snapshotStatus(output, plainContext());
  assert.equal(status.digest, 'good');
  assert.equal(status.hash, (await statusBy(version, backup)).hash);

  const dataDir = join(folder, 'restored');
  const ports = await freeMemberPorts();
  await restoreSingle(version, output, { dataDir, ports });
  const { kvs, hashes } = content as { kvs: unknown; hashes: number[] };
  await serve(version, { dataDir, ports }, async (server) => {
    assert.deepEqual((await getAll(server)).kvs, kvs);
    assert.equal((await hashKv(server)).hash, hashes[0]);
  });
}

for (const version of VERSIONS.filter(isTestedInFull)) {
  test(
    `does not touch the directory of a running etcd ${version}`,
    { skip: skipReason(version) },
    async (t) => {
      const dataDir = join(scratch(t), 'data');
      const database = databaseIn(dataDir);
      const server = await startQuick(version, { dataDir });
      t.after(() => server.kill());
      await runLoad(server, { kind: 'mixed', operations: 40 });
      const isHeld = (error: unknown): boolean => error instanceof ToolError && error.code === 'lock.held';
      const { ino } = statSync(database);
      await assert.rejects(defrag(dataDir, OPTIONS, plainContext()), isHeld);
      await assert.rejects(defrag(database, { ...OPTIONS, inPlace: true }, plainContext()), isHeld);
      assert.equal(statSync(database).ino, ino);
      assert.deepEqual(
        readdirSync(dirname(database)).filter((name) => name !== 'db'),
        [],
      );
      await ask(server, ['put', 'still', 'there']);
      await server.stop();
      const copy = `${database}-copy`;
      copyFileSync(database, copy);
      const { hash } = await statusBy(version, copy);
      assert.equal((await defrag(copy, { ...OPTIONS, inPlace: true }, plainContext())).hash, hash);
      assert.equal((await statusBy(version, copy)).hash, hash);
    },
  );

  test(
    `defragments and round-trips a directory of etcd ${version} that was killed under load`,
    {
      skip: skipReason(version),
    },
    async (t) => {
      const dataDir = join(scratch(t), 'data');
      const server = await startQuick(version, { dataDir, snapshotCount: 500 });
      await killUnderLoad(server, 400);
      const copy = `${dataDir}-copy`;
      cpSync(dataDir, copy, { recursive: true });
      await defrag(dataDir, OPTIONS, plainContext());
      const [level, back] = [`${dataDir}-level`, `${dataDir}-back`];
      await convert(copy, { output: level, to: 'level' }, plainContext());
      await convert(level, { output: back, to: 'bolt' }, plainContext());
      // Each server replays the WAL entries after the database's last one.
      const contents: unknown[] = [];
      for (const directory of [dataDir, back, copy]) {
        contents.push(
          await serve(version, { dataDir: directory }, async (one) => {
            const { header, kvs } = await getAll(one);
            return { revision: header.revision, kvs, hash: (await hashKv(one)).hash };
          }),
        );
        rmSync(directory, { recursive: true });
      }
      assert.deepEqual(contents[0], contents[2], basename(dataDir));
      assert.deepEqual(contents[1], contents[2], basename(back));
    },
  );
}

/** Returns the backend's log messages with their field names. */
function messagesOf(stderr: string): Array<[message: string, fields: string[]]> {
  return stderr
    .split('\n')
    .map((line) => line.split('\t'))
    .filter((columns) => /defragmenting/.test(columns[3] ?? ''))
    .map(([, , , message, fields]) => [message!, Object.keys(JSON.parse(fields!) as object)]);
}

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(`logs the same messages as etcdutl ${version}`, { skip: skipReason(version) }, async (t) => {
    const folder = scratch(t);
    const logs = ['theirs', 'ours'].map((name) => {
      const dataDir = join(folder, name);
      cpSync(join(memberDir('3.6', 'whole'), 'snap'), dirname(databaseIn(dataDir)), { recursive: true });
      return dataDir;
    });
    const theirs = messagesOf((await succeeded(etcdutl(version, ['defrag', '--data-dir', logs[0]!]))).stderr);
    const args = ['defrag', '--data-dir', logs[1]!, `--compat=${version}`];
    const { stderr } = spawnSync(process.execPath, [join(projectRoot(), 'bin', 'etcdkit.js'), ...args], {
      encoding: 'utf8',
    });
    // The size in use is known only after the page walk.
    const isKnownLater = (field: string): boolean => field.startsWith('current-db-size-in-use');
    const [begin, ...rest] = theirs;
    assert.deepEqual(messagesOf(stderr), [
      [begin![0], begin![1].filter((field) => !isKnownLater(field))],
      ...rest,
    ]);
    assert.equal(theirs.length, 2);
    const absent = await etcdutl(version, ['defrag', '--data-dir', join(folder, 'absent')]);
    const last = (text: string): string => text.trimEnd().split('\n').at(-1)!;
    const ours = spawnSync(
      process.execPath,
      [
        join(projectRoot(), 'bin', 'etcdkit.js'),
        'defrag',
        '--data-dir',
        join(folder, 'absent'),
        `--compat=${version}`,
      ],
      { encoding: 'utf8' },
    );
    assert.equal(last(ours.stderr), last(absent.stderr));
  });
}

test(
  'an etcd that waits for the lock of a replaced database exits, then starts on the new one',
  { skip: skipReason('3.6') },
  async (t) => {
    const dataDir = join(scratch(t), 'data');
    await serve('3.6', { dataDir }, (server) => ask(server, ['put', 'k', 'v']));
    const path = databaseIn(dataDir);
    const lock = await lockExclusive(path, { timeoutMs: OPTIONS.timeout });
    const waiting = assert.rejects(
      startQuick('3.6', { dataDir }),
      /exited before it was healthy[^]*invalid database/,
    );
    await until(() => findWriterPids(readFileIdentity(path)!).length > 0);
    // `defrag` would see this etcd and refuse. In a container it does not, and takes these steps.
    copyFileSync(path, `${path}.new`);
    assert.ok(invalidateAfter(realDisk(), path, () => renameSync(`${path}.new`, path)));
    lock.release();
    await waiting;
    assert.equal((await serve('3.6', { dataDir }, getAll)).kvs.length, 1);
  },
);

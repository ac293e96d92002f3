/** Runs `etcdkit.cjs` on a host without any installed package, including the optional native ones. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { zipOf } from '../support/archives.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';

const run = promisify(execFile);
const ROOT = projectRoot();
const INSTALLED = join(ROOT, 'bin', 'etcdkit.js');

interface Outcome {
  stdout: string;
  stderr: string;
  code: number;
}

async function outcomeOf(script: string, args: readonly string[]): Promise<Outcome> {
  const { ETCDKIT_COMPAT: _, NODE_PATH: __, ...env } = process.env;
  try {
    return { ...(await run(process.execPath, [script, ...args], { env })), code: 0 };
  } catch (error) {
    return error as Outcome;
  }
}

describe('the CLI without node_modules', () => {
  const folder = scratch({ after });
  const bare = join(folder, 'etcdkit.cjs');
  before(() => cpSync(join(ROOT, 'dist', 'program', 'etcdkit.cjs'), bare));

  for (const name of ['crc-32', 'yargs', 'pino', 'yauzl']) {
    test(`cannot resolve ${name}`, () => {
      assert.throws(() => createRequire(bare).resolve(name), { code: 'MODULE_NOT_FOUND' });
    });
  }

  const snap = fixture('snap/snap-3.6.db');
  const cluster = kubernetesDatabase('k8s-small');
  const commands: Array<[args: string[], code: number]> = [
    [['snapshot', 'status', snap], 0],
    [['snapshot', 'status', snap, '-w', 'json'], 0],
    [['snapshot', 'status', snap, '-w', 'table', '--compat', '3.5'], 0],
    [['hashkv', snap, '-w', 'fields'], 0],
    [['k8s', 'get', cluster, 'all', '-w', 'jsonl'], 0],
    [['snapshot', 'verify', snap, '--quick'], 0],
    [['snapshot', 'status', '/nonexistent/file'], 1],
    [['no-such-command'], 2],
    [['version'], 0],
    [['--help'], 0],
  ];
  for (const [args, code] of commands) {
    test(`${args.map((arg) => ([snap, cluster].includes(arg) ? 'FILE' : arg)).join(' ')}: the same output, exit ${code}`, async () => {
      const [here, there] = [await outcomeOf(INSTALLED, args), await outcomeOf(bare, args)];
      assert.deepEqual([there.code, there.stdout, there.stderr], [here.code, here.stdout, here.stderr]);
      assert.equal(there.code, code, there.stderr);
      assert.ok(there.stdout.length + there.stderr.length > 0);
    });
  }

  test('the level engine reports the missing package and leaves no directory behind', async (t) => {
    const dataDir = join(scratch(t), 'data');
    const args = ['serve', `--data-dir=${dataDir}`, '--listen-client-urls=http://127.0.0.1:0'];
    const advertised = '--advertise-client-urls=http://127.0.0.1:2379';
    const { code, stderr } = await outcomeOf(bare, [...args, advertised, '--backend=level']);
    assert.equal(code, 5, stderr);
    assert.match(stderr, /classic-level, which is missing[^]*hint: install the npm package/);
    assert.ok(!existsSync(join(dataDir, 'member', 'snap', 'db')));
  });

  test('convert to the level engine reports the missing package and writes nothing', async (t) => {
    const folder = scratch(t);
    const { code, stderr } = await outcomeOf(bare, [
      'convert',
      snap,
      '--to=level',
      '-o',
      join(folder, 'new'),
    ]);
    assert.equal(code, 5, stderr);
    assert.match(stderr, /classic-level, which is missing[^]*hint: install the npm package/);
    assert.deepEqual(readdirSync(folder), []);
  });

  test('reads a zip', async (t) => {
    const path = join(scratch(t), 'backup.zip');
    writeFileSync(path, zipOf({ 'backup.db': readFixture('snap/snap-3.6.db') }));
    const { code, stdout, stderr } = await outcomeOf(bare, ['snapshot', 'verify', path]);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /GOOD/);
  });

  test('handles a file that is large enough to be hashed in a worker', async (t) => {
    const database = Buffer.concat([buildDatabase({ records: [put(2, 'a')] }), Buffer.alloc(31 << 20)]);
    const path = join(scratch(t), 'long.db');
    const args = ['snapshot', 'status', path, '-w', 'json'];
    writeFileSync(path, sealed(database));
    const good = await outcomeOf(bare, args);
    assert.deepEqual([good.code, JSON.parse(good.stdout).totalKey], [0, 1], good.stderr);
    writeFileSync(path, sealed(database).fill(0, -1));
    const bad = await outcomeOf(bare, args);
    assert.notEqual(bad.code, 0);
    assert.match(bad.stderr, /SHA-256/);
  });
});

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { type Disk, realDisk } from '../../../src/base/fs/disk.ts';
import { RefusedError, ToolError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import { defrag, type DefragOptions, type DefragResult } from '../../../src/commands/defrag/defrag.ts';
import { snapshotStatus } from '../../../src/commands/status/status.ts';
import { verifySnapshot } from '../../../src/check/verify-input.ts';
import { memberOf, unpackSparsely } from '../../check/directories.ts';
import { buildDatabase, deletion, put, sealed } from '../../store/database-builder.ts';
import { differingRows, readDatabaseRows } from '../../support/database-rows.ts';
import { faultyDisk } from '../../support/faulty-disk.ts';
import { fixture, VERSIONS } from '../../support/fixtures.ts';
import { NEEDS_ROOT } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';

type Scope = Parameters<typeof scratch>[0];

const context = plainContext();
const OPTIONS = { timeout: 200 };
const UNPRIVILEGED_UID = 65534;
const K8S = (): string => unpackSparsely('kubernetes/k8s-small-after-3.6.db.gz');

function fileOf(t: Scope, bytes: Uint8Array): string {
  const path = join(scratch(t), 'test.db');
  writeFileSync(path, bytes);
  return path;
}

/** Creates a data directory with this database, which has free pages. */
function dataDir(
  t: Scope,
  database = join(memberOf('3.6', 'whole'), 'snap', 'db'),
): { dir: string; db: string } {
  const dir = scratch(t);
  mkdirSync(join(dir, 'member', 'snap'), { recursive: true });
  const db = join(dir, 'member', 'snap', 'db');
  copyFileSync(database, db);
  return { dir, db };
}

async function assertSound(path: string): Promise<void> {
  const { damageCount, findings } = await verifySnapshot(path, {}, context);
  assert.equal(damageCount, 0, findings.map(({ message }) => message).join('\n'));
}

describe('to a new file', () => {
  const inputs: Array<[what: string, path: () => string]> = [
    ...VERSIONS.map((version): [string, () => string] => [
      `snap-${version}.db`,
      () => fixture(`snap/snap-${version}.db`),
    ]),
    ['the database of a stopped member', () => join(memberOf('3.5', 'whole'), 'snap', 'db')],
    ['what a kube-apiserver wrote', K8S],
  ];
  for (const [what, input] of inputs) {
    test(what, async (t) => {
      const file = input();
      const output = join(scratch(t), 'new.db');
      const report = await unchanged(file, () => defrag(file, { ...OPTIONS, output }, context));
      assert.deepEqual(differingRows(readDatabaseRows(file), readDatabaseRows(output)), []);
      await assertSound(output);
      const [before, after] = [await snapshotStatus(file, context), await snapshotStatus(output, context)];
      assert.deepEqual(
        [after.hash, after.digest, after.totalRecords],
        [before.hash, before.digest, before.totalRecords],
      );
      assert.deepEqual(await hashkv(output, {}, context), await hashkv(file, {}, context));
      assert.deepEqual(
        [report.hash, report.recordCount, report.dryRun],
        [after.hash, after.totalRecords, false],
      );
      assert.deepEqual([report.path, report.output], [file, output]);
      assert.equal(report.sizeBeforeBytes, statSync(file).size);
      assert.equal(report.sizeBytes, statSync(output).size);
      assert.ok(after.totalSize <= before.totalSize);
    });
  }

  test('writes a new trailer for a backup', async (t) => {
    const output = join(scratch(t), 'new.db');
    await defrag(K8S(), { ...OPTIONS, output }, context);
    const bytes = readFileSync(output);
    assert.equal(bytes.length % 512, 32);
    assert.deepEqual(bytes.subarray(-32), createHash('sha256').update(bytes.subarray(0, -32)).digest());
  });

  test('writes a private file, and leaves no other', async (t) => {
    const file = fileOf(t, buildDatabase());
    chmodSync(file, 0o640);
    const folder = scratch(t);
    await defrag(file, { ...OPTIONS, output: join(folder, 'new.db') }, context);
    assert.equal(statSync(join(folder, 'new.db')).mode & 0o777, 0o600);
    assert.deepEqual(readdirSync(folder), ['new.db']);
  });

  test('follows a symbolic link', async (t) => {
    const file = fileOf(t, buildDatabase());
    const folder = scratch(t);
    symlinkSync(file, join(folder, 'latest.db'));
    chmodSync(file, 0o640);
    const output = join(folder, 'new.db');
    await unchanged(file, () => defrag(join(folder, 'latest.db'), { ...OPTIONS, output }, context));
    assert.equal(statSync(output).mode & 0o777, 0o600);
  });

  test('needs only read access to a backup', NEEDS_ROOT, async (t) => {
    const file = fileOf(t, buildDatabase());
    const output = join(scratch(t), 'new.db');
    for (const path of [file, output]) chmodSync(dirname(path), 0o777);
    process.seteuid!(UNPRIVILEGED_UID);
    try {
      await defrag(file, { ...OPTIONS, output }, context);
    } finally {
      process.seteuid!(0);
    }
    assert.equal(statSync(output).uid, UNPRIVILEGED_UID);
  });

  test('does not lock a backup', async (t) => {
    const file = fileOf(t, sealed(buildDatabase()));
    await withLockOn(file, () => defrag(file, { ...OPTIONS, output: join(scratch(t), 'new.db') }, context));
  });
});

type DefragTarget = DefragOptions & { path: string };

const run = ({ path, ...options }: DefragTarget, given = context): Promise<DefragResult> =>
  defrag(path, { ...options, ...OPTIONS }, given);

describe('in place', () => {
  const targets: Array<[what: string, targetOf: (at: { dir: string; db: string }) => DefragTarget]> = [
    ['a data directory', ({ dir }) => ({ path: dir })],
    ['a file', ({ db }) => ({ path: db, inPlace: true })],
    ['the database of a directory', ({ dir }) => ({ path: dir, inPlace: true })],
  ];
  for (const [what, targetOf] of targets) {
    test(what, async (t) => {
      const at = dataDir(t);
      chmodSync(at.db, 0o600);
      const before = readDatabaseRows(at.db);
      const { ino, size } = statSync(at.db);
      const report = await run(targetOf(at));
      assert.deepEqual([report.database, report.output], [at.db, at.db]);
      assert.deepEqual(differingRows(before, readDatabaseRows(at.db)), []);
      const after = statSync(at.db);
      assert.notEqual(after.ino, ino, 'a new file took its place');
      assert.ok(after.size < size / 100, `${after.size} of ${size}`);
      assert.deepEqual([after.mode & 0o777, after.size], [0o600, report.sizeBytes]);
      assert.deepEqual(readdirSync(join(at.dir, 'member', 'snap')), ['db']);
      await assertSound(at.db);
    });
  }

  test('cleans up after a killed run', async (t) => {
    const { dir, db } = dataDir(t);
    const before = readDatabaseRows(db);
    const dying = plainContext({ disk: faultyDisk({ kind: 'go dead', at: 5 }) });
    await assert.rejects(defrag(dir, OPTIONS, dying), { code: 'io.failed' });
    const snapDir = join(dir, 'member', 'snap');
    assert.equal(readdirSync(snapDir).length, 2);
    writeFileSync(join(snapDir, 'db.tmp.etcdkit-7-0badcafe.old'), 'of a swap that did not end');
    await defrag(dir, OPTIONS, context);
    assert.deepEqual(differingRows(before, readDatabaseRows(db)), []);
    assert.deepEqual(readdirSync(snapDir), ['db', 'db.tmp.etcdkit-7-0badcafe.old']);
  });

  test('is idempotent', async (t) => {
    const { dir, db } = dataDir(t);
    await defrag(dir, OPTIONS, context);
    const once = readFileSync(db);
    const report = await defrag(dir, OPTIONS, context);
    assert.deepEqual(readFileSync(db), once);
    assert.equal(report.sizeBeforeBytes, report.sizeBytes);
  });
});

describe('a dry run', () => {
  test('reports the result and changes nothing', async (t) => {
    const { dir, db } = dataDir(t, K8S());
    const predicted = await unchanged(db, () => defrag(dir, { ...OPTIONS, dryRun: true }, context));
    assert.deepEqual(readdirSync(join(dir, 'member', 'snap')), ['db']);
    const done = await defrag(dir, OPTIONS, context);
    const { dryRun, tookMs: _, diskFreeBytes, historyBytes, ...same } = predicted;
    assert.deepEqual([dryRun, diskFreeBytes > 0, historyBytes! > 0], [true, true, true]);
    for (const [name, value] of Object.entries(same))
      assert.deepEqual(done[name as keyof typeof same], value, name);
  });

  test('does not wait for the lock', async (t) => {
    const { dir, db } = dataDir(t);
    await withLockOn(db, () => defrag(dir, { ...OPTIONS, dryRun: true }, context));
  });

  test('fails where a real run would', async (t) => {
    const file = fileOf(t, sealed(buildDatabase()).fill(0, -1));
    const output = join(scratch(t), 'new.db');
    await assert.rejects(defrag(file, { ...OPTIONS, dryRun: true, output }, context), {
      code: 'backup.digest',
    });
  });
});

/** Runs `run` while another process holds the lock that etcd takes. */
async function withLockOn<T>(path: string, run: () => Promise<T>): Promise<T> {
  const holder = spawn('flock', ['-x', path, 'sh', '-c', 'echo locked; read _'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  try {
    await once(holder.stdout, 'data');
    return await run();
  } finally {
    const isGone = once(holder, 'close');
    holder.stdin.end();
    await isGone;
  }
}

/** Returns the error of a defragmentation. Fails if it succeeds or changes the database. */
async function refusalOf(
  path: string,
  target: DefragTarget,
  of = context,
  isDryRun = false,
): Promise<ToolError> {
  return unchanged(path, async () => {
    const error = await run({ ...target, dryRun: isDryRun }, of).then(
      () => undefined,
      (reason: unknown) => reason,
    );
    assert.ok(error instanceof ToolError, `${String(error)} is an error of ours`);
    return error;
  });
}

describe('changes nothing and rejects', () => {
  test('a database that a running etcd has locked', async (t) => {
    const { dir, db } = dataDir(t);
    await withLockOn(db, async () => {
      for (const target of [{ path: dir }, { path: db, inPlace: true } as const]) {
        const error = await refusalOf(db, target);
        assert.ok(error instanceof RefusedError);
        assert.equal(error.code, 'lock.held');
        assert.match(error.message, /is locked by process \d+: a running etcd\?/);
      }
    });
    await defrag(dir, OPTIONS, context);
  });

  test('a target that is an existing file, directory or link', async (t) => {
    const file = fileOf(t, buildDatabase());
    const folder = scratch(t);
    writeFileSync(join(folder, 'file'), 'x');
    mkdirSync(join(folder, 'directory'));
    symlinkSync('/nonexistent', join(folder, 'link'));
    for (const name of readdirSync(folder)) {
      const run = defrag(file, { ...OPTIONS, output: join(folder, name) }, context);
      await assert.rejects(
        run,
        (error: unknown) => error instanceof RefusedError && error.code === 'restore.target-exists',
      );
    }
    assert.equal(readFileSync(join(folder, 'file'), 'utf8'), 'x');
  });

  test('a target inside the input directory', async (t) => {
    const { dir, db } = dataDir(t);
    assert.equal((await refusalOf(db, { path: dir, output: join(dir, 'new.db') })).code, 'usage');
    assert.deepEqual(readdirSync(dir), ['member']);
  });

  const records = Array.from({ length: 100 }, (_, i) => put(i + 2, `k${i}`));
  const sound = buildDatabase({ records, pageSize: 1024 });
  const damaged: Array<[what: string, code: string, bytes: Uint8Array]> = [
    ['a digest that does not match', 'backup.digest', sealed(sound).fill(0, -1)],
    ['a page that is not itself', 'bolt.page.id', sound.with(3 * 1024, 0)],
    ['a page that is missing', 'bolt.page.bounds', sound.subarray(0, -2048)],
    [
      'a record that does not decode',
      'mvcc.value',
      buildDatabase({ records: [[put(2, 'a')[0], Buffer.from('0801', 'hex')]] }),
    ],
    ['a history that cannot be', 'mvcc.tombstone', buildDatabase({ records: [deletion(2, 'a')] })],
    ['no database at all', 'bolt.meta.none', new Uint8Array(8192)],
    ['an empty file', 'kind.empty', new Uint8Array()],
  ];
  for (const [what, code, bytes] of damaged) {
    test(`damage: ${what}`, async (t) => {
      const { dir, db } = dataDir(t, fileOf(t, bytes));
      const output = join(scratch(t), 'new.db');
      const targets: DefragTarget[] = [{ path: dir }, { path: db, output }, { path: db, inPlace: true }];
      for (const target of targets) {
        for (const isDryRun of [true, false]) {
          const error = await refusalOf(db, target, context, isDryRun);
          assert.deepEqual([error.code, error.where?.file], [code, db]);
        }
      }
      assert.deepEqual(readdirSync(join(output, '..')), []);
      assert.deepEqual(readdirSync(join(dir, 'member', 'snap')), ['db']);
    });
  }

  const paths: Array<[what: string, code: string, targetOf: (root: string) => DefragTarget]> = [
    ['a directory without database', 'io.not-found', (path) => ({ path })],
    ['the same, given as a file', 'kind.unknown', (path) => ({ path, inPlace: true })],
    ['a backup in its place', 'io.not-a-directory', () => ({ path: fixture('snap/snap-3.6.db') })],
    [
      'a file that is not there',
      'io.not-found',
      (root) => ({ path: join(root, 'none'), output: join(root, 'new') }),
    ],
    [
      'an output in a directory that is not there',
      'io.not-found',
      (root) => ({ path: fixture('snap/snap-3.6.db'), output: join(root, 'a/b') }),
    ],
  ];
  for (const [what, code, targetOf] of paths) {
    test(what, async (t) => {
      const root = scratch(t);
      await assert.rejects(run(targetOf(root)), { code });
      assert.deepEqual(readdirSync(root), []);
    });
  }

  test('a result that fails verification', async (t) => {
    const { dir, db } = dataDir(t);
    const real = realDisk();
    const write: Disk['write'] = (fd, bytes, position) => {
      // Flip one bit of a value as it is written.
      const at = Buffer.from(bytes).indexOf('again');
      return real.write(fd, at < 0 ? bytes : bytes.slice().with(at, 0x41), position);
    };
    const error = await refusalOf(db, { path: dir }, plainContext({ disk: { ...real, write } }));
    assert.equal(error.code, 'defrag.failed');
    assert.deepEqual(readdirSync(join(dir, 'member', 'snap')), ['db']);
  });

  test('a run that is interrupted just before the commit', async (t) => {
    const { dir, db } = dataDir(t);
    const controller = new AbortController();
    const real = realDisk();
    const sync: Disk['sync'] = (fd) => {
      real.sync(fd);
      controller.abort();
    };
    const stopped = plainContext({ disk: { ...real, sync }, signal: controller.signal });
    assert.equal((await refusalOf(db, { path: dir }, stopped)).code, 'interrupted');
    assert.deepEqual(readdirSync(join(dir, 'member', 'snap')), ['db']);
  });

  test('an interrupted run', async (t) => {
    const { dir, db } = dataDir(t);
    const controller = new AbortController();
    controller.abort();
    const error = await refusalOf(db, { path: dir }, plainContext({ signal: controller.signal }));
    assert.equal(error.code, 'interrupted');
    assert.deepEqual(readdirSync(join(dir, 'member', 'snap')), ['db']);
  });
});

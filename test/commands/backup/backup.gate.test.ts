import assert from 'node:assert/strict';
import { cpSync, readdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { ToolError } from '../../../src/errors.ts';
import { type Context, plainContext } from '../../../src/context.ts';
import { isNamedAsBackup } from '../../../src/input/layouts.ts';
import { backup, type BackupOptions, type BackupResult } from '../../../src/commands/backup/backup.ts';
import { verifySnapshot } from '../../../src/check/verify-input.ts';
import { plantMember } from '../../check/directories.ts';
import { type BackupSource, startBackupSource } from '../../support/backup-source.ts';
import { faultyDisk, hastyDisk, watchedDisk } from '../../support/faulty-disk.ts';
import { IDENTITY, RECIPIENT, verifyAll, writeFiles } from '../../support/layouts.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';
import { HANG_MS } from '../../support/tier.ts';
import { backupName } from '../../support/backup-names.ts';
import { doubtAboutNewest } from '../../../src/input/backup-series.ts';
import { runCommand } from '../../support/command.ts';

function run(
  { endpoint }: BackupSource,
  destination: string,
  { fallbacks = [], ...options }: BackupOptions & { fallbacks?: string[] } = {},
  over: Partial<Context> = {},
): Promise<BackupResult> {
  const context = plainContext({ disk: hastyDisk(), networkTimeoutMs: 0, ...over });
  return backup(
    destination,
    { endpoints: [endpoint, ...fallbacks], keep: 1, dialTimeout: HANG_MS, ...options },
    context,
  );
}

const nameOf = (clusterId: bigint, timeMs = 0): string =>
  backupName({ clusterId, timeMs, revision: 2, keyCount: 1 });

test('keeps the newest backups of its series, and every other file', async (t) => {
  const source = await startBackupSource(t);
  const ofEarlierRelease = nameOf(7n).replace('-job', '');
  const others = [
    'etcd-1.db.gz',
    nameOf(7n),
    ofEarlierRelease,
    nameOf(8n),
    `${nameOf(7n)}.keep`,
    `copy-${nameOf(7n)}`,
  ];
  const folder = writeFiles(scratch(t), Object.fromEntries(others.map((name) => [name, Buffer.alloc(1)])));
  const names: string[] = [];
  for (source.revision = 8; source.revision <= 10; source.revision++)
    names.push(basename((await run(source, folder, { keep: 2 })).output));
  assert.deepEqual(readdirSync(folder), [...others, ...names.slice(1)].sort());
  assert.ok(isNamedAsBackup(names[2]!));
  assert.equal(statSync(join(folder, names[2]!)).mode & 0o777, 0o600);
});

for (const [flag, keptDays] of [
  ['--keep-daily', ['20200305', '20200310']],
  ['--keep-weekly', ['20200303', '20200310']],
  ['--keep-monthly', ['20200201', '20200303']],
] as const)
  test(`${flag} keeps the first backup of each period`, async (t) => {
    const days = ['2020-01-15', '2020-02-01', '2020-03-03', '2020-03-05', '2020-03-10'];
    const files = days.map((day) => [nameOf(7n, Date.parse(day)), Buffer.alloc(600)]);
    const folder = writeFiles(scratch(t), Object.fromEntries(files));
    const { endpoint } = await startBackupSource(t);
    await runCommand(['backup', folder, '--endpoints', endpoint, '--source', 'job', flag, '3']);
    assert.deepEqual(
      readdirSync(folder)
        .slice(0, -1)
        .map((name) => name.slice(5, 13)),
      keptDays,
    );
  });

test('encrypts, and reads the result back without the secret key', async (t) => {
  const { output: path } = await run(await startBackupSource(t), join(scratch(t), 'a', 'b'), {
    encryptTo: [RECIPIENT],
  });
  assert.equal((await verifySnapshot(path, {}, plainContext())).verdict, 'UNCHECKED');
  assert.equal((await verifySnapshot(path, {}, plainContext({ identities: [IDENTITY] }))).verdict, 'GOOD');
});

test('rejects a secret key as a recipient without repeating it, and a data directory', async (t) => {
  const source = await startBackupSource(t);
  const folder = scratch(t);
  await assert.rejects(run(source, folder, { encryptTo: [IDENTITY] }), {
    message: 'recipient 1 is not a public key of age',
  });
  plantMember(folder);
  await assert.rejects(run(source, folder), { code: 'restore.target-exists' });
});

test('keeps the last full backup for 3N runs after a wipe, while the cluster grows again', async (t) => {
  const keep = 3;
  const source = await startBackupSource(t, { revision: 9 });
  const folder = scratch(t);
  await run(source, folder, { keep });
  const full = await run(source, folder, { keep });
  source.revision = 3;
  const wiped = await run(source, folder, { keep });
  assert.equal(wiped.failure, 'backup.regressed');
  const later: string[] = [];
  while (later.length < 3 * keep) {
    source.revision += 2;
    const { output: path, failure, warnings } = await run(source, folder, { keep });
    assert.equal(failure, null);
    assert.ok(warnings.join().includes(`${full.output} and ${wiped.output} are kept`));
    later.push(path);
  }
  const paths = readdirSync(folder).map((name) => join(folder, name));
  assert.deepEqual(paths, [full.output, wiped.output, ...later.slice(-keep)]);
});

test('warns of a stored backup with a later time', async (t) => {
  const folder = writeFiles(scratch(t), { [nameOf(7n, Date.UTC(2999, 0))]: Buffer.alloc(600) });
  const { warnings, failure, keptCount } = await run(await startBackupSource(t), folder, { source: 'job' });
  assert.deepEqual([failure, keptCount], [null, 2]);
  assert.match(warnings.join(), /check the clock/);
});

test('doubts the newest backup only if an older one is of another history', () => {
  const path = backupName({ clusterId: 7n, timeMs: 9000, revision: 1, keyCount: 1 });
  assert.match(doubtAboutNewest(path, [{ path: nameOf(7n) }, { path }])!, /^the revision fell/);
  assert.equal(doubtAboutNewest(path, [{ path: nameOf(8n, 9001) }, { path }]), undefined);
});

test('doubts the newest backup after a wipe, although the cluster has grown since', () => {
  const paths = [41, 4, 54].map((revision, at) => ({
    path: backupName({ clusterId: 7n, timeMs: at * 9000, revision, keyCount: 1 }),
  }));
  assert.match(doubtAboutNewest(paths[2]!.path, paths)!, /-r41-.* may have more data/);
});

test('does not call a difference between two sources a fall', () => {
  const doubt = (...rows: Array<[source: string, revision: number, keyCount?: number]>): string => {
    const all = rows.map(([source, revision, keyCount = 1], at) => ({
      path: backupName({ timeMs: at * 9000, source, revision, keyCount }),
    }));
    return doubtAboutNewest(all.at(-1)!.path, all)!;
  };
  assert.match(doubt(['a', 41], ['b', 4]), /-a-r41-\S+ has revision 41, but .* source b has 4: two clusters/);
  assert.match(doubt(['a', 4, 9], ['b', 5, 2]), /-a-r4-\S+ has 9 keys, but .* source b has 2: two clusters/);
  assert.match(doubt(['a', 41], ['b', 2], ['a', 4]), /^the revision fell from 41 to 4:/);
});

test('doubts the newest backup if its cluster has replaced one with a higher revision', () => {
  const path = backupName({ clusterId: 7n, timeMs: 9000, revision: 1, keyCount: 1 });
  const paths = [nameOf(8n), path].map((one) => ({ path: one }));
  assert.match(doubtAboutNewest(path, paths)!, /^the cluster id changed/);
  assert.equal(doubtAboutNewest(path, [...paths, { path: nameOf(8n, 9001) }]), undefined);
});

test('stores a backup on a file system that refuses chmod', async (t) => {
  const disk = { ...hastyDisk(), setMode: () => assert.fail('chmod was called') };
  assert.equal((await run(await startBackupSource(t), scratch(t), {}, { disk })).failure, null);
});

test('passes over a member without a leader, and one with a damaged database', async (t) => {
  const [first, ...others] = await Promise.all(
    [{ leader: 0n }, { isDamaged: true }, {}].map((over) => startBackupSource(t, over)),
  );
  const { endpoint, warnings } = await run(first!, scratch(t), {
    fallbacks: others.map((one) => one.endpoint),
  });
  assert.deepEqual([endpoint, warnings.length], [others[1]!.endpoint, 2]);
  await assert.rejects(run(first!, scratch(t)), { code: 'backup.unhealthy' });
});

test('takes the member that the alarm CORRUPT names last', async (t) => {
  const [corrupt, other] = await Promise.all(
    [{ isCorrupt: true }, {}].map((over) => startBackupSource(t, over)),
  );
  assert.equal((await run(corrupt!, scratch(t), { fallbacks: [other!.endpoint] })).endpoint, other!.endpoint);
});

for (const [id, code] of [
  ['memberId', undefined],
  ['clusterId', 'backup.unhealthy'],
] as const)
  test(`${code ? 'refuses' : 'accepts'} a load balancer whose answers differ in ${id}`, async (t) => {
    const source = await startBackupSource(t);
    let lastId = 0n;
    Object.defineProperty(source, id, { get: () => ++lastId % 3n });
    const running = run(source, scratch(t));
    await (code ? assert.rejects(running, { code }) : assert.doesNotReject(running));
  });

test('takes the given endpoint with the highest revision, asks no other, and asks for no hash', async (t) => {
  const beforeHashing = t.mock.fn();
  const others: BackupSource[] = [];
  for (const revision of [4, 5, 6])
    others.push(await startBackupSource(t, { revision, memberId: BigInt(revision), others, beforeHashing }));
  const [first, second, unnamed] = others;
  const onAnswer = t.mock.fn(() => 7n);
  Object.defineProperty(unnamed, 'clusterId', { get: onAnswer });
  assert.equal((await run(first!, scratch(t))).revision, 4);
  assert.equal((await run(first!, scratch(t), { fallbacks: [second!.endpoint] })).revision, 5);
  assert.deepEqual([beforeHashing.mock.callCount(), onAnswer.mock.callCount()], [0, 0]);
});

for (const [title, over] of Object.entries({
  'another cluster': { clusterId: 8n, revision: 3 },
  'a member that knows only itself': { memberId: 9n },
  'a copy with a lower revision': { revision: 3 },
}))
  test(`stores the backup, marks it and removes none if one endpoint is ${title}`, async (t) => {
    const [first, other] = [await startBackupSource(t), await startBackupSource(t, over)];
    const folder = scratch(t);
    const good = await run(first, folder, { source: 'job' });
    const split = await run(first, folder, { source: 'job', fallbacks: [other.endpoint] });
    assert.deepEqual([split.failure, split.endpoint], ['backup.split', first.endpoint]);
    assert.match(split.output, /-incomplete\.db\.gz$/);
    assert.ok(isNamedAsBackup(split.output));
    assert.deepEqual(readdirSync(folder), [basename(good.output), basename(split.output)]);
  });

test('takes a member for current if it has caught up at the second question', async (t) => {
  const [first, other] = [await startBackupSource(t), await startBackupSource(t)];
  let answerCount = 0;
  Object.defineProperty(other, 'revision', { get: () => first.revision - Number(++answerCount <= 2) });
  assert.equal((await run(first, scratch(t), { fallbacks: [other.endpoint] })).failure, null);
});

test('warns of a new cluster id, of a lower revision than another source has, and of ever new sources', async (t) => {
  const [old, wiped] = [await startBackupSource(t), await startBackupSource(t, { clusterId: 8n })];
  const folder = scratch(t);
  const warningsOf = async (source: string) => (await run(old, folder, { source })).warnings.join();
  assert.deepEqual([await warningsOf('pod-1'), await warningsOf('pod-2')], ['', '']);
  assert.match(await warningsOf('pod-3'), /3 sources of this cluster .* --source NAME$/);
  assert.equal(await warningsOf('pod-3'), '');
  old.revision = 3;
  assert.match(await warningsOf('other'), /-pod-3-.* has a higher revision/);
  assert.match((await run(wiped, folder)).warnings.join(), /it may be new or wiped/);
});

test('keeps the first and the newest damaged backup under another name, and the good one', async (t) => {
  const source = await startBackupSource(t);
  const folder = scratch(t);
  await run(source, folder);
  source.isDamaged = true;
  for (let count = 0; count < 4; count++) await assert.rejects(run(source, folder), { name: 'CorruptError' });
  assert.deepEqual(
    readdirSync(folder)
      .map((name) => name.split('.').at(-1)!)
      .sort(),
    ['damaged', 'damaged', 'gz'],
  );
});

test('a job that another one overtakes neither removes its backup nor reports a lower revision', async (t) => {
  const source = await startBackupSource(t);
  const folder = scratch(t);
  await run(source, folder);
  source.beforeSending = () => {
    Object.assign(source, { revision: 6, beforeSending: async () => {} });
    return run(source, folder);
  };
  assert.equal((await run(source, folder)).failure, null);
  assert.deepEqual(
    (await verifyAll([folder])).backups.map(({ revision }) => revision).sort((a, b) => a! - b!),
    [5, 6],
  );
});

for (const kind of ['fail once', 'fill up', 'go dead'] as const) {
  test(`loses no backup and leaves no partial one if the disk starts to ${kind} at any step`, async (t) => {
    const source = await startBackupSource(t);
    const [before, root] = [scratch(t), scratch(t)];
    const old = basename((await run(source, before)).output);
    for (let at = 1, callCount = Infinity; at <= callCount; at++) {
      const folder = join(root, String(at));
      cpSync(before, folder, { recursive: true });
      const onCall = ({ number }: { number: number }): void => void (callCount = number);
      const disk = faultyDisk({ kind, at, isHalf: true }, { disk: hastyDisk(), onCall });
      const result = await run(source, folder, {}, { disk }).catch((error: unknown) => error);
      const names = readdirSync(folder);
      const hasFailed = result instanceof Error;
      if (hasFailed) assert.ok(result instanceof ToolError && names.includes(old), `${at}: ${result.stack}`);
      if (kind !== 'go dead' && hasFailed) assert.ok(!names.some((name) => name.startsWith('.')), String(at));
      assert.equal((await verifyAll([folder])).outcome, 'good', String(at));
      if (hasFailed) callCount = Infinity;
    }
  });
}

test('does not keep a file that the disk has changed', async (t) => {
  const folder = scratch(t);
  const disk = watchedDisk((call, write) => {
    if (call.path.startsWith(folder)) call.bytes?.fill(1, 50, 51);
    return write();
  });
  await assert.rejects(run(await startBackupSource(t), folder, {}, { disk }), { code: 'backup.stored' });
  assert.deepEqual(readdirSync(folder), []);
});

test('loses no backup in a bucket if the credentials expire at any request', async (t) => {
  const source = await startBackupSource(t);
  const stub = await S3Stub.start(t);
  await run(source, 's3://bucket/etcd');
  const [old] = stub.objects;
  const count = stub.requests.splice(0).length;
  for (let at = 1; at <= count + 1; at++) {
    stub.intercept = (_, response) => stub.requests.length >= at && sendError(response, 400, 'ExpiredToken');
    const result = await run(source, 's3://bucket/etcd').catch((error: ToolError) => ({ failure: error }));
    assert.equal(stub.objects.has(old![0]), result.failure !== null, String(at));
    stub.intercept = () => false;
    assert.equal((await verifyAll(['s3://bucket/etcd/'])).outcome, 'good');
    stub.requests.length = 0;
    stub.objects.clear();
    stub.objects.set(...old!);
  }
});

test('removes an object that the server has changed, and prunes nothing', async (t) => {
  const source = await startBackupSource(t);
  const stub = await S3Stub.start(t);
  const { output: path } = await run(source, 's3://bucket/');
  stub.intercept = ({ key }) => stub.objects.get(key)?.fill(0, 100, 110) === null;
  await assert.rejects(run(source, 's3://bucket/'), { code: 'backup.stored' });
  assert.deepEqual([...stub.objects.keys()], [basename(path)]);
});

test('names an object that it cannot remove, and removes none that it has not created', async (t) => {
  const source = await startBackupSource(t);
  const stub = await S3Stub.start(t);
  stub.intercept = ({ method }, response) => method === 'PUT' && sendError(response, 403, 'AccessDenied');
  await assert.rejects(run(source, 's3://bucket/'), { code: 'io.permission' });
  assert.ok(stub.requests.every(({ method }) => method !== 'DELETE'));
  stub.intercept = ({ method, key }, response) => {
    stub.objects.get(key)?.fill(0, 100, 110);
    return method === 'DELETE' && sendError(response, 403, 'AccessDenied');
  };
  await assert.rejects(run(source, 's3://bucket/'), { message: /may be left behind/ });
});

test('stores nothing if the server lists another prefix', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set('a/b/backup', Buffer.alloc(1));
  stub.intercept = ({ query }) => Boolean(query.set('prefix', 'a/b/'));
  await assert.rejects(run(await startBackupSource(t), 's3://bucket/a//b'), { message: /another prefix/ });
});

test('removes the leftovers of its own killed jobs after a day', async (t) => {
  const source = await startBackupSource(t);
  const stub = await S3Stub.start(t);
  const names = [nameOf(7n), nameOf(7n, Date.now()), nameOf(8n)];
  for (const name of names) stub.uploads.set(name, { key: `etcd/${name}`, parts: [] });
  await run(source, 's3://bucket/etcd/');
  assert.deepEqual([...stub.uploads.keys()], names.slice(1));

  const hidden = names.map((name) => `.${name}.etcdkit-1-0123abcd`);
  const folder = writeFiles(scratch(t), Object.fromEntries(hidden.map((name) => [name, Buffer.alloc(1)])));
  const { output: path } = await run(source, folder);
  assert.deepEqual(readdirSync(folder), [...hidden.slice(1), basename(path)].sort());
});

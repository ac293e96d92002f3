import assert from 'node:assert/strict';
import { cpSync, readdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { ToolError } from '../../src/errors.ts';
import { type Context, plainContext } from '../../src/input/context.ts';
import { isNamedAsBackup } from '../../src/input/layouts.ts';
import { type BackupOptions, type BackupReport, takeBackup } from '../../src/ops/backup.ts';
import {
  doubtAboutNewest,
  findLastBreak,
  type BackupName,
  formatBackupName,
} from '../../src/input/backup-name.ts';
import { verifySnapshot } from '../../src/ops/snapshot/verify.ts';
import { plantMember } from '../check/directories.ts';
import { type BackupSource, startBackupSource } from '../support/backup-source.ts';
import { faultyDisk, hastyDisk, watchedDisk } from '../support/faulty-disk.ts';
import { IDENTITY, RECIPIENT, verifyAll, writeFiles } from '../support/layouts.ts';
import { S3Stub, sendError } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';
import { HANG_MS } from '../support/tier.ts';

function run(
  { endpoint }: BackupSource,
  destination: string,
  options: Partial<BackupOptions> = {},
  over: Partial<Context> = {},
): Promise<BackupReport> {
  const context = plainContext({ disk: hastyDisk(), networkTimeoutMs: 0, ...over });
  return takeBackup({ endpoint, destination, keep: 1, dialTimeoutMs: HANG_MS, ...options }, context);
}

const nameOf = (clusterId: bigint, timeMs = 0): string =>
  formatBackupName({ clusterId, timeMs, revision: 2 }, false);

test('keeps the newest backups of the cluster, and every file that it did not name', async (t) => {
  const source = await startBackupSource(t);
  const others = ['etcd-1.db.gz', nameOf(8n), `${nameOf(7n)}.keep`, `copy-${nameOf(7n)}`];
  const folder = writeFiles(scratch(t), Object.fromEntries(others.map((name) => [name, Buffer.alloc(1)])));
  // The clock was wrong once.
  writeFiles(folder, { [nameOf(7n, Date.UTC(2999, 0))]: Buffer.alloc(1) });
  const names: string[] = [];
  for (source.revision = 8; source.revision <= 10; source.revision++)
    names.push(basename((await run(source, folder, { keep: 2 })).path));
  assert.deepEqual(readdirSync(folder), [...others, ...names.slice(1)].sort());
  assert.ok(isNamedAsBackup(names[2]!));
  assert.equal(statSync(join(folder, names[2]!)).mode & 0o777, 0o600);
});

test('encrypts, and reads the result back without the secret key', async (t) => {
  const { path } = await run(await startBackupSource(t), join(scratch(t), 'a', 'b'), {
    recipients: [RECIPIENT],
  });
  assert.equal((await verifySnapshot(path, {}, plainContext())).verdict, 'UNCHECKED');
  assert.equal((await verifySnapshot(path, {}, plainContext({ identities: [IDENTITY] }))).verdict, 'GOOD');
});

test('rejects a secret key as a recipient without repeating it, and a data directory', async (t) => {
  const source = await startBackupSource(t);
  const folder = scratch(t);
  await assert.rejects(run(source, folder, { recipients: [IDENTITY] }), {
    message: 'recipient 1 is not a public key of age',
  });
  plantMember(folder);
  await assert.rejects(run(source, folder), { code: 'restore.target-exists' });
});

test('prunes nothing for as long as a stored backup has a higher revision', async (t) => {
  const source = await startBackupSource(t, { revision: 9 });
  const folder = scratch(t);
  await run(source, folder);
  for (source.revision = 3; source.revision <= 4; source.revision++)
    assert.equal((await run(source, folder)).failure?.code, 'backup.regressed');
  assert.equal(readdirSync(folder).length, 3);
});

test('keeps all backups before a wipe after the cluster has passed its revision', async (t) => {
  const names = [5, 8, 1, 4].map((revision, hour) =>
    formatBackupName({ clusterId: 7n, timeMs: hour * 3_600_000, revision }, false),
  );
  const folder = writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, Buffer.alloc(1)])));
  const source = await startBackupSource(t, { revision: 9 });
  await run(source, folder);
  const { path, warnings } = await run(source, folder);
  assert.deepEqual(readdirSync(folder), [...names.slice(0, 3), basename(path)]);
  assert.match(warnings.join(), /the revision fell or the clock was set back at/);
});

test('names a backup after the stored ones if the clock is behind, and so keeps those before a wipe', async (t) => {
  const laterMs = Date.now() + 10 * 24 * 3_600_000;
  const names = [5, 8].map((revision) =>
    formatBackupName({ clusterId: 7n, timeMs: laterMs + revision, revision }, false),
  );
  const folder = writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, Buffer.alloc(1)])));
  const source = await startBackupSource(t, { revision: 3 });
  const wiped = await run(source, folder);
  assert.match(wiped.warnings.join(), /the clock of this host is behind/);
  for (source.revision = 9; source.revision <= 10; source.revision++) await run(source, folder);
  assert.deepEqual(
    names.filter((name) => readdirSync(folder).includes(name)),
    names,
  );
});

test('prunes after a host whose clock is a little ahead', async (t) => {
  const ahead = formatBackupName({ clusterId: 7n, timeMs: Date.now() + 3_600_000, revision: 3 }, false);
  const folder = writeFiles(scratch(t), { [ahead]: Buffer.alloc(1) });
  const { path } = await run(await startBackupSource(t, { revision: 9 }), folder);
  assert.deepEqual(readdirSync(folder), [basename(path)]);
});

for (const [evidence, marks] of Object.entries({
  'the oldest record changed': { oldest: { revision: 2, digest: '0000' } },
  'a compacted record came back': { oldest: { revision: 3, digest: '0000' } },
}))
  test(`keeps the backups of another history with a lower revision, if ${evidence}`, async (t) => {
    const old = formatBackupName({ clusterId: 7n, timeMs: 0, revision: 4, ...marks }, false);
    const folder = writeFiles(scratch(t), { [old]: Buffer.alloc(1) });
    const source = await startBackupSource(t);
    const first = await run(source, folder);
    assert.match(first.failure!.message, new RegExp(`because ${evidence}`));
    await run(source, folder);
    const { path, failure } = await run(source, folder);
    assert.deepEqual(
      [failure, readdirSync(folder)],
      [undefined, [old, basename(first.path), basename(path)]],
    );
  });

test('takes more revisions than raft entries for another history', () => {
  const at = (timeMs: number, revision: number, index?: number): BackupName => ({
    clusterId: 7n,
    timeMs,
    revision,
    index,
  });
  assert.equal(
    findLastBreak([at(0, 5, 9), at(1, 6), at(2, 1000, 12), at(3, 1001, 13)])?.first.revision,
    1000,
  );
  assert.equal(findLastBreak([at(0, 5, 9), at(1, 5, 8), at(2, 7, 11)]), undefined);
});

test('doubts the newest backup only if an older one is of another history', () => {
  const path = formatBackupName({ clusterId: 7n, timeMs: 9000, revision: 1 }, false);
  assert.match(doubtAboutNewest(path, [{ path: nameOf(7n) }, { path }])!, /^the revision fell/);
  assert.equal(doubtAboutNewest(path, [{ path: nameOf(8n, 9001) }, { path }]), undefined);
});

test('doubts the newest backup after a wipe, although the cluster has grown since', () => {
  const paths = [41, 4, 54].map((revision, at) => ({
    path: formatBackupName({ clusterId: 7n, timeMs: at * 9000, revision }, false),
  }));
  assert.match(doubtAboutNewest(paths[2]!.path, paths)!, /-r41-.* may have more data/);
});

test('doubts the newest backup if its cluster has replaced one with a higher revision', () => {
  const path = formatBackupName({ clusterId: 7n, timeMs: 9000, revision: 1 }, false);
  const paths = [nameOf(8n), path].map((one) => ({ path: one }));
  assert.match(doubtAboutNewest(path, paths)!, /^the cluster id changed/);
  assert.equal(doubtAboutNewest(path, [...paths, { path: nameOf(8n, 9001) }]), undefined);
});

test('stores a backup on a file system that refuses chmod', async (t) => {
  const disk = { ...hastyDisk(), setMode: () => assert.fail('chmod was called') };
  assert.equal((await run(await startBackupSource(t), scratch(t), {}, { disk })).failure, undefined);
});

test('prunes a stub before an older backup, and compares with a damaged one', async (t) => {
  const source = await startBackupSource(t, { revision: 9 });
  const [older, empty] = [nameOf(7n, 1), nameOf(7n, 2)];
  const folder = writeFiles(scratch(t), { [older]: Buffer.alloc(600), [empty]: Buffer.alloc(20) });
  assert.deepEqual((await run(source, folder, { keep: 2 })).pruned, [join(folder, empty)]);
  writeFiles(folder, { [`${older.replace('-r2-', '-r10-')}.damaged`]: Buffer.alloc(1) });
  assert.equal((await run(source, folder)).failure?.code, 'backup.regressed');
});

for (const rename of [(name: string) => `${name}.disputed`, (name: string) => `keep-${name}`])
  test(`keeps the backups from before a wipe that only ${rename('NAME')} shows`, async (t) => {
    const nameAt = (timeMs: number, revision: number): string =>
      formatBackupName({ clusterId: 7n, timeMs, revision }, false);
    const names = [nameAt(10_000, 8), rename(nameAt(20_000, 2)), nameAt(30_000, 9)];
    const folder = writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, Buffer.alloc(600)])));
    const { pruned, warnings } = await run(await startBackupSource(t, { revision: 9 }), folder);
    assert.deepEqual(pruned, [join(folder, names[2]!)]);
    assert.match(warnings.join(), /all older backups are kept/);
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

for (const clusterId of [7n, 8n])
  test(`disputes a backup of cluster ${clusterId} that is behind a member without a leader`, async (t) => {
    const [wiped, ahead] = await Promise.all(
      [
        { revision: 3, clusterId },
        { revision: 9, leader: 0n },
      ].map((over) => startBackupSource(t, over)),
    );
    const { path, failure } = await run(wiped!, scratch(t), { fallbacks: [ahead!.endpoint] });
    assert.match(path, /\.disputed$/);
    assert.match(failure!.message, /has revision 9, but the backup of .* only 3/);
  });

test('takes the member that the alarm CORRUPT names last', async (t) => {
  const [corrupt, other] = await Promise.all(
    [{ isCorrupt: true }, {}].map((over) => startBackupSource(t, over)),
  );
  assert.equal((await run(corrupt!, scratch(t), { fallbacks: [other!.endpoint] })).endpoint, other!.endpoint);
});

for (const difference of [{ hash: 2 }, { revision: 4 }, { revision: 6 }])
  test(`passes over a member that differs from the majority by ${JSON.stringify(difference)}`, async (t) => {
    const [first, ...others] = await Promise.all(
      [difference, { memberId: 2n }, { memberId: 3n }].map((over) => startBackupSource(t, over)),
    );
    const { endpoint, warnings } = await run(first!, scratch(t), {
      fallbacks: others.map((one) => one.endpoint),
    });
    assert.equal(endpoint, others[0]!.endpoint);
    assert.match(warnings.join(), /has other data than most members/);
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

test('takes no backup of a member that has replaced the compared one behind an endpoint', async (t) => {
  const [first, ...others] = await Promise.all(
    [1n, 2n, 3n].map((memberId) => startBackupSource(t, { memberId })),
  );
  Object.defineProperty(first, 'hash', { get: () => ((first!.memberId = 4n), 1) });
  const { endpoint, warnings } = await run(first!, scratch(t), {
    fallbacks: others.map((one) => one.endpoint),
  });
  assert.equal(endpoint, others[0]!.endpoint);
  assert.match(warnings.join(), /no longer leads to member 1/);
});

test('compares the only endpoint with the members that it lists, except those of another cluster', async (t) => {
  const others = await Promise.all([2n, 3n].map((memberId) => startBackupSource(t, { memberId })));
  const outvoted = await startBackupSource(t, { hash: 2, others });
  assert.equal((await run(outvoted, scratch(t))).endpoint, others[0]!.endpoint);
  for (const other of others) other.clusterId = 8n;
  const { endpoint, warnings, failure } = await run(outvoted, scratch(t));
  assert.deepEqual([endpoint, warnings, failure], [outvoted.endpoint, [], undefined]);
});

test('takes the later of two members that differ, and prunes nothing', async (t) => {
  const [first, later] = await Promise.all(
    [{ revision: 4 }, { memberId: 2n }].map((over) => startBackupSource(t, over)),
  );
  const folder = scratch(t);
  await run(later!, folder);
  const { endpoint, failure, pruned } = await run(first!, folder, { fallbacks: [later!.endpoint], keep: 1 });
  assert.deepEqual([endpoint, failure?.code, pruned], [later!.endpoint, 'backup.unhealthy', []]);
  assert.match(readdirSync(folder).at(-1)!, /\.disputed$/);
  assert.equal((await verifyAll([folder])).backups.length, 1);
});

test('prunes nothing if the members cannot be compared', async (t) => {
  const [first, second] = await Promise.all(
    [{}, { memberId: 2n, compactRevision: 2n }].map((over) => startBackupSource(t, over)),
  );
  const folder = scratch(t);
  await run(first!, folder);
  const { failure, pruned } = await run(first!, folder, { fallbacks: [second!.endpoint], keep: 1 });
  assert.deepEqual([failure?.code, pruned], ['backup.unhealthy', []]);
});

test('passes over a member that has started a cluster of its own, and warns if it is the only one', async (t) => {
  const [wiped, old] = [
    await startBackupSource(t, { clusterId: 8n, revision: 3 }),
    await startBackupSource(t),
  ];
  const folder = scratch(t);
  assert.equal((await run(wiped, folder, { fallbacks: [old.endpoint] })).clusterId, old.clusterId);
  assert.match((await run(wiped, folder)).warnings.join(), /the cluster id changed/);
});

test('keeps a damaged backup under another name, and prunes nothing', async (t) => {
  const source = await startBackupSource(t);
  const folder = scratch(t);
  await run(source, folder);
  source.isDamaged = true;
  await assert.rejects(run(source, folder), { name: 'CorruptError' });
  assert.deepEqual(
    readdirSync(folder)
      .map((name) => name.split('.').at(-1)!)
      .sort(),
    ['damaged', 'gz'],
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
  assert.equal((await run(source, folder)).failure, undefined);
  assert.deepEqual(
    (await verifyAll([folder])).backups.map(({ revision }) => revision).sort((a, b) => a! - b!),
    [5, 6],
  );
});

for (const kind of ['fail once', 'fill up', 'go dead'] as const) {
  test(`loses no backup and leaves no partial one if the disk starts to ${kind} at any step`, async (t) => {
    const source = await startBackupSource(t);
    const [before, root] = [scratch(t), scratch(t)];
    const old = basename((await run(source, before)).path);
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
    assert.equal(stub.objects.has(old![0]), result.failure !== undefined, String(at));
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
  const { path } = await run(source, 's3://bucket/');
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
  const { path } = await run(source, folder);
  assert.deepEqual(readdirSync(folder), [...hidden.slice(1), basename(path)].sort());
});

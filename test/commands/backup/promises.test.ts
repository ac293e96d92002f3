/** The promises of `backup`: what it stores, and what it prunes. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { ToolError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { isNamedAsBackup } from '../../../src/backups/layouts.ts';
import { type BackupOptions } from '../../../src/commands/backup/backup.ts';
import { verifySnapshot } from '../../../src/check/verify-input.ts';
import { plantMember } from '../../check/directories.ts';
import { type BackupSource, startBackupSource } from '../../support/backup-source.ts';
import { hastyDisk, watchedDisk } from '../../support/faulty-disk.ts';
import { IDENTITY, RECIPIENT, verifyAll, writeFiles } from '../../support/layouts.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';
import { backupName, sealOf } from '../../support/backup-names.ts';
import { runCommand } from '../../support/command.ts';
import { nameOf, run } from './job.ts';
import { type BackupName } from '../../../src/backups/name.ts';

/** Returns a folder with files that pass for backups. */
const folderWith = (t: TestContext, ...names: string[]): string =>
  writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, Buffer.alloc(600)])));

const ofDay = (day: number, over: Partial<BackupName> = {}): string =>
  backupName({ timeMs: Date.UTC(2020, 0, day), rules: 'n1', ...over });
const ofDays = (rules: string, ...days: number[]): string[] => days.map((day) => ofDay(day, { rules }));

interface Pruning {
  what: string;
  stay: string[];
  go: string[];
  options?: BackupOptions;
}

/** The new backup is of the job `job` and the cluster 7, and has revision 5 and 4 keys. By default, one is kept. */
const PRUNINGS: readonly Pruning[] = [
  { what: 'all without a rule', stay: ofDays('', 1, 2), go: [], options: { keep: undefined } },
  {
    what: 'the newest of --keep',
    stay: ofDays('n3', 3, 4),
    go: ofDays('n3', 1, 2),
    options: { keep: 3 },
  },
  {
    what: 'those that any rule keeps',
    stay: ofDays('n2m2', 1, 4),
    go: ofDays('n2m2', 2, 3),
    options: { keep: 2, keepMonthly: 2 },
  },
  {
    what: 'those of another job',
    stay: [ofDay(1, { source: 'job2' }), ofDay(2, { source: 'jo' })],
    go: [ofDay(3)],
  },
  {
    what: 'those with other rules or none',
    stay: [...ofDays('n1m12', 1, 2), ...ofDays('', 3, 4)],
    go: [ofDay(5)],
  },
  {
    what: 'the last before a restore',
    stay: [ofDay(2, { clusterId: 8n })],
    go: [ofDay(1, { clusterId: 8n }), ofDay(3)],
  },
  {
    what: 'all of another cluster id at its first run',
    stay: [ofDay(1, { clusterId: 8n }), ofDay(2, { clusterId: 8n })],
    go: [],
  },
  {
    what: 'those of an earlier release',
    stay: [backupName().replace('-job', ''), backupName({ timeMs: 1 })],
    go: [ofDay(2)],
  },
  { what: 'files with other names', stay: [`${ofDay(1)}.keep`, `copy-${ofDay(1)}`], go: [ofDay(2)] },
  {
    what: 'both sides of a fall of the revision',
    stay: [ofDay(2, { revision: 4 }), ofDay(3, { revision: 3 })],
    go: [ofDay(1), ofDay(4, { revision: 3 })],
  },
  {
    what: 'both sides of a loss of more than half of the keys',
    stay: [ofDay(2, { keyCount: 9 }), ofDay(3, { keyCount: 4 })],
    go: [ofDay(1, { keyCount: 18 }), ofDay(4, { keyCount: 8 })],
  },
  {
    what: 'the newest with included files',
    stay: [ofDay(2, { extension: '.tar.gz.age' })],
    go: [ofDay(1, { extension: '.tar.gz.age' }), ofDay(3)],
  },
  {
    what: 'good ones, however many marked ones follow',
    stay: [ofDay(2, { rules: 'n2' }), ofDay(4, { rules: 'n2', mark: 'incomplete' })],
    go: [ofDay(1, { rules: 'n2' }), ofDay(3, { rules: 'n2', mark: 'damaged' })],
    options: { keep: 2 },
  },
];

for (const { what, stay, go, options } of PRUNINGS)
  test(`prunes older backups, but keeps ${what}`, async (t) => {
    const folder = folderWith(t, ...stay, ...go);
    const { output, prunedPaths } = await run(await startBackupSource(t), folder, {
      source: 'job',
      ...options,
    });
    assert.deepEqual(readdirSync(folder).sort(), [...stay, basename(output)].sort());
    assert.deepEqual(
      prunedPaths.map((path) => basename(path)),
      go,
    );
  });

test('prunes in a bucket only its own backups below its own prefix', async (t) => {
  const stub = await S3Stub.start(t);
  const stay = [`etcd/${ofDay(1, { source: 'other' })}`, `etcd/inner/${ofDay(1)}`, `etcd2/${ofDay(1)}`];
  for (const key of [...stay, `etcd/${ofDay(2)}`]) stub.objects.set(key, Buffer.alloc(600));
  const { output } = await run(await startBackupSource(t), 's3://bucket/etcd', { source: 'job' });
  assert.deepEqual([...stub.objects.keys()], [...stay, output.replace('s3://bucket/', '')]);
});

test('gives jobs with other endpoints series of their own', async (t) => {
  const folder = scratch(t);
  for (const source of [await startBackupSource(t), await startBackupSource(t)]) await run(source, folder);
  assert.equal(readdirSync(folder).length, 2);
});

test('exits with 3 after a fall, and keeps the backup before it', async (t) => {
  const full = ofDay(1, { revision: 6 });
  const folder = folderWith(t, full);
  const flags = ['--endpoints', (await startBackupSource(t)).endpoint, '--source=job', '--dial-timeout=10m'];
  assert.equal((await runCommand(['backup', folder, '--keep=1', ...flags])).exitCode, 3);
  assert.equal(readdirSync(folder).sort()[0], full);
});

test('exits with 3 after a wipe that has changed the cluster id, and names the backup to restore', async (t) => {
  const full = ofDay(2, { clusterId: 8n, revision: 99 });
  const folder = folderWith(t, ofDay(1, { revision: 9 }), full);
  const flags = ['--endpoints', (await startBackupSource(t)).endpoint, '--source=job', '--dial-timeout=10m'];
  const { exitCode, stderr } = await runCommand(['backup', folder, '--keep=1', ...flags]);
  assert.equal(exitCode, 3);
  assert.match(stderr, new RegExp(`restore\\s+\\S+${full}`));
});

test('counts the backups with other rules, and prints the command that prunes them', async (t) => {
  const directory = writeFiles(
    scratch(t),
    Object.fromEntries(ofDays('m12', 1, 2).map((name) => [`b/${name}`, Buffer.alloc(600)])),
  );
  const flags = ['--endpoints', (await startBackupSource(t)).endpoint, '--source=job', '--dial-timeout=10m'];
  const { stdout } = await runCommand(['backup', 'b', '--keep=1', '--keep-daily=1', ...flags], { directory });
  assert.match(
    stdout,
    /2 backups from runs with other[^]*\n +etcdkit backup prune b --source job --keep 1 --keep-daily 1\n/,
  );
});

test('prints that command if there is no room', async (t) => {
  const folder = scratch(t);
  const disk = watchedDisk((call, write) => {
    if (call.path.startsWith(folder) && call.bytes) throw new ToolError('io.no-space', 'full');
    return write();
  });
  const running = run(await startBackupSource(t), folder, { source: 'job' }, { disk });
  await assert.rejects(running, {
    code: 'io.no-space',
    hint: /etcdkit backup prune \S+ --source job --keep 1$/,
  });
});

test('names a backup after its size and its SHA-256', async (t) => {
  const { output } = await run(await startBackupSource(t), scratch(t));
  const { sizeBytes, digest } = sealOf(readFileSync(output));
  assert.ok(output.endsWith(`-n1-s${sizeBytes}-${digest}.db.gz`), output);
});

test('fails, marks the backup and removes no good one if the server ignores the request for encryption', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set(ofDay(1), Buffer.alloc(600));
  const { failure, output } = await run(await startBackupSource(t), 's3://bucket/', {
    source: 'job',
    sse: 'AES256',
  });
  assert.deepEqual([failure, [...stub.objects.keys()]], ['backup.unencrypted', [ofDay(1), basename(output)]]);
  assert.match(output, /-unencrypted\.db\.gz$/);
});

test('marks a backup that lacks an included file, and removes no good one', async (t) => {
  const old = [ofDay(1), ofDay(2)];
  const folder = folderWith(t, ...old);
  const options = { source: 'job', encryptTo: [RECIPIENT], include: [join(folder, 'absent')] };
  const { failure, output } = await run(await startBackupSource(t), folder, options);
  assert.deepEqual([failure, readdirSync(folder).sort()], ['backup.included', [...old, basename(output)]]);
  assert.match(output, /-incomplete\./);
});

test('stores no included file without encryption, and takes no empty key for none', async (t) => {
  const [source, folder] = [await startBackupSource(t), scratch(t)];
  for (const options of [{ include: [folder] }, { encryptTo: [''] }, { source: 'a/b' }])
    await assert.rejects(run(source, folder, options), { code: 'usage' });
  assert.deepEqual(readdirSync(folder), []);
});

test('stores and prunes nothing if the backup is older than its member has reported', async (t) => {
  const source = await startBackupSource(t);
  const old = ofDay(1);
  const folder = folderWith(t, old);
  let readCount = 0;
  // The first three answers are the status, the read and the status before the stream.
  Object.defineProperty(source, 'revision', { get: () => (++readCount <= 3 ? 6 : 5) });
  await assert.rejects(run(source, folder, { source: 'job' }), { code: 'backup.unhealthy' });
  assert.deepEqual(readdirSync(folder), [old]);
});

test('reports a file that it cannot prune', async (t) => {
  const folder = folderWith(t, ofDay(1));
  const remove = (path: string): void => {
    if (path.startsWith(folder) && !basename(path).startsWith('.'))
      throw new ToolError('io.permission', 'denied');
    hastyDisk().remove(path);
  };
  const result = await run(
    await startBackupSource(t),
    folder,
    { source: 'job' },
    { disk: { ...hastyDisk(), remove } },
  );
  assert.deepEqual([result.failure, result.prunedPaths, result.keptCount], ['io.permission', [], 2]);
});

test('keeps the newest backups of its series, and every other file', async (t) => {
  const source = await startBackupSource(t);
  const ofEarlierRelease = backupName().replace('-job', '');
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
    const files = days.map((day) => [nameOf(7n, Date.parse(day), `${flag[7]}3`), Buffer.alloc(600)]);
    const folder = writeFiles(scratch(t), Object.fromEntries(files));
    const { endpoint } = await startBackupSource(t);
    await runCommand([
      'backup',
      folder,
      '--endpoints',
      endpoint,
      '--dial-timeout=10m',
      '--source',
      'job',
      flag,
      '3',
    ]);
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
    if (later.length === 0) assert.ok(warnings.join().includes(`after ${full.output}, so`));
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

test('keeps its own backup beside one from a clock that is slightly ahead', async (t) => {
  const source = await startBackupSource(t);
  const ahead = backupName({ timeMs: Date.now() + 4 * 60_000, rules: 'n1', revision: 5, keyCount: 4 });
  const folder = folderWith(t, ahead);
  const { output } = await run(source, folder, { source: 'job' });
  assert.ok(existsSync(output));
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
  assert.match(await warningsOf('other'), /-pod-3-.* has more data/);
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

test('does not keep a file that the disk has changed', async (t) => {
  const old = ofDay(1);
  const folder = folderWith(t, old);
  const disk = watchedDisk((call, write) => {
    if (call.path.startsWith(folder)) call.bytes?.fill(1, 50, 51);
    return write();
  });
  await assert.rejects(run(await startBackupSource(t), folder, { source: 'job' }, { disk }), {
    code: 'backup.stored',
  });
  assert.deepEqual(readdirSync(folder), [old]);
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

test('writes no backup to a folder that was meant as something else', async (t) => {
  const [{ endpoint }, directory] = [await startBackupSource(t), scratch(t)];
  for (const words of [['list'], [''], ['remote:backups'], ['b', '--sse=AES256']]) {
    const { exitCode } = await runCommand(['backup', ...words, '--endpoints', endpoint], { directory });
    assert.deepEqual([exitCode, readdirSync(directory)], [2, []], words.join());
  }
});

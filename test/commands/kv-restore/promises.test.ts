/** The promises of `kv restore`: its guards, its final read and its exit codes, against our own server. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Client } from '../../../src/client/client.ts';
import { decodeKeyValue, prefixRange } from '../../../src/client/kv.ts';
import { plainContext } from '../../../src/context.ts';
import { kvRestore } from '../../../src/commands/kv-restore/kv-restore.ts';
import type { KvRestoreOptions, KvRestoreResult } from '../../../src/commands/kv-restore/types.ts';
import { RestoreRecord } from '../../../src/commands/kv-restore/record.ts';
import { ALARM_TYPE, alarmMember } from '../../../src/format/proto/rpcpb.ts';
import { API } from '../../../src/rpc/api.ts';
import { runProgram } from '../../cli/program.ts';
import { buildDatabase, put, sealed } from '../../store/database-builder.ts';
import { type CommandResult, runCommand } from '../../support/command.ts';
import { fixture, unpacked } from '../../support/fixtures.ts';
import { runPrinted } from '../../support/printed-command.ts';
import { scratch } from '../../support/scratch.ts';
import { flagsAt, serveInChild } from '../../support/served.ts';
import { HANG_MS } from '../../support/tier.ts';
import { changeValue } from '../../support/backup-series.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { fakeMember } from '../../client/fake-members.ts';
import { Folder, zeroing, resealed } from '../../support/promises.ts';

const REQUEST_BYTES_MAX = 20_000;
const folder = scratch({ after });
const stops: Array<() => void> = [];
let endpoint: string;
let client: Client;

before(async () => {
  const flags = flagsAt(join(folder, 'data'), '--no-lock', `--max-request-bytes=${REQUEST_BYTES_MAX}`);
  ({ endpoint } = await serveInChild({ after: (stop) => stops.push(stop) }, flags));
  client = new Client({ endpoints: [endpoint] });
});
after(async () => {
  await client.close();
  for (const stop of stops) stop();
});

let count = 0;

/** Keys in a backup and in the cluster, below a prefix of their own. */
class Keys {
  readonly prefix = `${++count}/`;
  readonly backup = join(folder, `${count}.db`);
  readonly record = join(folder, `${count}.jsonl`);

  constructor(pairs: Record<string, string>) {
    const records = Object.entries(pairs).map(([name, value], i) =>
      put(i + 2, this.prefix + name, { value }),
    );
    writeFileSync(this.backup, buildDatabase({ records }));
  }

  /** Puts a key, or deletes it if there is no value. Returns the revision. */
  async set(name: string, value?: string): Promise<number> {
    const key = Buffer.from(this.prefix + name);
    const { header } = await (value === undefined
      ? client.call('DeleteRange', { key })
      : client.call('Put', { key, value: Buffer.from(value) }));
    return header!.revision;
  }

  async live(): Promise<Record<string, string>> {
    const kvs = (await client.call('Range', prefixRange(this.prefix))).kvs.map(decodeKeyValue);
    return Object.fromEntries(
      kvs.map(({ key, value }) => [text(key).slice(this.prefix.length), text(value)]),
    );
  }

  run(...flags: string[]): Promise<CommandResult> {
    const { backup, prefix, record } = this;
    return runCommand([
      'kv',
      'restore',
      backup,
      prefix,
      '--prefix',
      '--endpoints',
      endpoint,
      '--record',
      record,
      ...flags,
    ]);
  }

  /** Restores in this process. `afterBatch` runs after each batch of writes, and so before the final read. */
  restore(over: Partial<KvRestoreOptions> = {}, afterBatch = (): void => {}): Promise<KvRestoreResult> {
    const options = { prefix: true, endpoints: [endpoint], record: this.record, dialTimeout: HANG_MS };
    const context = plainContext({
      progress: (label) => (label === 'restoring keys' ? afterBatch : () => {}),
    });
    return kvRestore(this.backup, this.prefix, { ...options, ...over }, context);
  }
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const missesOf = ({ missedKeys }: KvRestoreResult): string[] =>
  missedKeys.map(({ key, reason }) => `${key.split('/').at(-1)} ${reason}`);
const lastLine = (output: string): string => output.trimEnd().split('\n').at(-1)!;

/** Acts as another client. It is synchronous, so that it can run between two steps of a restore. */
function ctl(...words: string[]): void {
  const { exitCode, stderr } = runProgram([
    'ctl',
    '--endpoints',
    endpoint,
    '--command-timeout=10m',
    '--dial-timeout=10m',
    ...words,
  ]);
  assert.equal(exitCode, 0, stderr);
}

async function administer(line: string): Promise<void> {
  const { exitCode, stderr } = await runCommand([
    'ctl',
    '--endpoints',
    endpoint,
    '--command-timeout=10m',
    '--dial-timeout=10m',
    ...line.split(' '),
  ]);
  assert.equal(exitCode, 0, stderr);
}

test('the command that a dry run prints protects every change since the review', async () => {
  const keys = new Keys({
    absent: 'backup',
    created: 'backup',
    deleted: 'backup',
    old: 'backup',
    updated: 'backup',
  });
  for (const name of ['deleted', 'old', 'updated']) await keys.set(name, 'reviewed');
  const command = lastLine((await keys.run('--if', 'unchanged', '--dry-run')).stdout);
  await keys.set('created', 'later');
  await keys.set('updated', 'later');
  await keys.set('deleted');
  const output = runPrinted(command, folder, 4);
  assert.deepEqual(await keys.live(), {
    absent: 'backup',
    created: 'later',
    old: 'backup',
    updated: 'later',
  });
  assert.match(
    output,
    /skipped +3 keys.* "\d+\/created" "\d+\/deleted" "\d+\/updated"\nPARTIAL: 3 of 5 keys/,
  );
});

test('does not create a key that the reviewed preview showed as kept', async () => {
  const keys = new Keys({ created: 'backup', deleted: 'backup', kept: 'backup' });
  await keys.set('deleted', 'live');
  const previewRev = await keys.set('kept', 'live');
  await keys.set('deleted');
  await keys.set('created', 'later');
  assert.deepEqual(missesOf(await keys.restore({ previewRev })), ['created conflict', 'deleted conflict']);
  assert.deepEqual(await keys.live(), { created: 'later', kept: 'live' });
});

test('writes nothing if the guard has no usable revision', async () => {
  const keys = new Keys({ a: 'backup' });
  const previewRev = await keys.set('a', 'live');
  const revision = await keys.set('a');
  await client.call('Compact', { revision: BigInt(revision) });
  await assert.rejects(keys.restore({ if: 'unchanged' }), { code: 'usage', hint: /--dry-run/ });
  await assert.rejects(keys.restore({ if: 'any', previewRev }), { code: 'usage' });
  await assert.rejects(keys.restore({ previewRev }), { code: 'kv.preview', message: /compacted/ });
  await assert.rejects(keys.restore({ previewRev: revision + 1 }), { code: 'kv.preview' });
  assert.deepEqual(await keys.live(), {});
  assert.ok(!existsSync(keys.record));
});

test('prints no password in the command of a dry run', async () => {
  const keys = new Keys({ a: 'backup' });
  for (const login of [
    ['--user', 'root:secret'],
    ['--user', 'root', '--password', 'secret'],
  ]) {
    const { stdout } = await keys.run('--dry-run', '-w', 'json', ...login);
    const { next, previewRev } = JSON.parse(stdout) as KvRestoreResult;
    assert.ok(next[0]!.includes(`--user root --preview-rev ${previewRev} `), next[0]);
    assert.doesNotMatch(stdout, /secret/);
  }
});

test('writes keys again that an interrupted run recorded and a client deleted', async () => {
  const pairs = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`k${i}`, 'backup']));
  const keys = new Keys(pairs);
  await assert.rejects(
    keys.restore({}, () => assert.fail('stopped')),
    /stopped/,
  );
  assert.match(readFileSync(keys.record, 'utf8'), /\/k0"/);
  await keys.set('k0');
  const { writtenCount, equalCount, missedKeys } = await keys.restore();
  assert.deepEqual([writtenCount, equalCount, missedKeys], [9, 40, []]);
  assert.deepEqual(await keys.live(), pairs);
});

test('accepts a change after its own write, but not of a key that it did not write', async () => {
  const keys = new Keys({ deleted: 'backup', raced: 'backup', same: 'backup', updated: 'backup' });
  await keys.set('same', 'backup');
  const report = await keys.restore({ onPreview: () => ctl('put', `${keys.prefix}raced`, 'backup') }, () => {
    ctl('del', `${keys.prefix}deleted`);
    ctl('put', `${keys.prefix}updated`, 'later');
    ctl('put', `${keys.prefix}same`, 'later');
  });
  assert.deepEqual([report.equalCount, report.changedCount, missesOf(report)], [1, 2, ['same conflict']]);
});

test('reads the keys back even if it has nothing to write', async () => {
  const keys = new Keys({ a: 'backup' });
  await keys.set('a', 'backup');
  const report = await keys.restore({ onPreview: () => ctl('del', `${keys.prefix}a`) });
  assert.deepEqual(missesOf(report), ['a conflict']);
});

test('reports keys whose new lease has ended before the final read', async () => {
  const record = join(folder, 'leases.jsonl');
  const revoke = (): void => {
    for (const [, id] of readFileSync(record, 'utf8').matchAll(/"replacedBy":"(\w+)"/g))
      ctl('lease', 'revoke', id!);
  };
  const report = await kvRestore(
    fixture('snap/snap-3.6.db'),
    'leased',
    { prefix: true, endpoints: [endpoint], record, leases: 'recreate' },
    plainContext({ progress: (label) => (label === 'restoring keys' ? revoke : () => {}) }),
  );
  assert.deepEqual(missesOf(report), ['leased1 expired', 'leased2 expired']);
});

test('names every kept key, in text and in JSON', async () => {
  const names = Array.from({ length: 12 }, (_, i) => `k${i + 10}`);
  const keys = new Keys(Object.fromEntries(names.map((name) => [name, 'backup'])));
  for (const name of names) await keys.set(name, 'live');
  for (const format of ['simple', 'json', 'table']) {
    const { stdout, stderr, exitCode } = await keys.run('-w', format);
    assert.equal(exitCode, 0);
    assert.deepEqual((stdout + stderr).match(/(?<=\d\/)k\d+(?=[" ])/g), names, format);
  }
});

test('writes the keys after an oversized value, and sends that as a put with --if any', async () => {
  const pairs = { a: 'x'.repeat(REQUEST_BYTES_MAX - 35), b: 'x'.repeat(REQUEST_BYTES_MAX + 1), c: 'small' };
  const keys = new Keys(pairs);
  const guarded = await keys.run();
  assert.equal(guarded.exitCode, 1);
  assert.match(guarded.stdout, /too large +2 keys.*\n.*\/a"\n.*\/b"\n.*--if any\nPARTIAL/);
  assert.deepEqual(await keys.live(), { c: 'small' });
  assert.deepEqual(missesOf(await keys.restore({ if: 'any' })), ['b too-large']);
  assert.deepEqual(await keys.live(), { a: pairs.a, c: 'small' });
});

test('does not count a key as equal if only the live one expires', async () => {
  const keys = new Keys({ a: '1' });
  const key = Buffer.from(`${keys.prefix}a`);
  const { id } = await client.call('LeaseGrant', { ttl: 3600n });
  await client.call('Put', { key, value: Buffer.from('1'), lease: id });
  assert.equal((await keys.run('--if', 'any')).exitCode, 0);
  await client.call('LeaseRevoke', { id });
  assert.deepEqual(await keys.live(), { a: '1' });
});

test('reports how it read the WAL of a member', async () => {
  const dataDir = unpacked('tail/tail-before-3.6.tar.gz', 'tail-3.6');
  const { stderr } = await runCommand([
    'kv',
    'restore',
    dataDir,
    '',
    '--prefix',
    '--dry-run',
    '--endpoints',
    endpoint,
  ]);
  assert.match(stderr, /^Note: entries 19 to 61 of the WAL were applied/m);
});

test('takes a key with an equal value off its lease if leases are dropped, and back onto one', async () => {
  const counts: number[] = [];
  for (const leases of ['recreate', 'drop', 'drop', 'recreate'] as const) {
    const record = join(folder, `dropped-${counts.length}.jsonl`);
    const options = { prefix: true, endpoints: [endpoint], record, if: 'any', leases } as const;
    counts.push(
      (await kvRestore(fixture('snap/snap-3.6.db'), 'leased', options, plainContext())).writtenCount,
    );
  }
  assert.deepEqual(counts, [2, 2, 0, 2]);
});

test('counts the live keys under the prefix that the input lacks, and leaves them', async () => {
  const keys = new Keys({ same: '1', different: '1', absent: '1' });
  await keys.set('same', '1');
  await keys.set('different', '2');
  assert.doesNotMatch((await keys.run('--dry-run')).stdout, /leave/);
  await keys.set('new', '3');
  await keys.set('newer', '4');
  assert.match((await keys.run('--dry-run')).stdout, /leave +2 keys, in the cluster/);
  assert.equal((await keys.restore()).extraCount, 2);
  assert.deepEqual(await keys.live(), { absent: '1', different: '2', new: '3', newer: '4', same: '1' });
  const options = { endpoints: [endpoint], record: keys.record, dryRun: true };
  assert.equal(
    (await kvRestore(keys.backup, `${keys.prefix}same`, options, plainContext())).extraCount,
    null,
  );
});

test('restores without that count if the user may not read the whole prefix', async (t) => {
  const keys = new Keys({ own: '1' });
  for (const line of [
    'user add root:pw',
    'user grant-role root root',
    'user add app:pw',
    'role add app',
    `role grant-permission app readwrite ${keys.prefix} ${keys.prefix}p`,
    'user grant-role app app',
    'auth enable',
  ])
    await administer(line);
  t.after(() => administer('--user=root:pw auth disable'));
  const { extraCount, complete } = await keys.restore({ user: 'app:pw' });
  assert.deepEqual([extraCount, complete], [null, true]);
});

test('skips and names the keys of locks and elections, and restores other keys with a lease', async () => {
  const keys = new Keys({});
  const leases = { 'job/1f': 0x1fn, 'leader/-2': -2n, 'node/1f': 0x20n, node1f: 0x1fn, 'plain/0': 0n };
  const records = Object.entries(leases).map(([name, lease], i) => put(i + 2, keys.prefix + name, { lease }));
  writeFileSync(keys.backup, buildDatabase({ records }));
  const { exitCode, stdout } = await keys.run('--leases=recreate', '--quiet');
  assert.equal(exitCode, 0);
  assert.match(stdout, /skip +2 keys, of a lock or an election.*\s+"\d+\/job\/1f"\s+"\d+\/leader\/-2"\n/);
  assert.match(stdout, /read back +3 keys: 3 equal\n/);
  assert.deepEqual(Object.keys(await keys.live()), ['node/1f', 'node1f', 'plain/0']);
  const { warnings, skipCount, writtenCount } = await keys.restore({ if: 'any', leases: 'recreate' });
  assert.deepEqual([skipCount, writtenCount], [2, 0]);
  assert.match(warnings.join(), /job\/1f" is skipped.*leader\/-2" is skipped/);
});

test('does not overwrite a key that a client creates between the plan and the write', async () => {
  const keys = new Keys({ a: 'backup', raced: 'backup' });
  const report = await keys.restore({ onPreview: () => ctl('put', `${keys.prefix}raced`, 'later') });
  assert.deepEqual([report.complete, missesOf(report)], [false, ['raced conflict']]);
  assert.deepEqual(await keys.live(), { a: 'backup', raced: 'later' });
});

test('writes nothing in a dry run, and the values of --rev otherwise', async () => {
  const keys = new Keys({ early: 'backup', late: 'backup' });
  await keys.restore({ dryRun: true });
  assert.deepEqual([await keys.live(), existsSync(keys.record)], [{}, false]);
  await keys.restore({ rev: 2 });
  assert.deepEqual(await keys.live(), { early: 'backup' });
});

test('writes nothing from a backup with a wrong SHA-256, or from one that is cut off', async () => {
  const keys = new Keys({ a: 'payload' });
  const backup = Buffer.from(sealed(readFileSync(keys.backup)));
  for (const damaged of [changeValue(Buffer.from(backup)), backup.subarray(0, -5000)]) {
    writeFileSync(keys.backup, damaged);
    assert.equal((await keys.run()).exitCode, 3);
  }
  assert.deepEqual(await keys.live(), {});
});

test('writes no key with a lease without --leases', async () => {
  const keys = new Keys({});
  writeFileSync(keys.backup, buildDatabase({ records: [put(2, `${keys.prefix}a`, { lease: 5n })] }));
  await assert.rejects(keys.restore(), { code: 'usage', hint: /--leases/ });
  assert.deepEqual(await keys.live(), {});
});

test('does not take another file for its record', async () => {
  const keys = new Keys({ a: 'backup' });
  for (const content of ['no line', 'text\n', '{"other":1}\n']) {
    writeFileSync(keys.record, content);
    await assert.rejects(keys.restore(), { code: 'kv.record' });
    assert.equal(readFileSync(keys.record, 'utf8'), content);
  }
  assert.deepEqual(await keys.live(), {});
});

test('does not overwrite a reviewed key that a client changes between the plan and the write', async () => {
  const keys = new Keys({ raced: 'backup' });
  const previewRev = await keys.set('raced', 'reviewed');
  const onPreview = (): void => ctl('put', `${keys.prefix}raced`, 'later');
  assert.deepEqual(missesOf(await keys.restore({ if: 'unchanged', previewRev, onPreview })), [
    'raced conflict',
  ]);
  assert.deepEqual(await keys.live(), { raced: 'later' });
});

test('writes nothing to endpoints of two clusters', async (t) => {
  const keys = new Keys({ a: 'backup' });
  const header = { clusterId: 7n, memberId: 7n };
  const other = await fakeMember(t, {
    Status: () => API.Status.response.encode({ header }),
    MemberList: () => API.MemberList.response.encode({ header }),
  });
  await assert.rejects(keys.restore({ endpoints: [endpoint, other.endpoint] }), { code: 'kv.clusters' });
  assert.deepEqual(await keys.live(), {});
});

test('writes nothing from a backup with a lost page and a matching SHA-256', async (t) => {
  const own = new Folder(t);
  own.change('backup.db', resealed(zeroing(5)));
  await own.runKeeping(`kv restore backup.db key --prefix --endpoints ${endpoint} --record r.jsonl`, {
    exitCode: 3,
  });
});

test('takes leases from the record only for an unfinished run of the same restore', (t) => {
  const path = join(scratch(t), 'record.jsonl');
  const header = { clusterId: '1', sourceRevision: 2, range: 'a b', guard: 'absent', previewRevision: 3 };
  const readLeases = (over = {}): bigint[] => [
    ...new RestoreRecord(path, { ...header, ...over }, hastyDisk()).leases.values(),
  ];
  using record = new RestoreRecord(path, header, hastyDisk());
  record.begin();
  record.addLease(5n, 6n);
  assert.deepEqual(readLeases(), [6n]);
  for (const over of [{ clusterId: '2' }, { sourceRevision: 3 }, { range: 'a c' }])
    assert.deepEqual(readLeases(over), []);
  record.finish();
  assert.deepEqual(readLeases(), []);
});

test('guards each key of a later batch with its own revision, up to exactly that of the preview', async () => {
  const pairs = Object.fromEntries(Array.from({ length: 34 }, (_, i) => [`k${i + 10}`, 'backup']));
  const keys = new Keys(pairs);
  const previewRev = await keys.set('k42', 'reviewed');
  await keys.set('k43', 'later');
  assert.deepEqual(missesOf(await keys.restore({ if: 'unchanged', previewRev })), ['k43 conflict']);
  assert.deepEqual(await keys.live(), { ...pairs, k43: 'later' });
});

test('makes a prefix equal, deletes only what the review has listed, and records the old values', async () => {
  const keys = new Keys({ changed: 'backup', missing: 'backup' });
  const listed = Array.from({ length: 40 }, (_, i) => `extra${i + 10}`);
  for (const name of ['changed', 'edited', 'raced', ...listed]) await keys.set(name, `live ${name}`);
  const { id } = await client.call('LeaseGrant', { ttl: 3600n });
  await client.call('Put', { key: Buffer.from(`${keys.prefix}leased`), lease: id });
  const review = await keys.run('--delete-extra', '--dry-run');
  assert.deepEqual(review.stdout.match(/extra\d+/g), listed);
  assert.match(review.stdout, /leave +1 key, .* lease\n.*\/leased"/);
  await keys.set('edited', 'later');
  await keys.set('created', 'later');
  writeFileSync(keys.record, '', { mode: 0o644 });
  const result = await keys.restore({
    deleteExtra: true,
    previewRev: Number(/--preview-rev (\d+)/.exec(review.stdout)![1]),
    onPreview: () => ctl('put', `${keys.prefix}raced`, 'later'),
  });
  assert.deepEqual(missesOf(result), ['created conflict', 'edited conflict', 'raced conflict']);
  assert.equal(result.deletedCount, listed.length);
  const later = { created: 'later', edited: 'later', raced: 'later' };
  assert.deepEqual(await keys.live(), { changed: 'backup', missing: 'backup', leased: '', ...later });
  const record = readFileSync(keys.record, 'utf8');
  for (const name of ['changed', ...listed]) assert.ok(record.includes(btoa(`live ${name}`)), name);
  assert.equal(statSync(keys.record).mode & 0o777, 0o600);
});

test('copies a prefix, and leaves the original one alone', async () => {
  const [keys, target] = [new Keys({ a: '1', b: '2' }), new Keys({})];
  await keys.set('a', 'live');
  await target.set('extra', '3');
  const command = lastLine(
    (await keys.run('--to-prefix', target.prefix, '--delete-extra', '--dry-run')).stdout,
  );
  assert.match(runPrinted(command, folder), /wrote 2 keys and deleted 1/);
  assert.deepEqual([await keys.live(), await target.live()], [{ a: 'live' }, { a: '1', b: '2' }]);
});

test('deletes nothing if the input may lack keys', async (t) => {
  const files = new Folder(t);
  await client.call('Put', { key: Buffer.from('key-live') });
  await files.run('edit backup.db --keep-prefix key1 -o part.db');
  files.write('damaged.db', zeroing(5)(files.read('backup.db')));
  await files.run('recover damaged.db -o partial.db', 3);
  const alarm = [
    [alarmMember.encode({ memberId: 1n, alarm: ALARM_TYPE.corrupt }), new Uint8Array()],
  ] as const;
  files.write('alarm.db', sealed(buildDatabase({ records: [put(2, 'key1')], buckets: { alarm } })));
  await files.run('edit alarm.db --keep-prefix key -o alarm-part.db');
  const flags = `--prefix --delete-extra --preview-rev ${await new Keys({}).set('a', '1')} --endpoints ${endpoint}`;
  for (const [operands, exitCode, reason] of [
    ['part.db key', 4, /nothing was deleted.*only the keys/],
    ['partial.db key', 4, /nothing was deleted.*partial recovery/],
    ['alarm.db key', 4, /nothing was deleted.*CORRUPT/],
    ['alarm-part.db key', 4, /nothing was deleted.*CORRUPT/],
    ['backup.db key-', 4, /nothing was deleted.*no key with/],
    ['damaged.db key', 3, /damaged|SHA-256/],
    ['backup.db ', 2, /not empty/],
    ['backup.db key --to-prefix=', 2, /not empty/],
    ['backup.db key --if any', 2, /cannot be used with --if any/],
  ] as const)
    assert.match((await files.runKeeping(`kv restore ${operands} ${flags}`, { exitCode })).stderr, reason);
  assert.equal((await client.call('Range', { key: Buffer.from('key-live') })).count, 1);
});

test('neither moves nor deletes Kubernetes objects, under any prefix', async () => {
  const object = JSON.stringify({
    apiVersion: 'x/v1',
    kind: 'X',
    metadata: { name: 'a', creationTimestamp: '2026' },
  });
  for (const value of [object, 'k8s\0', 'k8s:enc:aescbc:v1:key:'])
    await assert.rejects(new Keys({ a: value }).restore({ toPrefix: 'copy/' }), { code: 'kv.kubernetes' });
  const keys = new Keys({ plain: '1' });
  await assert.rejects(keys.restore({ toPrefix: '/registry/pods/shop/' }), { code: 'kv.kubernetes' });
  assert.ok((await keys.restore({ toPrefix: '/registry/user-service/' })).complete);
  const previewRev = await keys.set('a', object);
  await assert.rejects(keys.restore({ deleteExtra: true, previewRev }), { code: 'kv.kubernetes' });
  assert.deepEqual(await keys.live(), { a: object });
});

test('restores a range without its end', async () => {
  const keys = new Keys({ a: '1', b: '2', c: '3', d: '4' });
  const range = [`${keys.prefix}b`, `${keys.prefix}d`];
  await runCommand([
    'kv',
    'restore',
    keys.backup,
    ...range,
    '--endpoints',
    endpoint,
    '--record',
    keys.record,
  ]);
  assert.deepEqual(await keys.live(), { b: '2', c: '3' });
});

test('the printed command changes nothing if the input or the cluster is not the reviewed one', async (t) => {
  const keys = new Keys({ a: 'reviewed' });
  await keys.set('listed', '1');
  const command = lastLine((await keys.run('--delete-extra', '--dry-run')).stdout);
  // Another cluster with the same id and a higher revision, as after a restore by etcdutl.
  const other = await serveInChild(t, flagsAt(join(scratch(t), 'data'), '--no-lock'));
  const twin = new Client({ endpoints: [other.endpoint] });
  t.after(() => twin.close());
  const key = Buffer.from(`${keys.prefix}unlisted`);
  await twin.call('Put', { key });
  for (let left = Number(/--preview-rev (\d+)/.exec(command)![1]); left > 0; left--)
    await twin.call('Put', { key: Buffer.from('filler') });
  runPrinted(command.replace(endpoint, other.endpoint), folder, 4);
  assert.equal((await twin.call('Range', prefixRange(keys.prefix))).count, 1);
  assert.equal((await twin.call('Range', { key })).count, 1);

  writeFileSync(keys.backup, buildDatabase({ records: [put(2, `${keys.prefix}a`, { value: 'replaced' })] }));
  runPrinted(command, folder, 4);
  assert.deepEqual(await keys.live(), { listed: '1' });
});

test('deletes nothing if a value could not be written', async () => {
  const keys = new Keys({ renamed: 'x'.repeat(REQUEST_BYTES_MAX + 1) });
  const { stdout, exitCode } = await keys.run(
    '--delete-extra',
    `--preview-rev=${await keys.set('old', '1')}`,
  );
  assert.match(stdout, /no key was deleted/);
  assert.deepEqual([exitCode, await keys.live()], [1, { old: '1' }]);
});

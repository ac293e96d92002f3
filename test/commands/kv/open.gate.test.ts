import assert from 'node:assert/strict';
import { appendFileSync, copyFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import {
  CorruptError,
  type Finding,
  kvGet,
  open,
  type StoredKey,
  type ToolError,
} from '../../../src/index.ts';
import { LenientView } from '../../../src/state/lenient-view.ts';
import { buildDatabase, deletion, put } from '../../store/database-builder.ts';
import { fixture, memberDir } from '../../support/fixtures.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';

const BACKUP = kubernetesDatabase('k8s-small-after');
const ARCHIVE = fixture('kubernetes/k8s-small-after-3.6.db.gz');

async function collect(keys: AsyncIterable<StoredKey>): Promise<StoredKey[]> {
  const all: StoredKey[] = [];
  for await (const key of keys) all.push(key);
  return all;
}

const listNames = async (keys: AsyncIterable<StoredKey>): Promise<string[]> =>
  (await collect(keys)).map(({ key }) => key.toString('latin1'));

function writeDatabase(t: TestContext, bytes: Uint8Array): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, bytes);
  return path;
}

for (const [name, input, options] of [
  ['a backup', BACKUP, {}],
  ['an archive at a revision', ARCHIVE, { rev: 312 }],
  ['a backup before a deletion', BACKUP, { until: 'before-delete:/registry/namespaces/shop' }],
  ['a member whose WAL is ahead', fixture('tail/tail-before-3.6.tar.gz'), {}],
] as const) {
  test(`reads the same keys as kvGet from ${name}, without another scan`, async (t) => {
    const expected = await collect(kvGet(input, '', { ...options, prefix: true }));
    assert.ok(expected.length > 0);
    await using keys = await open(input, options);
    const scans = t.mock.method(LenientView.prototype, 'scan');
    assert.deepEqual(await Promise.all(expected.map(({ key }) => keys.get(key))), expected);
    assert.deepEqual(await collect(keys.list()), expected);
    assert.equal(scans.mock.callCount(), 0);
  });
}

test('selects by key, prefix and range', async (t) => {
  const names = ['a', 'ab', 'b', 'gone', 'z\xff', '\xff\xff'];
  const records = [...names.map((name, index) => put(index + 2, name)), deletion(8, 'gone')];
  await using keys = await open(writeDatabase(t, buildDatabase({ records })));
  assert.equal(keys.revision, 8);
  assert.deepEqual(
    await Promise.all(['aa', 'gone', 'zz'].map((key) => keys.get(key))),
    Array(3).fill(undefined),
  );
  assert.deepEqual(await listNames(keys.list({ prefix: 'a' })), ['a', 'ab']);
  assert.deepEqual(await listNames(keys.list({ prefix: Uint8Array.of(0xff) })), ['\xff\xff']);
  assert.deepEqual(await listNames(keys.list({ from: 'ab', to: 'z' })), ['ab', 'b']);
  assert.deepEqual(await listNames(keys.list({ to: 'ab' })), ['a']);
  for (const selection of [{ prefix: 'a', to: 'b' }, { end: 'b' }, 'a', { prefix: 1 }])
    await assert.rejects(collect(keys.list(selection as object)), { code: 'usage' });
  await assert.rejects(keys.get(''), { code: 'usage' });
  assert.equal((await keys.get('b'))?.modRevision, 4, 'a wrong argument leaves the reader open');
});

test('lists more keys than one read holds, while other reads go on', async (t) => {
  const names = Array.from({ length: 1500 }, (_, index) => `k${index + 1000}`);
  const records = names.map((name, index) =>
    put(index + 2, name, { value: name.repeat(index === 7 ? 300_000 : 9) }),
  );
  await using keys = await open(writeDatabase(t, buildDatabase({ records })));
  const listed: string[] = [];
  for await (const stored of keys.list()) {
    assert.ok(stored.value.equals((await keys.get(stored.key))!.value));
    listed.push(stored.value.toString('latin1', 0, 5));
  }
  assert.deepEqual(listed, names);
});

test('removes the unpacked files on close, and then refuses to read', async () => {
  const before = readdirSync(tmpdir());
  const keys = await open(ARCHIVE);
  assert.notDeepEqual(readdirSync(tmpdir()), before);
  await Promise.all([keys.close(), keys.close()]);
  assert.deepEqual(readdirSync(tmpdir()), before);
  await assert.rejects(keys.get('a'), { code: 'usage', message: 'the reader is closed' });
  await assert.rejects(collect(keys.list()), { code: 'usage' });
});

test('throws the errors of kvGet', async (t) => {
  const bytes = readFileSync(BACKUP);
  const cases = [
    [join(scratch(t), 'absent.db'), {}],
    [writeDatabase(t, Buffer.from('text\n'.repeat(100))), {}],
    [writeDatabase(t, bytes.subarray(0, 300_000)), {}],
    [writeDatabase(t, Buffer.from(bytes).fill(0, 101 * 4096, 102 * 4096)), {}],
    [ARCHIVE, { rev: 5 }],
    [BACKUP, { rev: 5, until: 5 }],
  ] as const;
  for (const [input, options] of cases) {
    const listing = collect(kvGet(input, '', { ...options, prefix: true }));
    const { name, code, message, hint } = await listing.then(
      () => assert.fail(input),
      (error: ToolError) => error,
    );
    await assert.rejects(open(input, options), { name, code, message, hint });
  }
});

test('passes the damage of a member to onFinding before the first read', async (t) => {
  const member = join(scratch(t), 'member');
  cpSync(memberDir('3.6'), member, { recursive: true });
  const database = join(member, 'snap/db');
  const bytes = readFileSync(database);
  // The tag of the field that follows the key in a record.
  for (const { index } of bytes.toString('latin1').matchAll(/(?<=\n.txn1)/gs)) bytes[index] = 0xff;
  writeFileSync(database, bytes);
  await assert.rejects(open(member), CorruptError);
  const findings: Finding[] = [];
  await using keys = await open(member, { onFinding: (finding) => findings.push(finding) });
  assert.ok(findings.some(({ code }) => code === 'mvcc.value'));
  // The complete WAL makes up for the malformed record.
  assert.deepEqual(await listNames(keys.list({ prefix: 'txn' })), ['txn1', 'txn2']);
});

test('refuses to answer from a file that has changed, but closes it without an error', async (t) => {
  const path = join(scratch(t), 'backup.db');
  copyFileSync(BACKUP, path);
  await using reading = await open(path);
  await using _idle = await open(path);
  appendFileSync(path, 'x');
  await assert.rejects(reading.get('/registry/namespaces/default'), { code: 'backup.changing' });
  await assert.rejects(collect(reading.list()), { code: 'backup.changing' });
});

test('cleans up at the first read after its signal was aborted', async () => {
  const before = readdirSync(tmpdir());
  const controller = new AbortController();
  const keys = await open(ARCHIVE, { signal: controller.signal });
  controller.abort();
  await assert.rejects(keys.get('a'), { code: 'interrupted' });
  assert.deepEqual(readdirSync(tmpdir()), before);
});

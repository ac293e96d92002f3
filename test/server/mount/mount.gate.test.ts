/** Mounts backups, databases and directories of real etcd and compares every revision with the records. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { CorruptError, RefusedError, ToolError, UsageError } from '../../../src/errors.ts';
import { event, EVENT_TYPE, keyValue } from '../../../src/format/proto/mvccpb.ts';
import { watchRequest, watchResponse } from '../../../src/format/proto/watchpb.ts';
import { plainContext } from '../../../src/context.ts';
import { createBundle } from '../../../src/commands/bundle/bundle.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { Overlay } from '../../../src/store/backend/overlay.ts';
import { openDatabase } from '../../../src/store/database.ts';
import { MvccStore } from '../../../src/store/mvcc/store.ts';
import { buildDatabase, compactedAt, deletion, put, text } from '../../store/database-builder.ts';
import { fixture, memberDir, readFixture, unpacked, VERSIONS } from '../../support/fixtures.ts';
import { copyFixture, editRows, treeOf } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';
import { open } from '../fake-call.ts';
import { Mounted } from './mounted.ts';

const SNAPSHOT = fixture('snap/snap-3.6.db');
const codeOf = (code: string) => (error: unknown) => error instanceof ToolError && error.code === code;

/** Returns all records in order: main revision, key, and the value for a put. */
function historyOf(path: string): { main: number; key: string; value: string | undefined }[] {
  const database = openDatabase(path);
  const rows = [...new BoltView(database.source).scan('key')].map(({ key, value }) => {
    const record = keyValue.decode(value);
    return {
      main: Number(Buffer.from(key).readBigUInt64BE()),
      key: Buffer.from(record.key).toString('latin1'),
      value: key.length === 18 ? undefined : Buffer.from(record.value).toString('latin1'),
    };
  });
  database.close();
  return rows;
}

/** Computes the state at a revision from the records. */
function stateAt(history: ReturnType<typeof historyOf>, revision: number): Record<string, string> {
  const state = new Map<string, string>();
  for (const { main, key, value } of history) {
    if (main > revision) continue;
    if (value === undefined) state.delete(key);
    else state.set(key, value);
  }
  return Object.fromEntries([...state].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function getAll(name: string): { revision: number; state: Record<string, string> } {
  const { header, kvs } = JSON.parse(readFixture(name).toString());
  const decoded = (base64 = ''): string => Buffer.from(base64, 'base64').toString('latin1');
  const pairs = kvs.map(({ key, value }: { key: string; value?: string }) => [decoded(key), decoded(value)]);
  return { revision: header.revision, state: Object.fromEntries(pairs) };
}

async function marksOf(path: string): Promise<{ last: number; compacted: number }> {
  const database = openDatabase(path);
  const rows = new Overlay(new BoltView(database.source));
  const keys = await MvccStore.open(rows, new Pacer());
  database.close();
  return { last: keys.revision, compacted: keys.compactRevision };
}

for (const version of VERSIONS) {
  test(`serves the keys of the original ${version} server from its backup and directory`, async (t) => {
    const expected = getAll(`expected/get-all-${version}.json`);
    const backup = fixture(`snap/snap-${version}.db`);
    await unchanged(backup, async () => {
      const mounted = await Mounted.at(t, backup);
      assert.deepEqual(await mounted.all(), expected.state);
      assert.equal((await mounted.range()).header?.revision, expected.revision);
      await mounted.stop();
    });
    const raw = join(memberDir(version), 'snap', 'db');
    assert.deepEqual(await (await Mounted.at(t, raw)).all(), expected.state);
    const before = treeOf(memberDir(version));
    const directory = await Mounted.at(t, join(memberDir(version), '..'));
    assert.deepEqual(await directory.all(), expected.state);
    await directory.stop();
    assert.deepEqual(treeOf(memberDir(version)), before);
  });

  test(`--rev serves every stored revision of a ${version} backup`, async (t) => {
    const path = fixture(`snap/snap-${version}.db`);
    const history = historyOf(path);
    const { last, compacted } = await marksOf(path);
    const first = Math.max(compacted, 2);
    assert.ok(last > first + 3);
    for (let revision = first; revision <= last; revision++) {
      const mounted = await Mounted.at(t, path, { revision });
      const expected = stateAt(history, revision);
      assert.deepEqual(await mounted.all(), expected, `at ${revision}`);
      assert.equal(mounted.served.core.keys.revision, revision);
      await mounted.stop();
    }
    const whole = await Mounted.at(t, path);
    for (let revision = first; revision <= last; revision++)
      assert.deepEqual(await whole.all(revision), stateAt(history, revision));
  });

  test(`matches the hash of hashkv at current and older revisions of ${version}`, async (t) => {
    const path = fixture(`snap/snap-${version}.db`);
    const { last, compacted } = await marksOf(path);
    const mounted = await Mounted.at(t, path);
    for (const revision of [0, compacted, compacted + 1, last]) {
      const { hash, compactRevision } = await hashkv(path, { rev: revision }, plainContext());
      const answer = await mounted.hashKv(revision);
      assert.deepEqual([answer.hash, answer.compactRevision], [hash, compactRevision], `at ${revision}`);
    }
  });
}

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(`serves entries that are only in the ${version} WAL without writing anything`, async (t) => {
    const dataDir = unpacked(`tail/tail-before-${version}.tar.gz`, `tail-${version}`);
    const expected = getAll(`tail/tail-live-get-${version}.json`);
    const before = treeOf(dataDir);
    const mounted = await Mounted.at(t, dataDir);
    assert.deepEqual(await mounted.all(), expected.state);
    assert.equal(mounted.served.core.keys.revision, expected.revision);
    assert.equal(mounted.served.core.appliedIndex, 61);
    await mounted.stop();
    assert.deepEqual(treeOf(dataDir), before);
    const database = await Mounted.at(t, join(dataDir, 'member', 'snap', 'db'));
    assert.ok(database.served.core.keys.revision < expected.revision, 'the file alone has less');
  });
}

test('replays every change in order for a watch from a past revision', async (t) => {
  const mounted = await Mounted.at(t, SNAPSHOT);
  const { last, compacted } = await marksOf(SNAPSHOT);
  const from = Math.max(compacted, 1) + 1;
  const expected = historyOf(SNAPSHOT)
    .filter(({ main }) => main >= from && main <= last)
    .map(({ key, value }) => [key, value]);
  const { call } = open(mounted.methods, '/etcdserverpb.Watch/Watch');
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), startRevision: BigInt(from) };
  call.push(watchRequest.encode({ createRequest: all }));
  const seen: unknown[] = [];
  for (let count = 1; seen.length < expected.length; count++) {
    await call.sentCount(count);
    for (const bytes of watchResponse.decode(call.sent[count - 1]!).events) {
      const { type, kv } = event.decode(bytes);
      const value = type === EVENT_TYPE.delete ? undefined : Buffer.from(kv!.value).toString('latin1');
      seen.push([Buffer.from(kv!.key).toString('latin1'), value]);
    }
  }
  assert.deepEqual(seen, expected);
  call.cancel();
});

test('refuses a backup whose SHA-256 does not match', async (t) => {
  const path = join(scratch(t), 'backup.db');
  const bytes = readFileSync(SNAPSHOT);
  bytes[bytes.length - 1]! ^= 1;
  writeFileSync(path, bytes);
  await assert.rejects(Mounted.at(t, path), codeOf('backup.digest'));
});

test('rejects an unavailable revision and names the nearest limit', async (t) => {
  const path = join(scratch(t), 'db');
  const records = [put(4, 'a'), put(5, 'b'), deletion(6, 'a')];
  writeFileSync(
    path,
    buildDatabase({ records, buckets: { meta: compactedAt({ scheduled: 4, finished: 4 }) } }),
  );
  const refused = async (revision: number, message: string): Promise<void> => {
    await assert.rejects(Mounted.at(t, path, { revision }), (error) => {
      assert.ok(error instanceof UsageError);
      assert.equal(error.message, message);
      return true;
    });
  };
  await refused(7, 'revision 7 is not available: the latest revision is 6');
  await refused(3, 'revision 3 is not available: the history before 4 has been compacted');
  assert.deepEqual(await (await Mounted.at(t, path, { revision: 5 })).all(), { a: 'v', b: 'v' });
  assert.deepEqual(await (await Mounted.at(t, path)).all(), { b: 'v' });
});

test('serves a copy of a running member, rejects its database alone, and changes neither', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const lock = await lockExclusive(join(dataDir, 'member', 'snap', 'db'), { timeoutMs: 1 });
  const before = treeOf(dataDir);
  await assert.rejects(
    Mounted.at(t, join(dataDir, 'member', 'snap', 'db')),
    (error) => error instanceof RefusedError && error.code === 'lock.held',
  );
  const copied = await (await Mounted.at(t, dataDir)).all();
  assert.deepEqual(treeOf(dataDir), before);
  lock.release();
  assert.deepEqual(copied, await (await Mounted.at(t, dataDir)).all());
});

test('serves data with authentication enabled unless its users are unreadable', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  await editRows(dataDir, 'auth', { authEnabled: Uint8Array.of(1) });
  // The WAL would contradict the edited row.
  const path = join(dataDir, 'member', 'snap', 'db');
  const { served } = await Mounted.at(t, path);
  assert.ok(served.core.applier.users.isEnabled);
  const said = (lines: Mounted['lines']): boolean => JSON.stringify(lines).includes('every client is root');
  assert.ok(!said((await Mounted.at(t, path)).lines));
  assert.ok(said((await Mounted.at(t, path, { isAuthSkipped: true })).lines));
  await editRows(dataDir, 'authUsers', { root: Uint8Array.of(0x0a, 0xff) });
  await assert.rejects(Mounted.at(t, path), CorruptError);
});

test('rejects a database with damaged keys', async (t) => {
  const path = join(scratch(t), 'damaged.db');
  const records = Array.from({ length: 2000 }, (_, i) =>
    put(i + 2, `key/${i}`, { value: text('x'.repeat(50)) }),
  );
  const bytes = Buffer.from(buildDatabase({ records }));
  bytes.fill(0x5a, 4096 * 8, 4096 * 9);
  writeFileSync(path, bytes);
  await assert.rejects(Mounted.at(t, path), (error) => error instanceof CorruptError);
});

test('rejects a bundle whose part does not match the manifest', async (t) => {
  const folder = scratch(t);
  const [database, file] = [join(folder, 'db'), join(folder, 'bundle.tar')];
  writeFileSync(database, readFileSync(SNAPSHOT).subarray(0, -32));
  await createBundle(
    { paths: [database], to: { file }, container: 'tar', madeWith: 'a test' },
    plainContext(),
  );
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('val1b', 'val1c'), 'latin1');
  await assert.rejects(Mounted.at(t, file), { name: 'CorruptError', code: 'bundle.part' });
});

test('rejects a missing file, an empty file and a file that is not a database', async (t) => {
  const folder = scratch(t);
  const path = join(folder, 'file');
  await assert.rejects(Mounted.at(t, path), ToolError);
  writeFileSync(path, '');
  await assert.rejects(Mounted.at(t, path), ToolError);
  writeFileSync(path, 'hello, this is no database\n');
  await assert.rejects(Mounted.at(t, path), ToolError);
});

test('reads the WAL from a separate directory', async (t) => {
  const folder = scratch(t);
  const tail = unpacked('tail/tail-before-3.6.tar.gz', 'tail-3.6');
  const walDir = join(tail, 'member', 'wal');
  mkdirSync(join(folder, 'member', 'snap'), { recursive: true });
  copyFileSync(join(tail, 'member', 'snap', 'db'), join(folder, 'member', 'snap', 'db'));
  const mounted = await Mounted.at(t, folder, { walDir });
  assert.equal(mounted.served.core.appliedIndex, 61);
  assert.deepEqual(readdirSync(join(folder, 'member')), ['snap']);
});

test('serves an archive and removes the unpacked files when it stops', async (t) => {
  const folder = scratch(t);
  const path = join(folder, 'backup.db.gz');
  writeFileSync(path, gzipSync(readFileSync(SNAPSHOT)));
  const usual = tmpdir();
  process.env['TMPDIR'] = folder;
  const mounted = await Mounted.at(t, path).finally(() => (process.env['TMPDIR'] = usual));
  assert.equal((await mounted.all())['key1'], 'val1b');
  assert.equal(readdirSync(folder).length, 2);
  await mounted.stop();
  assert.deepEqual(readdirSync(folder), ['backup.db.gz']);
});

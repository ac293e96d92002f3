/** The promises of the verdicts, and their outcomes. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { Writer } from '../../src/base/bytes/writer.ts';
import { worstOutcome } from '../../src/check/outcome.ts';
import type { VerifyReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { checkedBackup } from '../../src/commands/verify/backup-summary.ts';
import { verifyText } from '../../src/commands/verify/print-verify.ts';
import { toVerifiedInput } from '../../src/commands/verify/result.ts';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE, txnRequest } from '../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../src/context.ts';
import { checkUpgrade } from '../../src/commands/upgrade-check/upgrade-check.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import {
  buildDatabase,
  compactedAt,
  deletion,
  MEMBER,
  metaRows,
  put,
  sealed,
  text,
} from '../store/database-builder.ts';
import { readFixture, memberDir } from '../support/fixtures.ts';
import { Random } from '../support/mutate.ts';
import { runPrinted } from '../support/printed-command.ts';
import { scratch } from '../support/scratch.ts';
import { SimulatedMember } from '../support/simulated-member.ts';
import { unwrapped } from '../support/text.ts';
import { plant, unpackSparsely } from './directories.ts';

const DATABASE = Buffer.from(buildDatabase({ records: [put(2, 'a')] }));

const check = (path: string): Promise<VerifyReport> => verifySnapshot(path, {}, plainContext());
const summaryOf = (report: VerifyReport): string =>
  unwrapped(verifyText(toVerifiedInput(report, checkedBackup(report)), { isVerbose: true }));

function fileOf(t: TestContext, bytes: Uint8Array): string {
  const path = join(scratch(t), 'input.db');
  writeFileSync(path, bytes);
  return path;
}

describe('is UNCHECKED, and fails, for', () => {
  const inputs: Record<string, Uint8Array> = {
    'an error page': text('<html><body>403 Forbidden</body></html>'),
    'encrypted bytes': new Random(1).bytes(1 << 16),
    'an SQLite database': text('SQLite format 3\0'.padEnd(4096, '\0')),
    'a bbolt database of another program': readFixture('bbolt/nested.db'),
    'a newer storage version': buildDatabase({
      buckets: { meta: metaRows({ storageVersion: text('3.99.0'), newField: text('x') }) },
    }),
  };
  for (const [name, bytes] of Object.entries(inputs)) {
    test(name, async (t) => {
      const report = await check(fileOf(t, bytes));
      assert.deepEqual([report.verdict, worstOutcome([report])], ['UNCHECKED', 'failed']);
    });
  }

  test('an empty directory', async (t) => {
    const { verdict, findings } = await verify(scratch(t));
    assert.equal(verdict, 'UNCHECKED');
    assert.match(findings[0]!.message, /is an empty directory$/);
  });

  test('data-of-etcd-3.2', async () => {
    const dataDir = unpackSparsely('datadir/auth-3.2.tar.gz');
    const report = await check(dataDir);
    assert.deepEqual([report.verdict, report.starts], ['UNCHECKED', []]);
    const messages = report.findings.map(({ message }) => message).join('\n');
    assert.match(messages, /written by etcd 3\.2, which is older than etcdkit supports/);
    assert.doesNotMatch(messages + summaryOf(report), /3\.4/);
    const options = { to: '3.5', quotaBytes: 0, learnersMax: 1 } as const;
    const { findings } = await checkUpgrade(dataDir, options, plainContext());
    assert.match(findings.find(({ code }) => code === 'upgrade.order')!.message, /3\.2 → 3\.3 → 3\.4 → 3\.5/);
  });
});

describe('is DAMAGED for', () => {
  const inputs: Record<string, Uint8Array> = {
    'an empty file': new Uint8Array(),
    zeros: new Uint8Array(1 << 16),
    'a file that is cut off in its first page': DATABASE.subarray(0, 40),
    'overwritten meta pages': Buffer.from(readFixture('snap/snap-3.6.db')).fill('x', 0, 8192),
  };
  for (const [name, bytes] of Object.entries(inputs)) {
    test(name, async (t) => {
      const report = await check(fileOf(t, bytes));
      assert.deepEqual([report.verdict, worstOutcome([report])], ['DAMAGED', 'damage']);
    });
  }
});

test('names an active alarm in the verdict line, and takes CORRUPT as damage', async (t) => {
  const lines = new Map([
    [ALARM_TYPE.nospace, /: GOOD, but read-only \(NOSPACE\)\n[^]*etcdkit doctor/],
    [ALARM_TYPE.corrupt, /: DAMAGED, alarm CORRUPT is active\n[^]*etcdkit compare/],
  ]);
  for (const [alarm, line] of lines) {
    const member = await SimulatedMember.start(t);
    member.apply({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm } });
    const dataDir = await member.directory();
    assert.match(summaryOf(await check(dataDir)), line);
    const { damageCount, findings } = await verify(dataDir);
    assert.equal(damageCount, 0, 'the data can still be rescued');
    const notes = findings.filter(({ where }) => where.bucket === 'alarm');
    assert.deepEqual(
      notes.map(({ code }) => code),
      [alarm === ALARM_TYPE.corrupt ? 'schema.corrupt' : 'schema.alarm'],
    );
    assert.match(notes[0]!.message, /^alarm \w+ of member 1 is active, and survives a restore$/);
  }
});

test('does not say that a removed member can start', async (t) => {
  const member = await SimulatedMember.start(t);
  const context = encodeMember({ ...MEMBER, id: 9n, peerUrls: ['http://other:2380'] });
  member.applier.apply(member.append(confChange.encode({ nodeId: 9n, context }), ENTRY_TYPE.confChange));
  const removal = confChange.encode({ type: CONF_CHANGE_TYPE.removeNode, nodeId: MEMBER.id });
  const entry = member.append(removal, ENTRY_TYPE.confChange);
  const unapplied = await member.directory();
  member.applier.apply(entry);
  for (const dataDir of [unapplied, await member.directory()]) {
    const report = await check(dataDir);
    assert.equal(report.verdict, 'GOOD with notes');
    assert.doesNotMatch(summaryOf(report), /can start/);
  }
});

test('reports a hard state whose commit index is 0', async (t) => {
  const report = await verify(plant(t, { log: { commit: 0 } }).directory);
  assert.equal(report.verdict, 'DAMAGED');
  const able = report.starts.filter(({ obstacle }) => obstacle === undefined);
  assert.deepEqual(
    able.map(({ version }) => version),
    ['3.7'],
  );
});

/** Returns the data of an entry with a put inside nested transactions. The encoder needs too much stack for it. */
function nestedTxn(levels: number): Uint8Array {
  const embed = (tag: number, content: Uint8Array): Uint8Array => {
    const writer = new Writer(content.length + 8);
    writer.u8(tag);
    writer.varint(content.length);
    writer.bytes(content);
    return writer.finish();
  };
  const [successTag, requestTxnTag, txnTag] = [0x12, 0x22, 0x32];
  let txn = txnRequest.encode({ success: [{ requestPut: { key: text('deep') } }] });
  for (let level = 0; level < levels; level++) txn = embed(successTag, embed(requestTxnTag, txn));
  return embed(txnTag, txn);
}

test('accepts a transaction that is nested 1,000 levels deep', async (t) => {
  const member = await SimulatedMember.start(t);
  member.applier.apply(member.append(nestedTxn(1000)));
  member.append(nestedTxn(1000));
  const { verdict, facts } = await check(await member.directory());
  assert.deepEqual([verdict, facts.keys], ['GOOD', 1]);
});

test('leaves a transaction unchecked that is nested too deeply to read', async (t) => {
  const member = await SimulatedMember.start(t);
  member.append(nestedTxn(5000));
  assert.equal((await check(await member.directory())).verdict, 'UNCHECKED');
});

test('delete-and-put-at-compaction: notes the changes of a key whose put etcd dropped', async (t) => {
  const later = [deletion(5, 'z1'), put(6, 'z2', { createRevision: 4, version: 2 })];
  const records = [deletion(4, 'z1'), deletion(4, 'z2', 1), ...later];
  const meta = compactedAt({ scheduled: 4, finished: 4 });
  const path = fileOf(t, sealed(buildDatabase({ records, buckets: { meta } })));
  const { verdict, findings } = await check(path);
  assert.deepEqual([verdict, findings.length], ['GOOD with notes', 2]);
  runPrinted(`etcdkit restore ${path} --data-dir restored`, scratch(t));
});

test('stale-root-of-bucket-key: notes a newest record below the compaction', async (t) => {
  const meta = compactedAt({ scheduled: 9, finished: 9 });
  const { findings } = await check(fileOf(t, buildDatabase({ records: [put(2, 'a')], buckets: { meta } })));
  assert.match(findings[0]!.message, /newest record is at revision 2, below the compaction at 9/);
});

test('says how many values no checksum covers', async (t) => {
  assert.match(summaryOf(await check(fileOf(t, DATABASE))), /no checksum covers 1 of 1 live value\n/);
  for (const path of [fileOf(t, sealed(DATABASE)), plant(t).directory])
    assert.equal((await check(path)).facts.valuesWithoutChecksum, 0);
});

test('points from the database of a member to its directory, whose WAL can hold later writes', async (t) => {
  const member = memberDir('3.6');
  const database = join(member, 'snap', 'db');
  assert.deepEqual((await verify(database)).next.step, { kind: 'check-member', path: member });
  const options = { target: { dataDir: join(scratch(t), 'data') }, skipHashCheck: true, dryRun: true };
  const { warnings } = await restoreSnapshot(database, options, plainContext());
  assert.match(warnings.join(), /lacks any writes that only the WAL holds/);
});

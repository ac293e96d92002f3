import assert from 'node:assert/strict';
import { readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { FileSource, MemorySource, openFile } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { checkAgreement } from '../../src/check/agreement.ts';
import { CONFIRMED_CONTENT } from '../../src/check/agreement/content.ts';
import { viewForComparison } from '../../src/check/agreement/subject.ts';
import { ConcurrentWal } from '../../src/check/concurrent-wal.ts';
import { verify } from '../../src/check/verify.ts';
import { schemaOfView } from '../../src/datadir/schema-reader.ts';
import { readWal, requireSegments } from '../../src/datadir/wal-reading.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../src/format/proto/rpcpb.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { grant, put } from '../store/apply/state-machine.ts';
import { runCommand } from '../support/command.ts';
import { useOneCore } from '../support/cores.ts';
import { databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { compact, swap } from '../support/workloads.ts';
import { memberOf } from './directories.ts';

const LARGE = 32 << 20;
const skip = availableParallelism() === 1 && 'needs two cores';
const valueOf = (number: number): string => `value ${number} `.padEnd(300, 'v');
/** The keys below and above the compaction. */
const [OLD, NEW] = [10, 50];

type Change = (dataDir: string) => void;

/** Writes a member with failed transactions and a purged WAL. Its database is large enough for the worker. */
async function writeMember(t: TestContext, finish?: (member: SimulatedMember) => void): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.backend.put('auth', Buffer.from('authRevision'), encodeIndex(1));
  for (let number = 0; number < 60; number++) {
    member.apply(
      number % 5 === 0 ? put(`k${number}`, valueOf(number)) : swap(`k${number}`, valueOf(number), 0),
    );
    if (number % 7 === 0) member.apply(swap(`k${number}`, 'failed', 1));
    if (number === 40) member.apply(grant(1n), compact(30));
  }
  finish?.(member);
  const dataDir = await member.directory({ firstIndex: 4, cuts: [35] });
  truncateSync(databasePath(dataDir), LARGE);
  return dataDir;
}

/** Overwrites the start of every copy of a value. */
function overwrite(path: string, number: number, bytes: Uint8Array): void {
  const content = readFileSync(path);
  const value = valueOf(number);
  assert.ok(content.includes(value));
  for (let at = content.indexOf(value); at >= 0; at = content.indexOf(value)) content.set(bytes, at);
  writeFileSync(path, content);
}

const lastSegment = (dataDir: string): string => requireSegments(walPath(dataDir)).at(-1)!.path;
const FLIPPED = Buffer.from('w');

function alterValue(number: number): Change {
  return (dataDir) => overwrite(databasePath(dataDir), number, FLIPPED);
}

function zeroLeaf(dataDir: string): void {
  const content = readFileSync(databasePath(dataDir));
  const start = content.indexOf(valueOf(NEW)) & -4096;
  writeFileSync(databasePath(dataDir), content.fill(0, start, start + 4096));
}

function tearLastWrite(dataDir: string): void {
  truncateSync(lastSegment(dataDir), readFileSync(lastSegment(dataDir)).indexOf('uncommitted'));
}

async function readAnswers(dataDir: string): Promise<{ code: string | undefined; answers: unknown[] }> {
  const { findings, facts, starts, bytes } = await verify(dataDir);
  const answers: unknown[] = [{ findings, facts, starts, bytes }];
  for (const command of [
    ['kv', 'get', dataDir, `k${OLD}`],
    ['hashkv', dataDir],
    ['migrate', '--data-dir', dataDir, '--target-version', '3.7', '--dry-run'],
  ]) {
    const { exitCode, stdout, stderr } = await runCommand(command);
    answers.push({ command, exitCode, stdout: stdout.replace(/took .*/, ''), stderr });
  }
  return { code: findings[0]?.code, answers };
}

const CASES: Array<{
  name: string;
  code?: string;
  finish?: (member: SimulatedMember) => void;
  change?: Change;
}> = [
  { name: 'a healthy member' },
  { name: 'a failed last write', finish: (member) => member.apply(swap('k1', 'failed', 1)) },
  { name: 'an unapplied entry', finish: (member) => member.append(put(`k${NEW}`, 'later')) },
  {
    name: 'a torn last write',
    code: 'wal.torn',
    finish: (member) => member.append(put('k', 'uncommitted')),
    change: tearLastWrite,
  },
  { name: 'a lost write', code: 'agreement.lost-write', finish: (member) => member.misapply(put('k', 'v')) },
  {
    name: 'a write that an alarm has refused',
    finish(member) {
      member.apply({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.nospace } });
      member.apply(put(`k${NEW}`, 'refused'));
      member.apply({ alarm: { action: ALARM_ACTION.deactivate, memberId: 1n, alarm: ALARM_TYPE.nospace } });
    },
  },
  { name: 'an altered value above the compaction', code: 'agreement.content', change: alterValue(NEW) },
  { name: 'an altered value below the compaction', code: 'agreement.content', change: alterValue(OLD) },
  { name: 'a zeroed leaf', code: 'bolt.page.id', change: zeroLeaf },
  {
    name: 'a damaged entry',
    code: 'wal.record.crc',
    change: (dataDir) => overwrite(lastSegment(dataDir), NEW, FLIPPED),
  },
];

for (const { name, code, finish, change } of CASES)
  test(`gives the same answers with and without the worker for ${name}`, { skip }, async (t) => {
    const dataDir = await writeMember(t, finish);
    change?.(dataDir);
    const withWorker = await readAnswers(dataDir);
    using _ = useOneCore();
    assert.deepEqual(withWorker, await readAnswers(dataDir));
    assert.equal(withWorker.code, code);
  });

test('leaves the scan and the newest entries to the worker', { skip }, async (t) => {
  const dataDir = await writeMember(t);
  const reads = t.mock.method(FileSource.prototype, 'readInto');
  const countReads = async (command: string[]): Promise<number> => {
    reads.mock.resetCalls();
    assert.equal((await runCommand(command)).exitCode, 0);
    return reads.mock.calls.filter((call) => (call.this as FileSource).name.endsWith('.wal')).length;
  };
  for (const command of [
    ['verify', dataDir],
    ['kv', 'get', dataDir, `k${NEW}`],
  ]) {
    const withWorker = await countReads(command);
    using _ = useOneCore();
    assert.ok(withWorker < (await countReads(command)), command[0]);
  }
});

for (const version of ['3.4', '3.5', '3.6', '3.7'])
  test(`receives the whole scan of a WAL of etcd ${version}`, { skip }, async () => {
    const member = memberOf(version);
    const [database, walDir] = [join(member, 'snap', 'db'), join(member, 'wal')];
    truncateSync(database, LARGE);
    using source = openFile(database);
    using scan = new ConcurrentWal(source, { walDir, policy: 'check' });
    const segments = requireSegments(walDir);
    const { wal } = await scan.read(segments, new Pacer());
    const { wal: expected } = await readWal(segments, 'check', new Pacer());
    assert.ok(CONFIRMED_CONTENT.has(wal));
    assert.deepEqual(structuredClone(wal.toPlain()), structuredClone(expected.toPlain()));
    assert.equal(wal.cluster.outdatedUsers.isEmpty, expected.cluster.outdatedUsers.isEmpty);
    assert.equal(wal.spans()[0]!.commit, expected.spans()[0]!.commit);
  });

test('ignores the comparison of a worker that opened another file', { skip }, async (t) => {
  const dataDir = await writeMember(t);
  const [database, walDir] = [databasePath(dataDir), walPath(dataDir)];
  writeFileSync(`${database}.intact`, readFileSync(database));
  alterValue(NEW)(dataDir);
  using source = openFile(database);
  renameSync(`${database}.intact`, database);
  using scan = new ConcurrentWal(source, { walDir, policy: 'check' });
  const { wal } = await scan.read(requireSegments(walDir), new Pacer());
  assert.equal(CONFIRMED_CONTENT.has(wal), false);
});

test('uses the comparison of a worker only for the rows that it has read', { skip }, async (t) => {
  const dataDir = await writeMember(t);
  const [file, walDir, pacer] = [databasePath(dataDir), walPath(dataDir), new Pacer()];
  using source = openFile(file);
  using scan = new ConcurrentWal(source, { walDir, policy: 'check' });
  const { wal } = await scan.read(requireSegments(walDir), pacer);
  assert.ok(CONFIRMED_CONTENT.has(wal));
  alterValue(NEW)(dataDir);
  const rows = viewForComparison(new MemorySource(readFileSync(file), 'another member'));
  const codes: string[] = [];
  const schema = schemaOfView(rows, file);
  await checkAgreement({ file, rows, schema, wal, pacer, sink: ({ code }) => codes.push(code) });
  assert.deepEqual(codes, ['agreement.content']);
});

test('scans a WAL again that has changed since the worker began', { skip }, async (t) => {
  const dataDir = await writeMember(t);
  const walDir = walPath(dataDir);
  using source = openFile(databasePath(dataDir));
  using scan = new ConcurrentWal(source, { walDir, policy: 'check' });
  assert.equal((await scan.read(requireSegments(walDir), new Pacer())).isDamaged, false);
  overwrite(lastSegment(dataDir), NEW, FLIPPED);
  assert.equal((await scan.read(requireSegments(walDir), new Pacer())).isDamaged, true);
});

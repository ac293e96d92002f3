/** The rules that decide whether a recovery applies an entry above the commit index of every WAL. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { encodeMember } from '../../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../../src/format/proto/rpcpb.ts';
import { formatSegmentName } from '../../../../src/format/wal/name.ts';
import { SegmentWriter } from '../../../../src/format/wal/writer.ts';
import { plainContext } from '../../../../src/context.ts';
import type { RecoveryRequest } from '../../../../src/recovery/recover.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { put } from '../../../store/apply/state-machine.ts';
import { MEMBER } from '../../../store/database-builder.ts';
import { runCommand } from '../../../support/command.ts';
import { liveAt, versionsIn } from '../../../support/recovery-truth.ts';
import { scratch } from '../../../support/scratch.ts';
import { type Request, UNSYNCED_DISK } from '../../../support/simulated-member.ts';
import type { WalEntry } from '../../../../src/datadir/effective-wal.ts';
import { MergedWal } from '../../../../src/recovery/planner/inputs/merged-wal.ts';
import { entryOf, literalWal, type WalSpec } from './literal-wals.ts';

/** Member ids start at 1, and the learners follow the voters. */
interface Cluster {
  voterCount: number;
  learnerCount?: number;
}

const TERM = 2;
const REQUESTS: Request[] = [{ clusterVersionSet: { ver: '3.6.0' } }, put('committed', 'v')];
const APPLIED = { keys: ['committed', 'tail'], losses: [] };
const SKIPPED = { keys: ['committed'], losses: ['uncommitted'] };

/** The entries after those that all members have committed. */
interface Tail {
  /** A key to put, or the data of an entry. */
  entries?: ReadonlyArray<string | Uint8Array>;
  term?: number;
  isCommitted?: boolean;
  /** First entry of the WAL. Above 1, the WAL looks purged. */
  firstIndex?: number;
}

const encode = (request: Request): Uint8Array =>
  internalRaftRequest.encode({ header: { id: 1n }, ...request });

/** Writes the WAL of a member and returns its directory. By default, only the last entry is above the commit index. */
function writeWal(
  t: TestContext,
  { voterCount, learnerCount = 0 }: Cluster,
  memberId: number,
  tail: Tail = {},
): string {
  const { entries: tailEntries = ['tail'], term = TERM, isCommitted = false, firstIndex = 1 } = tail;
  const additions = Array.from({ length: voterCount + learnerCount }, (_, i) => {
    const id = BigInt(i + 1);
    const isLearner = id > voterCount;
    const member = { ...MEMBER, id, isLearner, name: `m${id}`, peerUrls: [`http://10.0.0.${id}:2380`] };
    const type = isLearner ? CONF_CHANGE_TYPE.addLearnerNode : CONF_CHANGE_TYPE.addNode;
    const data = confChange.encode({ type, nodeId: id, context: encodeMember(member) });
    return { type: ENTRY_TYPE.confChange, data };
  });
  const requests = REQUESTS.map((request) => ({ type: ENTRY_TYPE.normal, data: encode(request) }));
  const shared = [...additions, ...requests].map((entry) => ({ ...entry, term: TERM }));
  const own = tailEntries.map((entry) => ({
    type: ENTRY_TYPE.normal,
    term,
    data: typeof entry === 'string' ? encode(put(entry, 'v')) : entry,
  }));
  const entries = [...shared, ...own].map((entry, i) => ({ ...entry, index: i + 1 }));

  const walDir = join(scratch(t), 'wal');
  mkdirSync(walDir);
  const path = join(
    walDir,
    formatSegmentName(firstIndex > 1 ? { sequence: 1, index: firstIndex } : { sequence: 0, index: 0 }),
  );
  const writer = SegmentWriter.create(UNSYNCED_DISK, path, {
    zeros: 'write',
    preallocateBytes: 1 << 16,
    crc: 0,
  });
  writer.metadata({ nodeId: BigInt(memberId), clusterId: 99n });
  if (firstIndex === 1) writer.snapshot({ index: 0, term: 0 });
  for (const entry of entries.slice(firstIndex - 1)) writer.entry(entry);
  writer.state({ term, vote: 1n, commit: isCommitted ? entries.length : shared.length });
  writer.close();
  return walDir;
}

const keysIn = (backup: string): string[] => [...liveAt(versionsIn(readFileSync(backup))).keys()];

/** The keys of a recovered backup and the kinds of the losses. */
interface Outcome {
  keys: string[];
  losses: string[];
}

async function outcomeOf(t: TestContext, inputs: string[], options: RecoveryRequest = {}): Promise<Outcome> {
  const { output = join(scratch(t), 'rescued.db') } = options;
  const { losses } = await recover(inputs, { ...options, output }, plainContext({ disk: UNSYNCED_DISK }));
  return { keys: keysIn(output), losses: losses.map(({ kind }) => kind) };
}

/** Recovers from the WALs of the given members. */
function recoverFrom(t: TestContext, cluster: Cluster, memberIds: number[]): Promise<Outcome> {
  return outcomeOf(
    t,
    memberIds.map((id) => writeWal(t, cluster, id)),
  );
}

test('applies an uncommitted entry only with --keep-tail', async (t) => {
  const walDir = writeWal(t, { voterCount: 3 }, 1);
  const folder = scratch(t);

  const plain = await runCommand(['recover', walDir, '-o', join(folder, 'plain.db')]);
  assert.deepEqual([plain.exitCode, keysIn(join(folder, 'plain.db'))], [3, SKIPPED.keys]);
  assert.match(plain.stdout, /--keep-tail/);

  const kept = await runCommand(['recover', walDir, '-o', join(folder, 'kept.db'), '--keep-tail']);
  assert.deepEqual([kept.exitCode, keysIn(join(folder, 'kept.db'))], [0, APPLIED.keys]);
});

test('applies an entry that more than half of the voters hold', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 1 }, [1]), APPLIED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 3 }, [1, 3]), APPLIED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 4 }, [1, 2, 4]), APPLIED);
});

test('skips an entry that at most half of the voters hold', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 2 }, [1]), SKIPPED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 3 }, [1]), SKIPPED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 4 }, [1, 2]), SKIPPED);
});

test('counts two copies of one WAL as one voter', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 3 }, [1, 1]), SKIPPED);
});

test('does not count learners towards a majority', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 2, learnerCount: 1 }, [1, 3]), SKIPPED);
});

test('does not need learners for a majority', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 3, learnerCount: 1 }, [1, 2]), APPLIED);
});

/** The tail of this cluster begins at entry 6 and revision 3. */
const THREE = { voterCount: 3 };

/** Returns a backup of a member that has applied the keys in a later term. */
async function backupOfLaterTerm(t: TestContext, entries: string[]): Promise<string> {
  const output = join(scratch(t), 'later.db');
  await outcomeOf(t, [writeWal(t, THREE, 2, { entries, term: TERM + 1, isCommitted: true })], { output });
  return output;
}

test('does not count an entry of another term towards a majority', async (t) => {
  const inputs = [writeWal(t, THREE, 1), writeWal(t, THREE, 2, { entries: ['other'], term: TERM + 1 })];
  assert.deepEqual(await outcomeOf(t, inputs), SKIPPED);
});

test('keeps the tail of the latest term, even if another tail is longer', async (t) => {
  const inputs = [
    writeWal(t, THREE, 1, { entries: ['stale 1', 'stale 2'] }),
    writeWal(t, THREE, 2, { term: TERM + 1 }),
  ];
  assert.deepEqual((await outcomeOf(t, inputs, { keepTail: true })).keys, APPLIED.keys);
});

test('does not treat an entry as committed if a database has applied another one at its index', async (t) => {
  const inputs = [
    writeWal(t, THREE, 1, { entries: ['stale 1', 'stale 2'] }),
    await backupOfLaterTerm(t, ['tail', 'later']),
  ];
  assert.deepEqual((await outcomeOf(t, inputs, { until: { revision: 3 } })).keys, APPLIED.keys);
});

test('does not continue a database with an entry of an earlier term', async (t) => {
  const inputs = [
    writeWal(t, THREE, 1, { entries: ['stale 1', 'stale 2'], firstIndex: 7 }),
    await backupOfLaterTerm(t, ['tail']),
  ];
  assert.deepEqual((await outcomeOf(t, inputs, { keepTail: true })).keys, APPLIED.keys);
});

test('reports a committed entry that cannot be decoded as a loss', async (t) => {
  const walDir = writeWal(t, THREE, 1, { entries: [Uint8Array.of(0xff)], isCommitted: true });
  assert.deepEqual(await outcomeOf(t, [walDir]), { keys: SKIPPED.keys, losses: ['later-writes'] });
});

/** Parses entries of the form `INDEX@TERM`. */
function walOf(text: string, spec?: WalSpec): ReturnType<typeof literalWal> {
  const entries = Array.from(text.matchAll(/(\d+)@(\d+)/g), ([, index, term]) =>
    entryOf({}, Number(index), Number(term)),
  );
  return literalWal(entries, spec);
}

const show = (entries: Iterable<WalEntry>): string =>
  Array.from(entries, ({ index, term }) => `${index}@${term}`).join(' ');
const ONLY_COMMITTED = { voters: () => [1n, 2n, 3n], keepTail: false };
const START = { index: 0, term: undefined };

test('prefers committed entries, then the latest term, then the longest WAL', () => {
  const rows: Array<[Array<ReturnType<typeof walOf>>, string]> = [
    [[walOf('1@2 2@2', { commit: 1 }), walOf('1@2 2@2 3@2', { commit: 1 })], '1@2 2@2 3@2'],
    [[walOf('1@2 2@2 3@2', { commit: 1 }), walOf('2@3', { commit: 1 })], '1@2 2@3'],
    [[walOf('1@2 2@2'), walOf('1@2 2@3', { commit: 1 })], '1@2 2@2'],
    [[walOf('1@2'), walOf('2@2', { isUncertain: true })], '1@2'],
  ];
  for (const [wals, expected] of rows)
    for (const ordered of [wals, wals.toReversed()]) {
      const wal = new MergedWal(ordered, []);
      assert.equal(show(wal.entriesIn(0, wal.lastIndex)), expected);
      assert.equal(show(wal.entriesAfter(START, { ...ONLY_COMMITTED, keepTail: true })), expected);
    }
});

test('stops at a gap, but lists the entries behind it', () => {
  const wal = new MergedWal([walOf('1@2 2@2'), walOf('4@2 5@2 6@2', { commit: 5 })], []);
  assert.deepEqual(
    [wal.firstIndex, wal.lastIndex, wal.reach(START), wal.reach({ index: 3, term: 2 })],
    [1, 6, 2, 6],
  );
  assert.equal(show(wal.entriesIn(1, 5)), '2@2 4@2 5@2');
  assert.deepEqual(
    [false, true].map((keepTail) => wal.lastCommitted({ ...ONLY_COMMITTED, keepTail })),
    [5, 6],
  );
  assert.equal(
    new MergedWal([walOf('1@2'), walOf('4@2', { commit: 1 })], []).lastCommitted(ONLY_COMMITTED),
    1,
  );
});

test('takes the entries for committed that a database has applied in the same term', () => {
  for (const [index, term, expected] of [
    [3, 2, '1@2 2@2 3@2'],
    [3, 3, '1@2 2@2'],
    [3, undefined, '1@2 2@2'],
    [1, 2, '1@2 2@2'],
  ] as const) {
    const wal = new MergedWal([walOf('1@2 2@2 3@2 4@2', { commit: 2 })], [{ index, term }]);
    assert.equal(show(wal.entriesAfter(START, ONLY_COMMITTED)), expected);
  }
});

test('continues a state only with the entries of its own log', () => {
  for (const [index, term, lastForcedIndex, expected] of [
    [1, 2, 0, 'neither'],
    [2, 3, 0, 'continues'],
    [2, 4, 0, 'neither'],
    [3, 3, 0, 'continues'],
    [3, undefined, 0, 'continues'],
    [3, 2, 2, 'contradicts'],
    [3, 2, 3, 'continues'],
    [4, 3, 0, 'neither'],
  ] as const) {
    const [wal, point] = [new MergedWal([walOf('3@3 4@3', { lastForcedIndex })], []), { index, term }];
    assert.deepEqual(
      [wal.continues(point), wal.contradicts(point)],
      [expected === 'continues', expected === 'contradicts'],
      `${index}@${term}`,
    );
  }
  assert.equal(
    new MergedWal([walOf('3@2', { commit: 2 }), walOf('3@3')], []).contradicts({ index: 3, term: 3 }),
    false,
  );
});

test('only a state of a later term beyond every commit overwrites the tails', () => {
  const wal = new MergedWal([walOf('1@2 2@2 3@3', { commit: 2 }), walOf('1@2')], []);
  const points = [
    { index: 3, term: 4 },
    { index: 2, term: 4 },
    { index: 9, term: 3 },
  ];
  assert.deepEqual(
    points.map((point) => wal.isOverwrittenBy(point)),
    [true, false, false],
  );
});

test('only a WAL of a new cluster that begins at entry 1 leads from the empty database', () => {
  const wals = [
    walOf('1@2'),
    walOf('2@2'),
    walOf('1@2', { isRestored: true }),
    walOf('1@2', { hasNormalEntry: false }),
  ];
  assert.deepEqual(
    wals.map((wal) => new MergedWal([wal], []).isFromStart),
    [true, false, false, false],
  );
});

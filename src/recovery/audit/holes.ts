/**
 * Fills the holes of a damaged database from its WAL, or else bounds the loss of a result by them.
 *
 * A hole above the compaction is filled if the WAL, replayed from the complete state before it, reaches the intact
 * records behind it. Below the compaction, the earlier versions of a key are gone, so a hole stays a loss. The result
 * must then follow the intact pages, and each key for which it does not is named.
 *
 * A finished compaction leaves at most one record of a key, and no tombstone. So a hole below it can only make keys
 * missing, unless the result has filled it from elsewhere. A hole in an unfinished compaction can have held a
 * tombstone. The records of a transaction have consecutive sub revisions, so a hole inside one has a known number of
 * records.
 */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { certainEntries, type WalEntry } from '../../datadir/effective-wal.ts';
import { placeState } from '../../replay/comparison.ts';
import { lossesIn } from '../../replay/losses.ts';
import { appendRange, type RevisionRange, subtractRanges } from '../../replay/ranges.ts';
import { canFollow, findAnchors, walFloor } from '../../replay/rebuild/anchors.ts';
import { rebuildRecords } from '../../replay/rebuild/records.ts';
import type { BackendView, Pair } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { type AuditCase, reportLoss, nameKeys, type LossesAndLimits } from './case.ts';
import { type Hole, isInHole, type LocatedDamage } from '../../replay/located-damage.ts';
import type { ScannedDatabase } from './scans.ts';

/** Layout of a key's record: 32-bit words. */
const STATE = RECORD_START;
const IS_DISPUTED = RECORD_START + 1;
/** The states of a key in the result: absent, or live with a record from an intact page or from elsewhere. */
const [ABSENT, INTACT, SUPPLIED] = [0, 1, 2];

/**
 * Returns the rows of the database with every lost record. Returns undefined unless its own WAL supplies each of them, by a
 * replay that starts from a complete state and agrees with the intact records.
 */
export async function fillHoles(
  { member, schema }: ScannedDatabase,
  { intactRows, holes, buckets }: LocatedDamage,
  pacer: Pacer,
): Promise<BackendView | undefined> {
  const wal = member?.wal?.wal;
  const index = schema?.consistentIndex;
  if (!wal || !intactRows || index === undefined || buckets.length > 0) return undefined;
  const { revision, compactRevision } = placeState(intactRows, member.name);
  const isOpen = holes.at(-1)?.last === Infinity;
  const end = { index, revision };
  const floor = isOpen ? 0 : walFloor(end, wal.spans()[0]?.firstIndex ?? 0);
  // A compaction has removed the records that the versions in a hole below it follow from.
  if (holes.some(({ first }) => first <= Math.max(compactRevision, floor))) return undefined;
  const entries = (after: number): Iterable<WalEntry> =>
    certainEntries([wal], { after: Math.max(after, wal.lastForcedIndex), upTo: index });
  const found = await findAnchors(intactRows, entries(0), pacer, floor);
  const anchors = isOpen ? found : [...found.filter((anchor) => canFollow(anchor, end)), end];
  const job = {
    rows: intactRows,
    entries,
    wanted: holes,
    anchors,
    openEnd: isOpen ? index : undefined,
    compactRevision,
    hasCompactedHoles: false,
    pacer,
  };
  const rows = new Overlay(intactRows);
  const proven: RevisionRange[] = [];
  for await (const { steps, records, isExact } of rebuildRecords(job)) {
    if (!isExact) continue;
    const last = steps.at(-1)!;
    appendRange(proven, steps[0]!.revision + 1, last.index === index ? Infinity : last.revision);
    for (const { key, value } of records)
      if (holes.some((hole) => isInHole(key, hole))) rows.put('key', key, value);
  }
  return subtractRanges(holes, proven).length === 0 ? rows : undefined;
}

/** Returns the revisions of the holes, up to the end of a state. */
export function holeRevisions(holes: readonly Hole[], revision: number): RevisionRange[] {
  return holes.map(({ first, last }) => ({
    first,
    last: last === Infinity ? Math.max(first, revision) : last,
  }));
}

/**
 * States what a salvage of the database can lack, and names the keys for which it has not followed the intact pages. Returns
 * the number of live values that it has taken from them on trust.
 */
export async function* auditBounds(
  { intactRows, holes, buckets, finishedRevision = -1 }: LocatedDamage & { intactRows: BackendView },
  { claim, result, pacer }: Pick<AuditCase, 'claim' | 'result' | 'pacer'>,
): LossesAndLimits<number> {
  const countSupplied = (hole: Hole): number => {
    const rows = result.rows.scan('key', { from: hole.before, to: hole.after });
    return Array.from(rows, ({ key }) => isInHole(key, hole)).filter(Boolean).length;
  };
  // A record from elsewhere may be one that the compaction has deleted.
  const compacted = holes.filter((hole) => hole.last <= finishedRevision && countSupplied(hole) === 0);
  for (const kind of ['compacted-keys', 'lost-pages'] as const) {
    const some = kind === 'compacted-keys' ? compacted : holes.filter((hole) => !compacted.includes(hole));
    const count = some.reduce((sum, { recordCountMax = Infinity }) => sum + recordCountMax, 0);
    // The records in an open end include those of later entries.
    const suppliedCount = some.reduce((sum, hole) => sum + (hole.after ? countSupplied(hole) : 0), 0);
    const amounts = {
      ...(count < Infinity && { recordCountMax: count }),
      ...(suppliedCount > 0 && { suppliedCount }),
    };
    for (const loss of lossesIn(kind, holeRevisions(some, result.revision)))
      yield { loss: { ...loss, ...amounts } };
  }
  for (const bucket of buckets)
    yield reportLoss('bucket', `bucket ${bucket} has a damaged page, so its rows may be missing or old`);
  // Located damage without a lost row is that of a meta page.
  if (holes.length + buckets.length === 0)
    yield reportLoss('later-writes', 'a meta page is invalid, so the last commit may be lost');
  const range = claim.until && { to: encodeRevision(result.revision + 1, 0) };
  const keys = await markKeys(pairRows(intactRows.scan('key', range), result.rows.scan('key')), holes, pacer);
  let [trustedCount, disputedCount] = [0, 0];
  keys.forEach(() => {
    trustedCount += Number(keys.words[keys.at + STATE] === INTACT);
    disputedCount += keys.words[keys.at + IS_DISPUTED]!;
  });
  const names = new Set<string>();
  for (const rows of disputedCount > 0 ? [intactRows, result.rows] : [])
    await eachRecord(rows, { pacer }, ({ keyStart, keyEnd }, { value }) => {
      if (keys.find(value, keyStart, keyEnd, false) && keys.words[keys.at + IS_DISPUTED])
        names.add(latin1(value, keyStart, keyEnd));
    });
  yield nameKeys(names, 'history');
  return trustedCount;
}

/** The rows of the intact pages and of the result at one revision key. */
interface RowPair {
  intact: Pair | undefined;
  own: Pair | undefined;
  /** Whether the intact pages have ended before it. */
  isLater: boolean;
}

function* pairRows(intactRows: Iterable<Pair>, ownRows: Iterable<Pair>): Generator<RowPair> {
  const [left, right] = [intactRows[Symbol.iterator](), ownRows[Symbol.iterator]()];
  const next = (rows: Iterator<Pair>): Pair | undefined => rows.next().value as Pair | undefined;
  for (let [a, b] = [next(left), next(right)]; a ?? b;) {
    const order = a && b ? compareBytes(a.key, b.key) : a ? -1 : 1;
    yield { intact: order <= 0 ? a : undefined, own: order >= 0 ? b : undefined, isLater: !a };
    if (order <= 0) a = next(left);
    if (order >= 0) b = next(right);
  }
}

/**
 * Marks each key whose last intact record the result lacks, and each whose last record in the result lies where the intact
 * pages have none.
 */
async function markKeys(pairs: Iterable<RowPair>, holes: readonly Hole[], pacer: Pacer): Promise<KeyTable> {
  const [keys, record] = [new KeyTable(IS_DISPUTED + 1), new RecordView()];
  const select = ({ key, value }: Pair): void => {
    record.decodeRevision(key, 0, key.length);
    record.decodeValue(value, 0, value.length);
    keys.find(value, record.keyStart, record.keyEnd);
  };
  const mark = (isDisputed: boolean): void => {
    keys.words[keys.at + IS_DISPUTED] = Number(isDisputed);
  };
  for (const { intact, own, isLater } of pairs) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const isEqual = intact !== undefined && own !== undefined && compareBytes(intact.value, own.value) === 0;
    if (intact?.value.length && !isEqual) {
      select(intact);
      // A compaction of the result drops a tombstone together with the earlier records of its key.
      mark(!record.isTombstone || keys.words[keys.at + STATE] !== ABSENT);
    }
    if (!own?.value.length) continue;
    select(own);
    const liveState = isEqual ? INTACT : SUPPLIED;
    keys.words[keys.at + STATE] = record.isTombstone ? ABSENT : liveState;
    mark(!isEqual && !isLater && !holes.some((hole) => isInHole(own.key, hole)));
  }
  return keys;
}

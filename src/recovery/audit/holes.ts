/**
 * Bounds the loss of a result by the holes of a damaged database. The result must follow the intact pages, and each key
 * for which it does not is named.
 *
 * A finished compaction leaves at most one record of a key, and no tombstone. So a hole below it can only make keys
 * missing, unless the result has filled it from elsewhere. A hole in an unfinished compaction can have held a
 * tombstone. The records of a transaction have consecutive sub revisions, so a hole inside one has a known number of
 * records.
 */
import { compareBytes, compareRuns, latin1 } from '../../base/bytes/order.ts';
import { lossesIn } from '../evidence/losses.ts';
import { type RevisionRange } from '../evidence/ranges.ts';
import type { BackendView, Pair } from '../../store/backend/backend.ts';
import { BATCH_KEYS, KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { eachRecord, malformedRecord } from '../../store/mvcc/records.ts';
import { type AuditCase, reportLoss, nameKeys, type LossesAndLimits } from './case.ts';
import { type Hole, isInHole, type LocatedDamage } from '../evidence/located-damage.ts';

const ROWS_PER_PACER_CHECK = 256;
/** Layout of a key's record: 32-bit words. */
const STATE = RECORD_START;
const IS_DISPUTED = RECORD_START + 1;
/** The states of a key in the result: absent, or live with a record from an intact page or from elsewhere. */
const [ABSENT, INTACT, SUPPLIED] = [0, 1, 2];
/** The effect of one record on its key: it sets a state, perhaps where no intact page allows it, or the result lacks it. */
const [UNEXPLAINED, LACKS_PUT, LACKS_TOMBSTONE] = [4, 8, 16];

/** Returns the revisions of the holes, up to the end of a state. */
export function holeRevisions(holes: readonly Hole[], revision: number): RevisionRange[] {
  return holes.map(({ first, last }) => ({
    first,
    last: last === Infinity ? Math.max(first, revision) : last,
  }));
}

/**
 * States what a salvage of the database can lack, and names the keys for which it has not followed the intact pages. Returns
 * the number of live values that it has taken from them on trust. `keys` are those of {@link markKeys}.
 */
export async function* auditBounds(
  { intactRows, holes, buckets, finishedRevision = -1 }: LocatedDamage & { intactRows: BackendView },
  { result, pacer }: Pick<AuditCase, 'result' | 'pacer'>,
  keys: KeyTable,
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

/**
 * Marks each key whose last intact record the result lacks, and each whose last record in the result lies where the intact
 * pages have none. Passes each record of the result to `visit`. A record that both take from the same bytes is read once.
 */
export async function markKeys(
  { intactRows, holes, fileName }: LocatedDamage & { intactRows: BackendView },
  { claim, result, pacer }: Pick<AuditCase, 'claim' | 'result' | 'pacer'>,
  visit: (record: RecordView, bytes: Uint8Array) => void,
): Promise<KeyTable> {
  const [keys, record] = [new KeyTable(IS_DISPUTED + 1), new RecordView()];
  const steps = new Uint8Array(BATCH_KEYS);
  const apply = (place: number): void => {
    const [{ words, at }, step] = [keys, steps[place]!];
    if (step === LACKS_PUT) words[at + IS_DISPUTED] = 1;
    // A compaction of the result drops a tombstone together with the earlier records of its key.
    else if (step === LACKS_TOMBSTONE) words[at + IS_DISPUTED] = Number(words[at + STATE] !== ABSENT);
    else {
      words[at + STATE] = step & ~UNEXPLAINED;
      words[at + IS_DISPUTED] = Number((step & UNEXPLAINED) !== 0);
    }
  };
  const decode = ({ key, value }: Pair): void => {
    const problem = record.decodeRevision(key, 0, key.length) ?? record.decodeValue(value, 0, value.length);
    if (problem) throw malformedRecord(problem);
  };
  const enqueue = ({ value }: Pair, step: number): void => {
    if (record.isEmpty) return;
    const place = keys.enqueue(value, record.keyStart, record.keyEnd);
    steps[place] = step;
    if (place === BATCH_KEYS - 1) keys.drain(apply);
  };
  const isEqual = (intact: Pair, own: Pair): boolean => {
    const { source, offset, size } = own.extent ?? {};
    const isSameBytes = source?.name === fileName && offset === intact.at && size === intact.value.length;
    return isSameBytes || compareBytes(intact.value, own.value) === 0;
  };
  const range = claim.until && { to: encodeRevision(result.revision + 1, 0) };
  const left = intactRows.scan('key', range)[Symbol.iterator]();
  const right = result.rows.scan('key')[Symbol.iterator]();
  let [intact, own] = [nextRow(left), nextRow(right)];
  for (let count = 1; intact ?? own; count++) {
    if (count % ROWS_PER_PACER_CHECK === 0 && pacer.isDue()) await pacer.yieldIfDue();
    const order = compareRows(intact, own);
    const isShared = order === 0 && isEqual(intact!, own!);
    if (order <= 0 && !isShared) {
      decode(intact!);
      enqueue(intact!, record.isTombstone ? LACKS_TOMBSTONE : LACKS_PUT);
    }
    if (order >= 0) {
      const row = isShared ? intact! : own!;
      decode(row);
      const state = record.isTombstone ? ABSENT : isShared ? INTACT : SUPPLIED;
      const isExplained = isShared || !intact || holes.some((hole) => isInHole(row.key, hole));
      enqueue(row, isExplained ? state : state | UNEXPLAINED);
      visit(record, row.value);
      own = nextRow(right);
    }
    if (order <= 0) intact = nextRow(left);
  }
  keys.drain(apply);
  return keys;
}

const nextRow = (rows: Iterator<Pair>): Pair | undefined => rows.next().value as Pair | undefined;

/** Orders two rows by their keys. A missing row comes last. */
function compareRows(a: Pair | undefined, b: Pair | undefined): number {
  if (!a || !b) return a ? -1 : 1;
  return compareRuns(a.key, 0, a.key.length, b.key, 0, b.key.length);
}

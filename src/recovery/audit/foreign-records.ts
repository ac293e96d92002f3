/** Compares the readable records of a database, which may be damaged, with the result. */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import { damageBetween } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { withOlderMeta } from '../../format/bolt/meta.ts';
import { guessPageSize } from '../../format/bolt/page-scan.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { certainEntries } from '../../datadir/effective-wal.ts';
import { scanPuts } from '../evidence/last-position.ts';
import { namedKeys } from '../evidence/losses.ts';
import type { Pair } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { isPossiblePut, type RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { AuditCase } from './case.ts';
import type { ScannedDatabase } from './scans.ts';

/** Number of records of a damaged database that are looked up in the result. */
const COMPARED_RECORDS_MAX = 100_000;
/** Number of differing records from which damage is not a likely cause. */
export const FOREIGN_RECORDS_MIN = 3;

/**
 * Returns whether the readable records of a database differ from the result in more than damage explains: one has
 * another key and another value at the same position, several have other keys, most have other values, a
 * complete WAL has never written several of their keys, or several are later than the last write of their key.
 */
export async function hasForeignRecords(database: ScannedDatabase, audit: AuditCase): Promise<boolean> {
  const [equal, different, renamed] = [new Set<number>(), new Set<number>(), new Set<number>()];
  /** The newest revision of each key among the puts that the result lacks. */
  const absent = new Map<string, number>();
  let hasOtherWrite = false;
  await comparePuts(database, audit, 0, ({ key, value, revision, own, isEqual }) => {
    if (own) (isEqual ? equal : different).add(revision);
    else absent.set(key, Math.max(revision, absent.get(key) ?? 0));
    const other = own && !isEqual ? keyValue.decode(own) : undefined;
    if (!other || latin1(other.key) === key) return;
    renamed.add(revision);
    hasOtherWrite ||= compareBytes(other.value, value) !== 0 && !damageBetween(other.value, value);
  });
  return (
    hasOtherWrite ||
    renamed.size >= FOREIGN_RECORDS_MIN ||
    different.size >= Math.max(FOREIGN_RECORDS_MIN, equal.size) ||
    (await hasUnloggedKeys(new Set(absent.keys()), audit)) ||
    (await hasOvertakenKeys(absent, audit))
  );
}

/** Returns whether the result has an older record of several keys. A compaction removes a put only for a later write. */
async function hasOvertakenKeys(
  absent: ReadonlyMap<string, number>,
  { result, pacer }: AuditCase,
): Promise<boolean> {
  const compacted = new Map([...absent].filter(([, revision]) => revision <= result.compactRevision));
  if (compacted.size < FOREIGN_RECORDS_MIN) return false;
  const overtaken = new Set<string>();
  await eachRecord(result.rows, { pacer, report() {} }, ({ main, isEmpty, keyStart, keyEnd }, { value }) => {
    const key = isEmpty ? '' : latin1(value.subarray(keyStart, keyEnd));
    if (main < (compacted.get(key) ?? 0)) overtaken.add(key);
    else overtaken.delete(key);
  });
  return overtaken.size >= FOREIGN_RECORDS_MIN;
}

/** Returns whether no entry of a complete WAL writes several of these `latin1` keys. Removes the others from the set. */
async function hasUnloggedKeys(keys: Set<string>, { ownWals, result, pacer }: AuditCase): Promise<boolean> {
  const wals = [...ownWals].map(({ wal }) => wal);
  if (!wals.some((wal) => wal.whyIncomplete === undefined && wal.lastIndex >= result.index)) return false;
  // The complete WAL can be an old copy, which the others continue.
  for (const { key } of namedKeys(certainEntries(wals, { after: 0, upTo: Infinity }), 'conflict')) {
    if (keys.size < FOREIGN_RECORDS_MIN) break;
    keys.delete(latin1(key));
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return keys.size >= FOREIGN_RECORDS_MIN;
}

/**
 * Returns the records of the result that look like damaged copies of those in a damaged database, as the `latin1` key of that
 * database by revision. Damage in another page does not explain such a difference, but a wrong SHA-256 alone does, and so
 * does a copy that contradicts itself.
 */
export async function findSuspectRecords(audit: AuditCase): Promise<Map<number, string>> {
  const suspects = new Map<number, string>();
  for (const database of audit.scans.databases) {
    if (database.damage === undefined || (database.isTreeIntact && database.hasBadDigest)) continue;
    // The source has taken the intact pages of its own file as they are.
    if (audit.claim.source?.kind === 'filled' && audit.claim.source.path === database.name) continue;
    const [equal, altered] = [new Set<number>(), new Map<number, string>()];
    await comparePuts(database, audit, 0, ({ key, record, revision, own, isEqual }) => {
      if (isEqual) equal.add(revision);
      else if (own && damageBetween(record, own)) {
        const isCopyWrong = !isCoherent(record, revision) && isCoherent(own, revision);
        if (!isCopyWrong) altered.set(revision, key);
      }
    });
    for (const [revision, key] of altered) if (!equal.has(revision)) suspects.set(revision, key);
  }
  return suspects;
}

/** Returns whether the numbers of a put agree with each other and with its position. */
function isCoherent(record: Uint8Array, revision: number): boolean {
  const put = keyValue.decode(record);
  return put.modRevision === revision && isPossiblePut(put, revision);
}

interface ComparedPut {
  record: Uint8Array;
  /** The key as `latin1`. */
  key: string;
  value: Uint8Array;
  revision: number;
  /** The record that the result has at this position. */
  own: Uint8Array | undefined;
  isEqual: boolean;
}

/** Looks up the readable puts after a revision in the result. A put can be visited more than once. */
export async function comparePuts(
  { source, metas, damage, isTreeIntact }: ScannedDatabase,
  { result, pacer }: AuditCase,
  after: number,
  onPut: (put: ComparedPut) => void,
): Promise<void> {
  let count = 0;
  const compare = (row: Pair, revision: number): boolean => {
    if (revision <= after) return true;
    const own = result.rows.get('key', row.key);
    const isEqual = own !== undefined && compareBytes(own, row.value) === 0;
    const { key, value } = keyValue.decode(row.value);
    onPut({ record: row.value, key: latin1(key), value, revision, own, isEqual });
    return ++count < COMPARED_RECORDS_MAX;
  };
  // A page scan does not find a small bucket, which lies inside the root page.
  if (metas) {
    const visit = (record: RecordView, row: Pair): boolean =>
      record.isTombstone || record.isEmpty || compare(row, record.main);
    const older = isTreeIntact ? undefined : withOlderMeta(source, metas);
    for (const file of older ? [source, older] : [source])
      await eachRecord(new BoltView(file), { pacer }, visit).catch(ignoreDamage);
  }
  if (damage !== undefined)
    await scanPuts({ source, pageSize: metas?.pageSize ?? guessPageSize(source), pacer }, compare);
}

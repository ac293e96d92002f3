/**
 * Checks the rows of the source that no checksum covers against their second copies.
 *
 * `check/agreement/live-values.ts` proves damage. `recovery/audit/doubtful-values.ts` also works before a gap, but a failed put
 * can mislead it, so `verify` does not use it. `check/zeroed-values.ts` finds the Kubernetes objects that zeros have
 * made undecodable.
 *
 * A value below the compaction can match a put that has failed or was overwritten. The replay of a complete WAL decides
 * that, if each of its entries has a certain outcome. Otherwise the value is assumed to be intact, and is counted.
 */
import { fromLatin1, latin1 } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { hasCorruptAlarm } from '../../store/schema/state.ts';
import { isCertainSpan } from '../../datadir/effective-wal.ts';
import { findAltered, type LoggedSpan, PutDigests, type RecordPosition } from './doubtful-values.ts';
import { hasAlteredTtl } from '../evidence/lease-ttls.ts';
import type { AffectedKey, Uncertainty } from '../evidence/losses.ts';
import { walFloor } from '../evidence/rebuild/anchors.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord, type TakeRecord } from '../../store/mvcc/records.ts';
import { certainPuts, HashedRecord } from '../evidence/hashed-puts.ts';
import type { NewestByKey } from '../../check/history.ts';
import {
  type AuditCase,
  type CheckedSource,
  isIntact,
  type LossesAndLimits,
  type LossOrLimit,
  nameKeys,
  type ProvenSource,
  reportAnyKey,
  reportLoss,
} from './case.ts';
import { findSuspectRecords } from './foreign-records.ts';
import { hashAllSpans, type ScannedWal } from './scans.ts';
import type { ResultScan } from './result-scan.ts';

const PAGE_SIZE = 4096;
/** Number of zeros that a value may have next to a zeroed page by chance. */
const ADJACENT_ZEROS_MAX = 8;
const ZERO_PAGE = new Uint8Array(PAGE_SIZE);

/** The live records of the source, by what is known about their values. */
interface LiveRecords {
  /** Number of values that no checksum and no second copy cover. */
  uncoveredCount: number;
  /** Number of those of which a damaged database has another copy. */
  disputedCount: number;
  /** The records that equal no put, although one is similar. */
  unmatched: RecordPosition[];
  /** The keys that are disputed, or have a page of zeros or a missing lease. */
  keys: AffectedKey[];
}

/** Returns the number of live values that no checksum and no second copy cover. */
export async function* auditValues(
  audit: AuditCase,
  source: CheckedSource,
  scanned: ResultScan,
): LossesAndLimits<number> {
  const { scan, confirmedRevision, revision } = source;
  if (!scan) return 0;
  // Another database that has every record is a better copy than the WAL, or than a damaged one.
  const isConfirmed = confirmedRevision >= revision;
  // A SHA-256 does not decide between two copies, because the member may have been damaged before the backup.
  const isSealed = scan.isSealed && isIntact(scan);
  const suspects = isConfirmed ? new Map<number, string>() : await findSuspectRecords(audit);
  if (isSealed && suspects.size === 0) return 0;
  const wals = isConfirmed ? [] : listWalsOfSource(audit, source);
  const spans = listSpans(wals);
  const puts = new PutDigests(certainPuts(await hashAllSpans(wals)));
  const live = await readLiveRecords({ puts, suspects, scanned }, audit, source);
  const { uncoveredCount, disputedCount, unmatched, keys } = live;
  const { name, damage } = scan;
  yield { keys };
  if (disputedCount > 0)
    yield reportLoss(
      'values',
      `a damaged input has another copy of ${plural(disputedCount, 'value')} of ${name}, and no WAL entry decides`,
    );
  const altered = new Set<string>();
  const pointRevision = audit.claim.until ? audit.result.revision : Infinity;
  for (const span of unmatched.length > 0 ? spans : [])
    for (const key of await findAltered({ unmatched, revision: pointRevision }, span, source, audit.pacer))
      altered.add(key);
  if (altered.size > 0)
    yield reportLoss('values', `${name} contradicts its WAL in ${plural(altered.size, 'key')}`);
  yield nameKeys(altered, 'conflict');
  // Without a WAL, only a later copy shows that a damaged file has lost no key.
  const hasAllKeys = (!puts.isEmpty && audit.ownWals.size > 0) || isConfirmed;
  if (damage !== undefined && !source.locatedDamage && (uncoveredCount > 0 || !hasAllKeys))
    yield reportAnyKey(
      'values',
      `a value may be wrong: ${name} is damaged (${damage}), and nothing confirms ${plural(uncoveredCount, 'value')}`,
    );
  return isSealed ? 0 : uncoveredCount;
}

/** A WAL that ends before the source cannot prove the same history, but still holds a copy of its writes. */
function listWalsOfSource({ scans, ownWals }: AuditCase, { index }: ProvenSource): ScannedWal[] {
  return scans.wals.filter((scan) => ownWals.has(scan) || scan.wal.lastIndex < index);
}

function listSpans(wals: readonly ScannedWal[]): LoggedSpan[] {
  return wals.flatMap(({ wal, isDamaged }) =>
    wal
      .spans()
      .map((span, i) => ({
        ...span,
        followsDamage: isDamaged && i > 0,
        lastAccessChange: wal.cluster.lastAccessChange,
      }))
      .filter(isCertainSpan),
  );
}

/** Returns a revision up to which no entry has written. The indexes in the WAL of another history give no bound. */
function floorOfSource({ scans, ownWals }: AuditCase, source: ProvenSource): number {
  if (scans.wals.some((scan) => !ownWals.has(scan))) return 0;
  const firstIndexes = scans.wals.flatMap(({ wal }) => wal.spans().map(({ firstIndex }) => firstIndex));
  return walFloor(source, Math.min(...firstIndexes));
}

/**
 * Returns the number of unconfirmed live values up to the floor, without reading them. Returns undefined if one has lost its
 * lease, which only its record can name.
 */
function countBelowFloor(
  newest: NewestByKey,
  floor: number,
  { result }: AuditCase,
  source: CheckedSource,
): number | undefined {
  let [count, hasLostLease] = [0, false];
  newest.forEachKey((_, record) => {
    if (record.isTombstone || record.main > floor) return;
    hasLostLease ||= record.hasLease && !result.rows.get('lease', leaseKey(record.lease));
    if (record.main > source.confirmedRevision) count++;
  });
  return hasLostLease ? undefined : count;
}

async function readLiveRecords(
  {
    puts,
    suspects,
    scanned,
  }: { puts: PutDigests; suspects: ReadonlyMap<number, string>; scanned: ResultScan },
  audit: AuditCase,
  source: CheckedSource,
): Promise<LiveRecords> {
  const { result, pacer } = audit;
  const { isLive, newest } = scanned;
  const hashed = new HashedRecord();
  const floor = floorOfSource(audit, source);
  const belowCount =
    newest && suspects.size === 0 ? countBelowFloor(newest, floor, audit, source) : undefined;
  const found: LiveRecords = { uncoveredCount: belowCount ?? 0, disputedCount: 0, unmatched: [], keys: [] };
  const visit: TakeRecord = (record, { value }) => {
    const { main, sub } = record;
    if (record.isEmpty || record.isTombstone || !isLive(record, value)) return;
    const key = value.subarray(record.keyStart, record.keyEnd);
    const name = (doubt: Uncertainty, named: Uint8Array = key.slice()): unknown =>
      found.keys.push({ key: named, doubt, revision: main });
    if (record.hasLease && !result.rows.get('lease', leaseKey(record.lease))) name('missing-lease');
    if (main <= source.confirmedRevision) return;
    const content = value.subarray(record.valueStart, record.valueEnd);
    const isZeroed = hasZeroPages(content);
    hashed.select(record, value);
    const isLogged = (main > floor || isZeroed || suspects.has(main)) && puts.has(hashed);
    // The put may have failed or been overwritten. Only the comparison with the WAL tells.
    if (!isLogged || (source.uncoveredRevisions?.has(main) ?? true)) found.uncoveredCount++;
    if (isLogged) return;
    if (suspects.has(main)) {
      found.disputedCount++;
      for (const disputed of new Set([latin1(key), suspects.get(main)!]))
        name('conflict', fromLatin1(disputed));
    }
    if (main > floor && puts.hasSimilar(hashed)) found.unmatched.push({ main, sub });
    if (isZeroed) name('zero-sector');
  };
  const from = belowCount === undefined ? undefined : encodeRevision(floor + 1, 0);
  await eachRecord(source.rows, { pacer }, visit, { from, to: encodeRevision(source.revision + 1, 0) });
  return found;
}

/** Reports the Kubernetes objects of the result that zeros have overwritten. A SHA-256 or a copy can have kept them. */
export async function* auditZeroedValues(
  rows: BackendView,
  wals: readonly ScannedWal[],
  { zeros }: ResultScan,
): LossesAndLimits {
  const zeroed = await zeros.findDamaged(rows, () => Promise.resolve(wals.map(({ wal }) => wal)));
  yield {
    keys: zeroed.map(({ key, main }) => ({ key: fromLatin1(key), doubt: 'zeroed-object', revision: main })),
  };
}

/** Returns whether a run of zeros inside the value is as long as some pages. Zeros at its end are usually padding. */
function hasZeroPages(value: Uint8Array): boolean {
  // A page of zeros includes one of these bytes.
  let at = PAGE_SIZE - 1;
  while (at < value.length && value[at] !== 0) at += PAGE_SIZE;
  if (at >= value.length) return false;
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  for (let start = bytes.indexOf(ZERO_PAGE); start >= 0;) {
    let end = start + PAGE_SIZE;
    while (bytes[end] === 0) end++;
    if (start > 0 && end < bytes.length && (end - start) % PAGE_SIZE <= ADJACENT_ZEROS_MAX) return true;
    start = bytes.indexOf(ZERO_PAGE, end);
  }
  return false;
}

/** `verify` cannot compare the TTL of a lease with its grant, because a grant of a used id fails. */
export async function* auditLeaseTtls({ ownWals, pacer }: AuditCase, source: ProvenSource): LossesAndLimits {
  const wal = [...ownWals].find((own) => own.wal.termAt(source.index) !== undefined)?.wal;
  if (wal && (await hasAlteredTtl(source, wal, pacer)))
    yield reportLoss('bucket', `a lease of ${source.scan!.name} has another TTL than its grant in the WAL`);
}

/** A CORRUPT alarm shows that some member differs from the others, and the source may be that one. */
export function* auditAlarms(
  { result, scans }: AuditCase,
  { scan, index, revision, confirmedRevision }: CheckedSource,
): Iterable<LossOrLimit> {
  if (!scan || index === 0 || !hasCorruptAlarm(result.schema)) return;
  // A backup does not name its member, so only two directories are certainly of two members.
  const memberIds = scans.databases.flatMap((database) =>
    database.damage === undefined && database.revision >= revision
      ? (database.member?.wal?.wal.reader.metadata?.nodeId ?? [])
      : [],
  );
  if (confirmedRevision >= revision && new Set(memberIds).size > 1) return;
  const message = `a value may be wrong: alarm CORRUPT is active, and no other member confirms ${scan.name}`;
  yield reportLoss('values', message);
}

/** Compares two undamaged states, of which one may be compacted beyond the other. */
import { isDeepStrictEqual } from 'node:util';
import { role as roleMessage, user as userMessage } from '../../format/proto/authpb.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { ascending, compareBytes, compareRuns, fromLatin1, latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { ignoreDamage } from '../../errors.ts';
import type { User } from '../../format/proto/authpb.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { isSameTtl } from '../../store/apply/leases.ts';
import { type BackendView, layeringOf, type Pair, readChanged } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import type { KeyEntry } from '../../store/mvcc/key-entry.ts';
import { EMPTY_STORE_REVISION, findNewestRevision } from '../../store/mvcc/newest-revision.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import type { BucketName } from '../../store/schema/buckets.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { isDamagedCopy } from '../../check/agreement/writes.ts';
import type { AffectedKey } from './losses.ts';

export const ACCOUNT_BUCKETS = ['authUsers', 'authRoles'] as const;
/** The buckets that hold the state besides the keys. */
export const ACCESS_BUCKETS = ['lease', 'auth', ...ACCOUNT_BUCKETS] as const;
/** Two hashes with different salts differ in almost all of their 53 characters. A damaged hash differs in few. */
const SALTED_DIFFERENCES_MIN = 20;

/** A state, with its position as its own rows show it. */
export interface PlacedState {
  rows: BackendView;
  schema: SchemaState;
  revision: number;
  /** Revision of the last compaction, or −1. */
  compactRevision: number;
  index: number;
  term: number | undefined;
}

/** Reads the position of a state. `name` is used in messages. */
export function placeState(rows: BackendView, name: string): PlacedState {
  const schema = schemaOfView(rows, name, () => {});
  const { compactRevision } = new MvccStore(new Overlay(rows));
  const revision = findNewestRevision(rows, Math.max(EMPTY_STORE_REVISION, compactRevision));
  return { rows, schema, revision, compactRevision, index: schema.consistentIndex ?? 0, term: schema.term };
}

/** Returns the number of changes of users and roles by which `a` is ahead of `b`. Each one raises the auth revision. */
export function authRevisionLead(a: PlacedState, b: PlacedState): number {
  return (a.schema.authRevision ?? 1) - (b.schema.authRevision ?? 1);
}

/** Returns the name of the first row in which the views differ. */
export async function findDifferentRow(
  a: BackendView,
  b: BackendView,
  buckets: readonly BucketName[],
  pacer: Pacer,
): Promise<string | undefined> {
  for (const bucket of buckets) {
    const [left, right] = [layeringOf(a, bucket), layeringOf(b, bucket)];
    // Stored rows need no comparison with themselves.
    const changedKeys =
      left.stored === right.stored ? [...left.changedKeys, ...right.changedKeys] : undefined;
    const readRows = (view: BackendView): Iterable<Pair> =>
      changedKeys ? readChanged(view, bucket, changedKeys) : view.scan(bucket);
    for (const [x, y] of zip(readRows(a), readRows(b), compareRows)) {
      if (!x || !y || !isSameValue(bucket, x.value, y.value)) return `a row of bucket ${bucket} differs`;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  }
  return undefined;
}

/** The numbers of records that two views both hold. */
export interface RecordCounts {
  equal: number;
  different: number;
  /** The number of different records after the last equal one. */
  differentAtEnd: number;
  /** The number of different records that differ as by damage. */
  altered: number;
  /** Whether the records of the second view are exactly the first records of the first. */
  isPrefix: boolean;
}

/** Compares the records at the positions that both views have. Stops at a damaged page. */
export async function compareRecords(a: BackendView, b: BackendView, pacer: Pacer): Promise<RecordCounts> {
  const counts = { equal: 0, different: 0, differentAtEnd: 0, altered: 0, isPrefix: true };
  let hasSkipped = false;
  try {
    for (const [x, y] of zip(a.scan('key'), b.scan('key'), compareRows)) {
      if (x && y) {
        const isEqual = compareBytes(x.value, y.value) === 0;
        counts[isEqual ? 'equal' : 'different']++;
        if (!isEqual && isDamagedCopy(x.value, y.value)) counts.altered++;
        counts.differentAtEnd = isEqual ? 0 : counts.differentAtEnd + 1;
        counts.isPrefix &&= isEqual && !hasSkipped;
      } else if (y) counts.isPrefix = false;
      else hasSkipped = true;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    return counts;
  } catch (error) {
    return ignoreDamage(error) ?? { ...counts, isPrefix: false };
  }
}

const compareRows = (a: Pair, b: Pair): number => compareRuns(a.key, 0, a.key.length, b.key, 0, b.key.length);

function isSameValue(bucket: BucketName, a: Uint8Array, b: Uint8Array): boolean {
  if (compareBytes(a, b) === 0) return true;
  // A member stores checkpoints only if it is configured to.
  if (bucket === 'lease') return isSameTtl(leaseMessage.decode(a).ttl, leaseMessage.decode(b).ttl);
  // etcd orders the permissions of one key in a way that a replay does not repeat.
  if (bucket === 'authRoles') return isDeepStrictEqual(decodePermissions(a), decodePermissions(b));
  if (bucket !== 'authUsers') return false;
  // For a plain password in the WAL, each member and each replay computes another hash.
  const [x, y] = [a, b].map((bytes) => userMessage.decode(bytes)) as [User, User];
  const isRehashed = x.password.filter((byte, i) => byte !== y.password[i]).length >= SALTED_DIFFERENCES_MIN;
  return isRehashed && isDeepStrictEqual({ ...x, password: y.password }, { ...y });
}

function decodePermissions(row: Uint8Array): string[] {
  const { name, keyPermission } = roleMessage.decode(row);
  const lines = keyPermission.map(({ permType, key, rangeEnd }) =>
    JSON.stringify([permType, latin1(key), latin1(rangeEnd)]),
  );
  return [JSON.stringify(name), ...lines.sort()];
}

/** Yields the items of two sorted lists in pairs. An item that only one list has is paired with undefined. */
function* zip<T>(
  a: Iterable<T>,
  b: Iterable<T>,
  compare: (a: T, b: T) => number,
): Generator<[T | undefined, T | undefined]> {
  const [left, right] = [a[Symbol.iterator](), b[Symbol.iterator]()];
  let [x, y] = [left.next().value as T | undefined, right.next().value as T | undefined];
  while (x !== undefined || y !== undefined) {
    const order = x === undefined ? 1 : y === undefined ? -1 : compare(x, y);
    yield [order <= 0 ? x : undefined, order >= 0 ? y : undefined];
    if (order <= 0) x = left.next().value as T | undefined;
    if (order >= 0) y = right.next().value as T | undefined;
  }
}

interface ComparisonOptions {
  pacer: Pacer;
  disk: Disk;
  /** Whether the compaction of `later` may hide a loss, so that it does not explain a missing key. */
  isLaterLossy?: boolean | undefined;
}

/**
 * Returns the `latin1` keys that contradict one history. A record never changes. A key that is live in the later state,
 * and was created by the earlier one's revision, is live there. If it was not modified since, it has the same record.
 */
export async function findConflictingKeys(
  earlier: PlacedState,
  later: PlacedState,
  { pacer, disk, isLaterLossy }: ComparisonOptions,
): Promise<Set<string>> {
  const keys = new Set<string>();
  const common = new AtRevision(later.rows, earlier.revision);
  for (const [x, y] of zip(earlier.rows.scan('key'), common.scan('key'), compareRows)) {
    if (x && y && compareBytes(x.value, y.value) !== 0) keys.add(latin1(keyValue.decode(x.value).key));
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  const isCompactedBeyond = later.compactRevision > earlier.revision;
  using before = await KeyDirectory.read(earlier.rows, { disk, pacer });
  using after = await KeyDirectory.read(isCompactedBeyond ? later.rows : common, { disk, pacer });
  for (const [x, y] of zip(before.live(), after.live(), (a, b) => ascending(a.key, b.key))) {
    if (!y ? !isCompactedBeyond || isLaterLossy : !follows(x, y, earlier.revision)) keys.add((x ?? y)!.key);
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return keys;
}

/** Returns whether a live key can have been `before` at `revision`. */
function follows(before: KeyEntry | undefined, after: KeyEntry, revision: number): boolean {
  if (after.createRevision > revision) return true;
  if (before?.createRevision !== after.createRevision) return false;
  if (after.modRevision > revision) return after.version > before.version;
  return before.modRevision === after.modRevision && before.sub === after.sub;
}

/** Returns the keys of which a state that was not used has another record. */
export async function findDisputedKeys(
  rows: BackendView,
  rivals: readonly BackendView[],
  pacer: Pacer,
): Promise<AffectedKey[]> {
  if (rivals.length === 0) return [];
  const all = { key: new Uint8Array(), end: new Uint8Array() };
  const own = await MvccStore.open(new Overlay(rows), pacer);
  const keys: AffectedKey[] = [];
  for (const rival of rivals) {
    const other = await MvccStore.open(new Overlay(rival), pacer).catch(ignoreDamage);
    for (const head of other?.heads(all) ?? []) {
      const key = fromLatin1(head.key);
      const [ours, theirs] = [own, other!].map((store) => store.range({ key, end: undefined })[0]?.bytes);
      if (ours && compareBytes(ours, theirs!) === 0) continue;
      const isSameRecord = own.heads({ key, end: undefined })[0]?.modRevision === head.modRevision;
      keys.push({ key, doubt: isSameRecord ? 'conflict' : 'other-history' });
    }
  }
  return keys;
}

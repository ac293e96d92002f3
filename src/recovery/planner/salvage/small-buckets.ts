/** Assembles all buckets except `key` for a salvage, each from the newest tree in which it is undamaged. */
import { compareBytes } from '../../../base/bytes/order.ts';
import { plural } from '../../../base/text/humanize.ts';
import { CorruptError } from '../../../errors.ts';
import { lease as leaseMessage } from '../../../format/proto/leasepb.ts';
import { ALARM_ACTION } from '../../../format/proto/rpcpb.ts';
import { requestIn } from '../../evidence/shared-history.ts';
import type { WalEntry } from '../../../datadir/effective-wal.ts';
import { leaseKey, TTL_MAX } from '../../../store/apply/leases.ts';
import { Users } from '../../../store/apply/users.ts';
import type { Backend, BackendView } from '../../../store/backend/backend.ts';
import { BoltView } from '../../../store/backend/bolt-view.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import { emptyDatabase } from '../../../store/empty-database.ts';
import type { BucketName } from '../../../store/schema/buckets.ts';
import { type Row, encodeIndex } from '../../../store/schema/rows.ts';
import { TRAITS, type Version } from '../../../store/versions.ts';
import type { Loss } from '../../evidence/losses.ts';
import type { StateTree } from '../pages/tree.ts';

/** Buckets that must come from one tree, with the name of their content if losing it matters after a restore. */
const GROUPS: ReadonlyArray<{ buckets: readonly BucketName[]; content?: string; ifLost?: string }> = [
  { buckets: ['meta'] },
  { buckets: ['cluster'] },
  { buckets: ['members', 'members_removed'] },
  { buckets: ['alarm'] },
  { buckets: ['lease'], content: 'the leases' },
  {
    buckets: ['auth', 'authUsers', 'authRoles'],
    content: 'the users and roles',
    ifLost: '; authentication is off',
  },
];

/** TTL in seconds of a lease that is created again. It leaves time for the owner to renew it. */
export const REPLACED_LEASE_TTL = 3600;

/** `trees` are ordered from the newest, and `index` is the last entry that the salvaged records reflect. */
export function assembleSmallBuckets(
  trees: readonly StateTree[],
  { index, version }: { index: number | undefined; version: Version },
): { rows: Overlay; losses: Loss[] } {
  const rows = new Overlay(new BoltView(emptyDatabase('an empty database', '3.5').source));
  const losses: Loss[] = [];
  for (const { buckets, content, ifLost = '' } of GROUPS) {
    const tree = trees.find(({ damaged }) => buckets.every((name) => !damaged.has(name)));
    for (const name of tree ? buckets : []) putRows(rows, name, tree!.rows.get(name));
    const isCurrent =
      tree !== undefined && (tree.index === index || (tree === trees[0] && tree.index === undefined));
    if (content === undefined || isCurrent) continue;
    const state = tree ? `are those of revision ${tree.revision}, and may be old` : `are lost${ifLost}`;
    losses.push({ kind: 'bucket', message: `${content} ${state}` });
  }
  if (trees[0]?.damaged.has('lease')) putRows(rows, 'lease', trees[0].rows.get('lease')?.filter(isLeaseRow));
  if (trees.every(({ damaged }) => damaged.has('meta')) && TRAITS[version].hasStorageVersion)
    rows.put('meta', Buffer.from('storageVersion'), Buffer.from(`${version}.0`));
  return { rows, losses };
}

function putRows(backend: Backend, bucket: BucketName, rows: readonly Row[] = []): void {
  for (const { key, value } of rows) backend.put(bucket, key, value);
}

function isLeaseRow({ key, value }: Row): boolean {
  try {
    const { id, ttl, remainingTtl } = leaseMessage.decode(value);
    const isCanonical = compareBytes(leaseMessage.encode({ id, ttl, remainingTtl }), value) === 0;
    return compareBytes(leaseKey(id), key) === 0 && ttl > 0 && ttl <= TTL_MAX && isCanonical;
  } catch (error) {
    if (error instanceof CorruptError) return false;
    throw error;
  }
}

/** Creates the leases that live keys name but that do not exist, so that these keys can expire. Returns a warning. */
export function replaceLostLeases(rows: Backend & BackendView, leased: Iterable<[string, bigint]>): string[] {
  let count = 0;
  for (const [, id] of leased) {
    if (rows.get('lease', leaseKey(id))) continue;
    rows.put('lease', leaseKey(id), leaseMessage.encode({ id, ttl: REPLACED_LEASE_TTL }));
    count++;
  }
  const expiry = `with a TTL of ${REPLACED_LEASE_TTL} s, because keys are attached; they expire unless renewed`;
  return count === 0 ? [] : [`created ${plural(count, 'missing lease')} again ${expiry}`];
}

/**
 * Undoes the alarms, the authentication and the auth revisions that the entries have caused. The rows then accept the
 * writes among these entries again, and applying the entries restores the restrictions.
 */
export function liftLaterRestrictions(rows: Overlay, entries: Iterable<WalEntry>): void {
  let [hasAlarmEntry, hasAuthEntry] = [false, false];
  let authRevision = Infinity;
  for (const entry of entries) {
    const { header, alarm, authEnable, authDisable } = requestIn(entry) ?? {};
    if (alarm?.action === ALARM_ACTION.activate && !hasAlarmEntry)
      for (const { key } of Array.from(rows.scan('alarm'))) rows.delete('alarm', key);
    if (authEnable && !hasAuthEntry) new Users(rows).disable();
    hasAlarmEntry ||= alarm !== undefined && alarm.action !== ALARM_ACTION.get;
    hasAuthEntry ||= (authEnable ?? authDisable) !== undefined;
    if (header?.authRevision) authRevision = Math.min(authRevision, header.authRevision);
  }
  if (authRevision < new Users(rows).revision)
    rows.put('auth', Buffer.from('authRevision'), encodeIndex(authRevision));
}

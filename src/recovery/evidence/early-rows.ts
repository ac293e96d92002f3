/**
 * Checks a source of etcd 3.4, whose leases and alarms can be those of any entry up to its next change of keys. A replay
 * applies the entries in between a second time. `datadir/reapplication.ts` finds the restarts at which etcd did the same.
 */
import { flatten } from '../../check/agreement/writes.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../format/proto/rpcpb.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { PlacedState } from './comparison.ts';
import { requestIn, writeIn } from './shared-history.ts';

/** Returns the index of a request whose outcome may differ, because the source holds the effect of a later entry. */
export function findReapplied(
  entries: Iterable<WalEntry>,
  { rows, schema }: Pick<PlacedState, 'rows' | 'schema'>,
): number | undefined {
  if (schemaTraitsOf(schema).keepsBucketsCurrent) return undefined;
  /** The first put with each lease, or 0 once an entry has granted or revoked it. */
  const firstUses = new Map<bigint, number>();
  /** By type of alarm, the first request that it refuses, or 0 once the replay has that alarm. */
  const firstRefused = new Map(schema.alarms.map(({ alarm }) => [alarm, 0]));
  const refuse = (type: number, index: number): unknown =>
    firstRefused.set(type, firstRefused.get(type) ?? index);
  let repeatedGrant: number | undefined;
  for (const entry of entries) {
    const op = writeIn(entry);
    const puts = (op ? flatten(op) : []).flatMap(({ requestPut }) => requestPut ?? []);
    for (const { lease } of puts) firstUses.getOrInsert(lease, entry.index);
    const { leaseGrant, leaseRevoke, alarm } = requestIn(entry) ?? {};
    const isStored = leaseGrant !== undefined && rows.get('lease', leaseKey(leaseGrant.id)) !== undefined;
    const grows = puts.length > 0 || (leaseGrant && !isStored);
    if (grows) refuse(ALARM_TYPE.nospace, entry.index);
    if (grows || op) refuse(ALARM_TYPE.corrupt, entry.index);
    const use = leaseGrant && firstUses.get(leaseGrant.id);
    if (use && isStored) return use;
    if (use === 0 && isStored) repeatedGrant ??= entry.index;
    if (leaseGrant ?? leaseRevoke) firstUses.set((leaseGrant ?? leaseRevoke)!.id, 0);
    const refused = alarm?.action === ALARM_ACTION.deactivate && firstRefused.get(alarm.alarm);
    if (refused) return refused;
    if (alarm?.action !== ALARM_ACTION.activate) continue;
    if (repeatedGrant && schema.alarms.some((active) => active.alarm === alarm.alarm)) return repeatedGrant;
    firstRefused.set(alarm.alarm, 0);
  }
  return undefined;
}

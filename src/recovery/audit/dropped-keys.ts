/** Finds the keys that a salvage has dropped, although a member's intact tree holds them and nothing deletes them. */
import { fromLatin1, latin1 } from '../../bytes/memory/order.ts';
import { flatten, isInRange } from '../../check/agreement/writes.ts';
import { requestIn, writeIn } from '../../state/shared-history.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { MvccStore, scanOf } from '../../store/mvcc/store.ts';
import type { AuditCase } from './case.ts';

/** The lease of each `latin1` key, or 0n. */
type Leases = Map<string, bigint>;

/** Adds these keys to the uncertain keys of the audit. */
export async function nameDroppedKeys(audit: AuditCase): Promise<void> {
  const { witnesses, result, keys, pacer } = audit;
  let opened: MvccStore | undefined;
  for (const { source, member, isTreeIntact } of witnesses.databases) {
    if (!isTreeIntact || !member?.wal) continue;
    const live = (opened ??= await MvccStore.open(new Overlay(result.rows), pacer));
    const dropped: Leases = new Map();
    await eachRecord(new BoltView(source), { pacer }, (record, { value }) => {
      const key = value.subarray(record.keyStart, record.keyEnd);
      if (record.isEmpty || live.has(key)) return;
      if (record.isTombstone) dropped.delete(latin1(key));
      else dropped.set(latin1(key), record.lease);
    });
    if (dropped.size > 0) await removeDeleted(dropped, audit);
    for (const key of dropped.keys()) keys.push({ key: fromLatin1(key), doubt: 'conflict' });
  }
}

/** Removes the keys that have a tombstone in the result, or that an entry can have deleted. */
async function removeDeleted(dropped: Leases, { witnesses, result, pacer }: AuditCase): Promise<void> {
  await eachRecord(result.rows, { pacer }, ({ isTombstone, keyStart, keyEnd }, { value }) => {
    if (isTombstone) dropped.delete(latin1(value.subarray(keyStart, keyEnd)));
  });
  const revoked = new Set<bigint>();
  for (const span of witnesses.wals.flatMap(({ wal }) => wal.spans()))
    for (const entry of span.entries({ after: 0, upTo: Infinity })) {
      if (pacer.isDue()) await pacer.yieldIfDue();
      const lease = requestIn(entry)?.leaseRevoke?.id;
      if (lease) revoked.add(lease);
      const op = lease === undefined ? writeIn(entry) : undefined;
      for (const { requestDeleteRange: deletion } of op ? flatten(op) : []) {
        if (deletion) dropped.delete(latin1(deletion.key));
        if (!deletion?.rangeEnd.length) continue;
        const range = scanOf(deletion);
        for (const key of dropped.keys()) if (isInRange(fromLatin1(key), range)) dropped.delete(key);
      }
    }
  for (const [key, lease] of dropped) if (revoked.has(lease)) dropped.delete(key);
}

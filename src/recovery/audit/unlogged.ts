/** Finds data that no entry of a complete WAL has created. Damage loses and alters rows, so such data is of another history. */
import { latin1 } from '../../bytes/memory/order.ts';
import { encodeString } from '../../bytes/text/go-text.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { ignoreDamage } from '../../errors.ts';
import { role, user } from '../../format/proto/authpb.ts';
import { lease } from '../../format/proto/leasepb.ts';
import type { InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import type { EffectiveWal } from '../../member/effective-wal.ts';
import { namedKeys } from '../../state/losses.ts';
import { requestIn } from '../../state/shared-history.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import type { AuditCase } from './case.ts';
import type { DatabaseWitness } from './witnesses.ts';

/** Number of unknown keys from which flipped bits are not a likely cause. */
const UNLOGGED_KEYS_MIN = 3;

interface RowKind {
  bucket: string;
  /** Returns the key that the value of a row repeats. */
  keyOf: (value: Uint8Array) => Uint8Array;
  /** Returns the key of the row that a request creates. */
  createdBy: (request: InternalRaftRequest) => Uint8Array | undefined;
}

const ROW_KINDS: readonly RowKind[] = [
  {
    bucket: 'lease',
    keyOf: (value) => leaseKey(lease.decode(value).id),
    createdBy: ({ leaseGrant }) => leaseGrant && leaseKey(leaseGrant.id),
  },
  {
    bucket: 'authUsers',
    keyOf: (value) => user.decode(value).name,
    createdBy: ({ authUserAdd }) => authUserAdd && encodeString(authUserAdd.name),
  },
  {
    bucket: 'authRoles',
    keyOf: (value) => role.decode(value).name,
    createdBy: ({ authRoleAdd }) => authRoleAdd && encodeString(authRoleAdd.name),
  },
];

/** Returns whether no entry writes several of these `latin1` keys. Removes the others from the set. */
export async function hasUnloggedKeys(keys: Set<string>, wal: EffectiveWal, pacer: Pacer): Promise<boolean> {
  for (const { key } of namedKeys(wal.entries({ after: 0, upTo: Infinity }), 'conflict')) {
    if (keys.size < UNLOGGED_KEYS_MIN) break;
    keys.delete(latin1(key));
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return keys.size >= UNLOGGED_KEYS_MIN;
}

/** Returns whether the database has an intact lease, user or role that the result lacks, and that no entry creates. */
export async function hasUnloggedRows(
  { source, metas }: DatabaseWitness,
  wal: EffectiveWal,
  { result, pacer }: AuditCase,
): Promise<boolean> {
  for (const { bucket, keyOf, createdBy } of metas ? ROW_KINDS : []) {
    const surplus = new Set<string>();
    try {
      for (const { key, value } of new BoltView(source).scan(bucket))
        if (!result.rows.get(bucket, key) && latin1(keyOf(value)) === latin1(key)) surplus.add(latin1(key));
    } catch (error) {
      ignoreDamage(error);
    }
    for (const entry of surplus.size > 0 ? wal.entries({ after: 0, upTo: Infinity }) : []) {
      const request = requestIn(entry);
      const created = request && createdBy(request);
      if (created) surplus.delete(latin1(created));
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    if (surplus.size > 0) return true;
  }
  return false;
}

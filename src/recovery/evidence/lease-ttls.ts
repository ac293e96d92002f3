/** Compares the TTLs of the leases of a state with their grants. `verify` cannot, because a grant of a used id fails. */
import type { Pacer } from '../../base/work/pacer.ts';
import { decodeV3Request } from '../../check/agreement/writes.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import { certainEntries, type EffectiveWal } from '../../datadir/effective-wal.ts';
import { leaseKey, RAISED_TTL_MAX } from '../../store/apply/leases.ts';
import { ROOT } from '../../store/apply/users.ts';
import type { PlacedState } from './comparison.ts';

/**
 * Returns whether a lease has a TTL that no grant explains, and that differs in one bit from that of a grant, or whose
 * lease was granted again after a revocation.
 */
export async function hasAlteredTtl(
  { rows, schema, index }: Pick<PlacedState, 'rows' | 'schema' | 'index'>,
  wal: EffectiveWal,
  pacer: Pacer,
): Promise<boolean> {
  const [altered, confirmed, revoked] = [new Set<bigint>(), new Set<bigint>(), new Set<bigint>()];
  const range = { after: wal.lastForcedIndex, upTo: wal.cluster.lastAccessEntry, skipsKeys: true };
  for (const entry of certainEntries([wal], range)) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const { leaseGrant: grant, leaseRevoke, header } = decodeV3Request(entry) ?? {};
    // etcd 3.4 also logs a request without a user, and refuses it if authentication is enabled.
    const mayNeedUser = schema.isAuthEnabled || entry.index < wal.cluster.lastAccessChange;
    const mayBeDenied = header?.username ? header.username !== ROOT : mayNeedUser;
    const isApplied = !mayBeDenied && wal.cluster.lastAlarmChange < entry.index && entry.index <= index;
    if (leaseRevoke && isApplied && rows.get('lease', leaseKey(leaseRevoke.id))) {
      revoked.add(leaseRevoke.id);
      confirmed.delete(leaseRevoke.id);
    }
    const row = grant && rows.get('lease', leaseKey(grant.id));
    if (!row) continue;
    const ttl = BigInt(leaseMessage.decode(row).ttl);
    const bits = ttl ^ grant.ttl;
    if (bits === 0n || (grant.ttl < ttl && ttl <= RAISED_TTL_MAX)) confirmed.add(grant.id);
    else if (((bits & (bits - 1n)) === 0n || revoked.has(grant.id)) && entry.index <= index)
      altered.add(grant.id);
  }
  return [...altered].some((id) => !confirmed.has(id));
}

/** Compares the users, roles and leases of the source with the entries that have added or deleted them. */
import { decodeString, encodeString } from '../../bytes/text/go-text.ts';
import { v3RequestOf } from '../../check/agreement/writes.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import { ALARM_TYPE, type InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import { leaseKey, TTL_MAX } from '../../store/apply/leases.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { AuditCase } from './case.ts';
import type { ProvenSource } from './source.ts';
import type { ACCOUNT_BUCKETS } from '../../state/comparison.ts';

/** Records a loss for a user or role whose last addition or deletion is missing, as after a lost write. */
export async function auditAccounts(audit: AuditCase, source: ProvenSource): Promise<void> {
  const { ownWals, losses, pacer } = audit;
  const { rows, schema, index, witness } = source;
  const wal = [...ownWals].find((one) => one.wal.termAt(index) !== undefined)?.wal;
  // etcd 3.4 can have applied such entries beyond its consistent index.
  if (!wal || !witness || !schemaTraitsOf(schema).keepsBucketsCurrent || schema.alarms.length > 0) return;
  const seen = new Set<string>();
  let isOpenToAll = !schema.isAuthEnabled;
  // Enabling authentication fails unless the user root has the role root.
  let isRootReady = schema.users.some(
    ({ name, roles }) => decodeString(name) === 'root' && roles.includes('root'),
  );
  for (const entry of wal.entries({ after: wal.lastForcedIndex, upTo: index }, 'backward')) {
    const request = v3RequestOf(entry);
    // Before these entries, it is unknown which requests were allowed.
    if (request?.alarm && request.alarm.alarm !== ALARM_TYPE.none) return;
    if (request?.authEnable && isOpenToAll && isRootReady) {
      const message = `${witness.name} has authentication off, but entry ${entry.index} has enabled it`;
      return void losses.push({ kind: 'bucket', message });
    }
    if (request?.authUserGrantRole?.user === 'root') isRootReady = false;
    if (request?.authEnable || request?.authDisable) isOpenToAll = false;
    if (pacer.isDue()) await pacer.yieldIfDue();
    const change = request && accountChangeOf(request);
    if (!change || seen.has(`${change.bucket} ${change.name}`)) continue;
    const { bucket, name, exists } = change;
    seen.add(`${bucket} ${name}`);
    const isCertain = !['', 'root'].includes(name) && (isOpenToAll || request.header?.username === 'root');
    if (!isCertain || exists === (rows.get(bucket, encodeString(name)) !== undefined)) continue;
    const message = `${witness.name} lacks the change of a user or role in entry ${entry.index}`;
    return void losses.push({ kind: 'bucket', message });
  }
}

/** Longest TTL to which etcd raises a short one, in seconds: one and a half of its longest election timeout. */
const RAISED_TTL_MAX = 75n;

/**
 * Records a loss for a lease that is missing after its grant, remains after its revocation, or whose TTL differs in one
 * bit from that of its grant. A grant can fail if there is an alarm, or if the lease exists.
 */
export async function auditLeases(
  { ownWals, losses, pacer }: AuditCase,
  source: ProvenSource,
): Promise<void> {
  const { rows, schema, index, witness } = source;
  const wal = [...ownWals].find((one) => one.wal.termAt(index) !== undefined)?.wal;
  if (!wal || !witness || !schemaTraitsOf(schema).keepsBucketsCurrent) return;
  const [missing, altered, confirmed] = [new Set<bigint>(), new Set<bigint>(), new Set<bigint>()];
  const revoked = new Set<bigint>();
  // With authentication or an alarm, a revocation can fail.
  const isRevocationCertain =
    wal.cluster.lastAccessChange === 0 && !schema.isAuthEnabled && schema.alarms.length === 0;
  for (const entry of wal.entries({ after: wal.lastForcedIndex, upTo: index })) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const { leaseGrant: grant, leaseRevoke, alarm } = v3RequestOf(entry) ?? {};
    if (alarm && alarm.alarm !== ALARM_TYPE.none) missing.clear();
    if (leaseRevoke) missing.delete(leaseRevoke.id);
    if (leaseRevoke && isRevocationCertain && rows.get('lease', leaseKey(leaseRevoke.id)))
      revoked.add(leaseRevoke.id);
    if (grant) revoked.delete(grant.id);
    if (!grant || grant.id === 0n || grant.ttl > TTL_MAX) continue;
    const row = rows.get('lease', leaseKey(grant.id));
    if (!row && schema.alarms.length === 0) missing.add(grant.id);
    if (!row) continue;
    const ttl = BigInt(leaseMessage.decode(row).ttl);
    const bits = ttl ^ grant.ttl;
    if (bits === 0n || (grant.ttl < ttl && ttl <= RAISED_TTL_MAX)) confirmed.add(grant.id);
    else if ((bits & (bits - 1n)) === 0n) altered.add(grant.id);
  }
  if (missing.size + revoked.size > 0 || [...altered].some((id) => !confirmed.has(id)))
    losses.push({
      kind: 'bucket',
      message: `the leases of ${witness.name} contradict their entries in the WAL`,
    });
}

interface AccountChange {
  bucket: (typeof ACCOUNT_BUCKETS)[number];
  name: string;
  /** Whether the user or role exists afterwards. */
  exists: boolean;
}

function accountChangeOf(request: InternalRaftRequest): AccountChange | undefined {
  const { authUserAdd, authUserDelete, authRoleAdd, authRoleDelete } = request;
  const user = authUserAdd ?? authUserDelete;
  if (user) return { bucket: 'authUsers', name: user.name, exists: authUserAdd !== undefined };
  const role = authRoleAdd?.name ?? authRoleDelete?.role;
  return role === undefined
    ? undefined
    : { bucket: 'authRoles', name: role, exists: authRoleAdd !== undefined };
}

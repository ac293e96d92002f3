/** The writes and deletions of `kv restore`. The server checks the guard of each key, so no concurrent write is replaced. */
import { latin1 } from '../../base/bytes/order.ts';
import { grantLease, hasLease, inParts, isEtcdError, isTooLarge } from '../../client/kv.ts';
import type { Context } from '../../context.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import { COMPARE_RESULT, COMPARE_TARGET } from '../../format/proto/rpcpb.ts';
import { REPLACED_LEASE_TTL } from '../../recovery/planner/salvage/small-buckets.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import type { ExtraKey } from './extra-keys.ts';
import type { Job, RunningJob } from './job.ts';
import { isWrite } from './plan.ts';
import type { RestoreRecord } from './record.ts';
import { BATCH_KEYS_MAX, readBatch, type SourceKey, splitIntoBatches } from './source.ts';

export async function writeAll(running: RunningJob, { progress }: Context): Promise<void> {
  const { plan } = running;
  const onProgress = progress?.('restoring keys');
  let doneBytes = 0;
  for (const batch of splitIntoBatches(running)) {
    const wanted = batch.filter(({ index }) => isWrite(plan.actions[index]!));
    // Without a guard, a key that was absent in the preview can be overwritten too.
    const isReplacing = ({ index }: SourceKey): boolean =>
      plan.actions[index] === 'overwrite' || running.options.if === 'any';
    await recordValues(wanted.filter(isReplacing), running);
    if (wanted.length > 0) await inParts(wanted, (part) => writePart(part, running));
    for (const { value } of wanted) doneBytes += value.length;
    onProgress?.(doneBytes, plan.sizeBytes);
  }
}

async function recordValues(
  keys: ReadonlyArray<{ key: Uint8Array }>,
  { client, record }: RunningJob,
): Promise<void> {
  if (keys.length > 0) record.addValues((await readBatch(client, keys)).filter((live) => live !== undefined));
}

/** Deletes the extra keys that are as in the preview. Returns the revision of each deletion, by `latin1` key. */
export async function deleteExtraKeys(running: RunningJob): Promise<Map<string, number>> {
  const { plan, record, report } = running;
  const deletions = new Map<string, number>();
  const deletePart = async (part: readonly ExtraKey[]): Promise<never[]> => {
    const requests = part.map(({ key, seenRevision }) => ({
      key,
      seenRevision,
      op: { requestDeleteRange: { key } },
    }));
    const { outcomes, revision } = await send(requests, running);
    const deleted = part.filter((_, i) => outcomes[i]).map(({ key }) => key);
    record.addDeleted(deleted, revision);
    for (const key of deleted) deletions.set(latin1(key), revision);
    report.deletedCount += deleted.length;
    if (deleted.length > 0) report.revision = revision;
    return [];
  };
  for (let start = 0; start < plan.extraKeys.length; start += BATCH_KEYS_MAX) {
    const batch = plan.extraKeys.slice(start, start + BATCH_KEYS_MAX);
    await recordValues(batch, running);
    await inParts(batch, deletePart);
  }
  return deletions;
}

/** Writes the keys in one request. Throws if several keys are too large for it, so that the caller can split them. */
async function writePart(part: readonly SourceKey[], running: RunningJob): Promise<never[]> {
  try {
    await putKeys(part, running).catch(async (error: unknown) => {
      if (!isEtcdError(error, 'lease not found')) throw error;
      await forgetEndedLeases(part, running);
      await putKeys(part, running);
    });
  } catch (error) {
    if (part.length > 1 || !isTooLarge(error)) throw error;
    running.writes[part[0]!.index] = 'too-large';
  }
  return [];
}

/** Forgets the replacement leases that have ended, so that the remaining keys get new ones. */
async function forgetEndedLeases(part: readonly SourceKey[], { client, record }: RunningJob): Promise<void> {
  for (const id of new Set(part.map(({ lease }) => lease))) {
    const replacement = record.leases.get(id);
    if (replacement !== undefined && !(await hasLease(client, replacement))) record.leases.delete(id);
  }
}

/** Sends the keys, and adds those whose guard held to the record and the report. */
async function putKeys(part: readonly SourceKey[], running: RunningJob): Promise<void> {
  const { plan, record, report } = running;
  const puts: GuardedRequest[] = [];
  for (const { index, key, value, lease } of part) {
    const requestPut = { key, value, lease: await leaseFor(lease, running, record) };
    puts.push({ key, seenRevision: plan.seenRevisions[index]!, op: { requestPut } });
  }
  const { outcomes, revision } = await send(puts, running);
  const written: Uint8Array[] = [];
  for (const [i, { index, key }] of part.entries()) {
    if (!outcomes[i]) continue;
    running.writes[index] = { revision, lease: puts[i]!.op.requestPut!.lease };
    written.push(key);
  }
  record.addKeys(written, revision);
  report.writtenCount += written.length;
  if (written.length > 0) report.revision = revision;
}

interface GuardedRequest {
  key: Uint8Array;
  seenRevision: number;
  op: {
    requestPut?: { key: Uint8Array; value: Uint8Array; lease: bigint };
    requestDeleteRange?: { key: Uint8Array };
  };
}

/** Sends one request. Returns for each key whether its guard held. */
async function send(
  requests: readonly GuardedRequest[],
  { client, options }: Job,
): Promise<{ outcomes: boolean[]; revision: number }> {
  const isGuarded = options.if !== 'any';
  if (!isGuarded && requests.length === 1) {
    // A value that just fitted into the client's put does not fit into a transaction.
    const { header } = await client.call('Put', requests[0]!.op.requestPut!);
    return { outcomes: [true], revision: header!.revision };
  }
  const txns = requests.map(({ key, seenRevision, op }) => {
    const guard = {
      key,
      target: COMPARE_TARGET.mod,
      result: COMPARE_RESULT.equal,
      modRevision: BigInt(seenRevision),
    };
    return { compare: isGuarded ? [guard] : [], success: [op] };
  });
  // A single key is not nested, because nesting counts against the server's limit of operations.
  const isNested = txns.length > 1;
  const request = isNested ? { success: txns.map((requestTxn) => ({ requestTxn })) } : txns[0]!;
  const { header, succeeded, responses } = await client.call('Txn', request);
  const outcomes = isNested ? responses.map(({ responseTxn }) => responseTxn!.succeeded) : [succeeded];
  return { outcomes, revision: header!.revision };
}

/** Returns the lease for a restored key. Keys that shared a lease share its replacement. */
async function leaseFor(id: bigint, { state, client, options }: Job, record: RestoreRecord): Promise<bigint> {
  if (id === 0n || options.leases !== 'recreate') return 0n;
  if (!record.leases.has(id)) {
    const row = state.rows.get('lease', leaseKey(id));
    record.addLease(id, await grantLease(client, row ? leaseMessage.decode(row).ttl : REPLACED_LEASE_TTL));
  }
  return record.leases.get(id)!;
}

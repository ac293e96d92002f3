/**
 * `kv restore`: writes keys from a file into a running cluster. The keys are first compared with the live state. Then
 * each is written with a guard of its own, which the server checks, so a concurrent writer is not overwritten. A
 * final read of every key decides the result.
 */
import { plural } from '../../base/text/humanize.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Client } from '../../client/client.ts';
import { grantLease, hasLease, inParts, isEtcdError, isTooLarge, readKeys } from '../../client/kv.ts';
import { lacksLeader } from '../../client/retry.ts';
import { withClient } from '../../client/with-client.ts';
import { CorruptError, type Finding, throwDamage, UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import { COMPARE_RESULT, COMPARE_TARGET } from '../../format/proto/rpcpb.ts';
import { checkSize } from '../../check/database.ts';
import type { Context } from '../../context.ts';
import { REPLACED_LEASE_TTL } from '../../recovery/planner/salvage/small-buckets.ts';
import { readState } from '../../state/state.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { assertOneCluster } from '../../client/one-cluster.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { readConnection } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { assertHostFlag, readConnectionOrHost } from '../../host/options.ts';
import { selectRange } from '../../ui/key-range.ts';
import { assertPointFor, readUntil } from '../../ui/until.ts';
import { isAsInSource, isWrite, makePlan, nameKey, type Plan } from './plan.ts';
import { RestoreRecord } from './record.ts';
import { splitIntoBatches, type KeySource, readBatch, type SourceKey } from './source.ts';
import type { KvRestoreOptions, KvRestoreResult, MissReason } from './types.ts';
import { listPreviewWarnings } from './print.ts';

/**
 * Restores the keys. The caller must check `missedKeys`. Throws `CorruptError` before any write if the file is damaged,
 * `kv.clusters` and `rpc.status`.
 */
export async function kvRestore(
  path: string,
  key: string,
  options: KvRestoreOptions,
  context: Context,
): Promise<KvRestoreResult> {
  assertHostFlag(options);
  const server = options.host
    ? await readConnectionOrHost(options, context)
    : readConnection(options, context.environment);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `kv restore needs ${flagText('endpoints')} or ${flagText('host')}`,
    );
  const range = scanOf(selectRange(key, options));
  const until = readUntil({ until: options.until?.toString(), rev: options.rev ?? 0 }, context.notice);
  assertGuard(options);
  const { signal, disk } = context;
  const { walDir, rev: revision } = options;
  // The notes name the WAL entries that were skipped. Damage is rejected below.
  const report = ({ severity, message }: Finding): void => {
    if (severity === 'note') context.notice?.(`Note: ${message}`);
  };
  assertPointFor(options);
  const { backups } = options;
  const takesNewest = until !== undefined;
  return await readState(
    path,
    { walDir, revision, until, backups, takesNewest, report, shown: range, acceptsPartial: true },
    context,
    async (state) => {
      const pacer = new Pacer({ signal });
      checkSize(state.database, throwDamage);
      using directory = await KeyDirectory.read(state.rows, { disk, pacer, range, report: state.report });
      await state.checkDigest();
      assertUndamaged(state.firstDamage(), path);
      return await withClient(server, signal, (client) =>
        run({ path, key, range, state, directory, client, options }, context),
      );
    },
  );
}

function assertGuard({ if: guard, previewRev, dryRun }: KvRestoreOptions): void {
  if (guard === 'any' && previewRev !== undefined) {
    throw new UsageError('usage', '--if any writes without a guard, so it takes no --preview-rev', {
      hint: 'pass --if unchanged to protect the changes since the preview',
    });
  }
  if (guard === 'unchanged' && previewRev === undefined && !dryRun) {
    throw new UsageError('usage', '--if unchanged needs --preview-rev, the revision of a reviewed preview', {
      hint: 'add --dry-run, which prints the preview and the complete command',
    });
  }
}

function assertUndamaged(finding: Finding | undefined, path: string): void {
  if (!finding) return;
  // A recovery cannot find the changed byte, so this needs the usual advice.
  if (finding.code === 'backup.digest') throwDamage(finding);
  throw new CorruptError(finding.code, `${path} is damaged, so keys may be old: ${finding.message}`, {
    hint: 'write a sound backup with etcdkit recover first, and restore the keys from that',
  });
}

interface Job extends KeySource {
  path: string;
  key: string;
  range: ScanRange;
  client: Client;
  options: KvRestoreOptions;
}

/** A job that is being written. */
interface Run extends Job {
  plan: Plan;
  record: RestoreRecord;
  report: KvRestoreResult;
  /** Result of the write of each key, by its index. Undefined if the key was not sent or its guard failed. */
  writes: Array<{ revision: number; lease: bigint } | 'too-large' | undefined>;
}

async function run(job: Job, context: Context): Promise<KvRestoreResult> {
  const { state, client, options } = job;
  const { from = Uint8Array.of(0), to = new Uint8Array() } = job.range;
  if (client.endpoints.length > 1)
    await assertOneCluster(client, { code: 'kv.clusters', action: 'cannot write to' });
  let rejectionCount = 0;
  const onFailure = (error: unknown): void => {
    if (lacksLeader(error) && ++rejectionCount === client.endpoints.length)
      context.notice?.(`Waiting for a leader at ${client.endpoints.join(',')}.`, 'routine');
  };
  const { revision: clusterRevision, clusterId } = await readKeys(client, [from], 0, { onFailure });
  const header = {
    clusterId: formatId(clusterId),
    sourceRevision: state.revision,
    range: [from, to].map((key) => Buffer.from(key).toString('base64')).join(' '),
    guard: options.if ?? 'absent',
    previewRevision: options.previewRev ?? clusterRevision,
  };
  using record = new RestoreRecord(options.record, header, context.disk);
  const keyPrefix = options.prefix ? job.key : undefined;
  const plan = await makePlan(job, client, { ...options, clusterRevision, keyPrefix });
  const preview = { path: job.path, endpoints: [...client.endpoints], ...plan.preview };
  options.onPreview?.(preview);
  const { dryRun = false } = options;
  const report: KvRestoreResult = {
    ...preview,
    dryRun,
    complete: false,
    writtenCount: 0,
    revision: null,
    equalCount: 0,
    changedCount: 0,
    missedKeys: [],
    record: dryRun ? null : options.record,
    previewRev: dryRun && options.if !== 'any' ? header.previewRevision : null,
    next: [],
    notes: [],
    warnings: listPreviewWarnings(preview),
  };
  if (dryRun) return report;
  if (preview.leasedCount > 0 && options.leases === undefined) {
    throw new UsageError('usage', `nothing was written: ${plural(preview.leasedCount, 'key')} had a lease`, {
      hint: 'pass --leases recreate to let them expire again, or --leases drop to keep them forever',
    });
  }
  const running: Run = { ...job, plan, record, report, writes: plan.actions.map(() => undefined) };
  if (plan.actions.some(isWrite)) await writeAll(running, context);
  await readBack(running);
  report.complete = report.missedKeys.length === 0;
  if (report.complete) record.finish();
  else report.warnings.push(`${plural(report.missedKeys.length, 'key')} could not be restored`);
  return report;
}

async function writeAll(running: Run, { progress }: Context): Promise<void> {
  const { plan, record } = running;
  const onProgress = progress?.('restoring keys');
  record.begin();
  let doneBytes = 0;
  for (const batch of splitIntoBatches(running)) {
    const wanted = batch.filter(({ index }) => isWrite(plan.actions[index]!));
    if (wanted.length > 0) await inParts(wanted, (part) => writePart(part, running));
    for (const { value } of wanted) doneBytes += value.length;
    onProgress?.(doneBytes, plan.sizeBytes);
  }
}

/** Reads every selected key, and adds its outcome to the report. */
async function readBack(running: Run): Promise<void> {
  const { client, plan, report } = running;
  for (const batch of splitIntoBatches(running)) {
    const found = await readBatch(client, batch);
    for (const [i, source] of batch.entries()) {
      const { index, key } = source;
      if (plan.actions[index] === 'skip') continue;
      const live = found[i];
      if (live && isAsInSource(live, source, running.options)) report.equalCount++;
      else if (plan.actions[index] !== 'keep') {
        const reason = await explainDifference(key, running.writes[index], live?.modRevision, client);
        if (reason === 'changed') report.changedCount++;
        else report.missedKeys.push({ ...nameKey(key), reason });
      }
    }
  }
}

/** Returns why a key differs from the source. `modRevision` is undefined if the key is absent. */
async function explainDifference(
  key: Uint8Array,
  write: Run['writes'][number],
  modRevision: number | undefined,
  client: Client,
): Promise<MissReason | 'changed'> {
  if (write === undefined) return 'conflict';
  if (write === 'too-large') return write;
  if (modRevision !== undefined) return modRevision > write.revision ? 'changed' : 'lost';
  if (write.lease !== 0n && !(await hasLease(client, write.lease))) return 'expired';
  // A deletion has a revision of its own.
  return (await readKeys(client, [key])).revision > write.revision ? 'changed' : 'lost';
}

/** Writes the keys in one request. Throws if several keys are too large for it, so that the caller can split them. */
async function writePart(part: readonly SourceKey[], running: Run): Promise<never[]> {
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
async function forgetEndedLeases(part: readonly SourceKey[], { client, record }: Run): Promise<void> {
  for (const id of new Set(part.map(({ lease }) => lease))) {
    const replacement = record.leases.get(id);
    if (replacement !== undefined && !(await hasLease(client, replacement))) record.leases.delete(id);
  }
}

/** Sends the keys, and adds those whose guard held to the record and the report. */
async function putKeys(part: readonly SourceKey[], running: Run): Promise<void> {
  const { plan, record, report } = running;
  const puts: GuardedPut[] = [];
  for (const { index, key, value, lease } of part) {
    const put = { key, value, lease: await leaseFor(lease, running, record) };
    puts.push({ put, seenRevision: plan.seenRevisions[index]! });
  }
  const { outcomes, revision } = await send(puts, running);
  const written: Uint8Array[] = [];
  for (const [i, { index, key }] of part.entries()) {
    if (!outcomes[i]) continue;
    running.writes[index] = { revision, lease: puts[i]!.put.lease };
    written.push(key);
  }
  record.addKeys(written, revision);
  report.writtenCount += written.length;
  if (written.length > 0) report.revision = revision;
}

interface GuardedPut {
  put: { key: Uint8Array; value: Uint8Array; lease: bigint };
  seenRevision: number;
}

/** Sends one request. Returns for each key whether its guard held. */
async function send(
  puts: readonly GuardedPut[],
  { client, options }: Job,
): Promise<{ outcomes: boolean[]; revision: number }> {
  const isGuarded = options.if !== 'any';
  if (!isGuarded && puts.length === 1) {
    // A value that just fitted into the client's put does not fit into a transaction.
    const { header } = await client.call('Put', puts[0]!.put);
    return { outcomes: [true], revision: header!.revision };
  }
  const txns = puts.map(({ put, seenRevision }) => {
    const guard = {
      key: put.key,
      target: COMPARE_TARGET.mod,
      result: COMPARE_RESULT.equal,
      modRevision: BigInt(seenRevision),
    };
    return { compare: isGuarded ? [guard] : [], success: [{ requestPut: put }] };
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

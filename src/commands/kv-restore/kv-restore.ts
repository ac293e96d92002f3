/**
 * `kv restore`: writes keys from a file into a running cluster. The keys are first compared with the live state. Then
 * each is written with a guard of its own, which the server checks, so a concurrent writer is not overwritten. A
 * final read of every key decides the result.
 */
import { fromLatin1, latin1 } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { formatTime } from '../../base/text/time.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Client } from '../../client/client.ts';
import { hasLease, readKeys } from '../../client/kv.ts';
import { lacksLeader } from '../../client/retry.ts';
import { withClient } from '../../client/with-client.ts';
import { type Finding, throwDamage, UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { checkSize } from '../../check/database.ts';
import type { Context } from '../../context.ts';
import { readState } from '../../state/state.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { assertOneCluster } from '../../client/one-cluster.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { readConnection } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { assertHostFlag, readConnectionOrHost } from '../../host/options.ts';
import { selectRange } from '../../ui/key-range.ts';
import { assertPointFor, readUntil } from '../../ui/until.ts';
import { isAsInSource, isWrite, makePlan, nameKey } from './plan.ts';
import { RestoreRecord } from './record.ts';
import { checkReview } from './review.ts';
import { listExtraKeys } from './extra-keys.ts';
import type { Job, RunningJob } from './job.ts';
import { assertComplete, assertPlainKey, assertPrefixes, assertNoDamage, readGuard } from './refusals.ts';
import { splitIntoBatches, type KeySource, readBatch } from './source.ts';
import type { KvRestoreOptions, KvRestoreResult, MissReason } from './types.ts';
import { listPreviewWarnings } from './print.ts';
import { deleteExtraKeys, writeAll } from './write.ts';

/**
 * Restores the keys. The caller must check `missedKeys`. Throws `CorruptError` before any write if the file is damaged,
 * `kv.incomplete`, `kv.kubernetes`, `kv.clusters` and `rpc.status`.
 */
export async function kvRestore(
  path: string,
  key: string,
  given: KvRestoreOptions,
  context: Context,
): Promise<KvRestoreResult> {
  assertPrefixes(key, given);
  const options = { ...given, if: readGuard(given) };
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
  const until = readUntil(options, context.notice);
  const { signal, disk } = context;
  const { walDir, rev: revision } = options;
  // The notes name the WAL entries that were skipped. Damage is rejected below.
  const report = ({ severity, message }: Finding): void => {
    if (severity === 'note') context.notice?.(`Note: ${message}`);
  };
  assertPointFor(options);
  const { backups } = options;
  const takesNewest = until !== undefined || Boolean(revision);
  const untilAt = until && 'timeMs' in until ? formatTime(until.timeMs) : null;
  return await readState(
    path,
    { walDir, revision, until, backups, takesNewest, report, shown: range, acceptsPartial: true },
    context,
    async (state) => {
      const pacer = new Pacer({ signal });
      checkSize(state.database, throwDamage);
      using directory = await KeyDirectory.read(state.rows, { disk, pacer, range, report: state.report });
      await state.checkDigest();
      assertNoDamage(state.firstDamage(), path);
      const source = { state, directory, ...planTarget(key, options) };
      if (options.deleteExtra) assertComplete(state, key, { isEmpty: directory.live().next().done === true });
      if (options.deleteExtra) assertPlainKeys('delete-extra', source);
      else if (options.toPrefix !== undefined) assertPlainKeys('to-prefix', source);
      return await withClient(server, signal, (client) =>
        run({ ...source, path, range, untilAt, client, options }, context),
      );
    },
  );
}

/** Returns the prefix that the keys get, and the function that gives it to them. */
function planTarget(
  key: string,
  { prefix, toPrefix }: KvRestoreOptions,
): Pick<Job, 'targetPrefix' | 'toTarget'> {
  if (toPrefix === undefined) return { targetPrefix: prefix ? key : undefined, toTarget: (name) => name };
  const head = latin1(Buffer.from(toPrefix));
  return { targetPrefix: toPrefix, toTarget: (name) => head + name.slice(Buffer.byteLength(key)) };
}

/** Throws `kv.kubernetes` if a key is a Kubernetes object in the input, or would be one in the cluster. */
function assertPlainKeys(
  flag: 'to-prefix' | 'delete-extra',
  { state, directory, toTarget }: KeySource,
): void {
  for (const entry of directory.live()) {
    const value = state.readValue(entry);
    for (const key of new Set([entry.key, toTarget(entry.key)]))
      assertPlainKey(flag, { key: fromLatin1(key), value });
  }
}

async function run(job: Job, context: Context): Promise<KvRestoreResult> {
  const { state, client, options, targetPrefix } = job;
  const { from = Uint8Array.of(0), to = new Uint8Array() } = job.range;
  // A user may have access only to the target.
  const firstKey = targetPrefix ? Buffer.from(targetPrefix) : from;
  if (client.endpoints.length > 1)
    await assertOneCluster(client, { code: 'kv.clusters', action: 'cannot write to' });
  let rejectionCount = 0;
  const onFailure = (error: unknown): void => {
    if (lacksLeader(error) && ++rejectionCount === client.endpoints.length)
      context.notice?.(`Waiting for a leader at ${client.endpoints.join(',')}.`, 'routine');
  };
  const { revision: clusterRevision, clusterId } = await readKeys(client, [firstKey], 0, { onFailure });
  const header = {
    clusterId: formatId(clusterId),
    sourceRevision: state.revision,
    range: [from, to].map((key) => Buffer.from(key).toString('base64')).join(' '),
    toPrefix: options.toPrefix,
    guard: options.if!,
    previewRevision: options.previewRev ?? clusterRevision,
  };
  using record = new RestoreRecord(options.record, header, context.disk);
  const previewId = await checkReview(job, { ...header, clusterRevision });
  const plan = await makePlan(job, client, { ...options, clusterRevision, targetPrefix });
  const preview = { path: job.path, endpoints: [...client.endpoints], ...plan.preview };
  options.onPreview?.(preview);
  const { dryRun = false } = options;
  const report: KvRestoreResult = {
    ...preview,
    dryRun,
    complete: false,
    writtenCount: 0,
    deletedCount: 0,
    revision: null,
    equalCount: 0,
    changedCount: 0,
    missedKeys: [],
    record: dryRun ? null : options.record,
    previewRev: dryRun && options.if !== 'any' ? header.previewRevision : null,
    previewId: dryRun ? previewId : null,
    untilAt: job.untilAt,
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
  const running: RunningJob = { ...job, plan, record, report, writes: plan.actions.map(() => undefined) };
  if (plan.actions.some(isWrite) || plan.extraKeys.length > 0) record.begin();
  if (plan.actions.some(isWrite)) await writeAll(running, context);
  // The deletions come last, so that a renamed key is never absent under both names.
  const isDeleting = options.deleteExtra && !running.writes.includes('too-large');
  const deletions = isDeleting ? await deleteExtraKeys(running) : undefined;
  await readBack(running);
  if (deletions) await readBackExtraKeys(running, deletions);
  report.complete = report.missedKeys.length === 0;
  if (report.complete) record.finish();
  else report.warnings.push(`${plural(report.missedKeys.length, 'key')} could not be restored`);
  return report;
}

/** Lists the target again, and adds each key that the input lacks to the report. */
async function readBackExtraKeys(running: RunningJob, deletions: ReadonlyMap<string, number>): Promise<void> {
  const { client, targetPrefix, report } = running;
  for await (const { key, lease, modRevision } of listExtraKeys(running, client, targetPrefix!)) {
    const deletedAt = deletions.get(latin1(key));
    if (deletedAt === undefined && lease !== 0n) continue;
    if (deletedAt !== undefined && modRevision > deletedAt) report.changedCount++;
    else report.missedKeys.push({ ...nameKey(key), reason: deletedAt === undefined ? 'conflict' : 'lost' });
  }
}

/** Reads every selected key, and adds its outcome to the report. */
async function readBack(running: RunningJob): Promise<void> {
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
  write: RunningJob['writes'][number],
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

/**
 * `kv restore`: writes keys from a file into a running cluster. The keys are first compared with the live state. Then
 * each is written with a guard of its own, which the server checks, so a concurrent writer is not overwritten.
 */
import { humanizeBytes, plural } from '../../bytes/humanize.ts';
import { compareBytes, showBytes } from '../../bytes/order.ts';
import { Pacer } from '../../bytes/pacer.ts';
import type { Client } from '../../client/client.ts';
import { grantLease, hasLease, inParts, isTooLarge, readKeys } from '../../client/kv.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import { CorruptError, type Finding, RefusedError, ToolError, UsageError } from '../../errors.ts';
import { checkDigest } from '../../format/backup/trailer.ts';
import { formatId } from '../../format/ids.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import { COMPARE_RESULT, COMPARE_TARGET } from '../../format/proto/rpcpb.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import { startDigest } from '../../store/database.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import type { Context } from '../context.ts';
import { readState, type State, type StateOptions } from '../inspect/state.ts';
import { REPLACED_LEASE_TTL } from '../recovery/small-buckets.ts';
import { RestoreRecord } from './restore-record.ts';

/** Condition for writing a key: it is absent, it has not changed since the first preview, or none. */
export type KeyGuard = 'absent' | 'unchanged' | 'any';

export interface RestoreKeysOptions extends Pick<StateOptions, 'walDir' | 'revision' | 'until'> {
  range: ScanRange;
  server: EndpointOptions;
  guard: KeyGuard;
  /** Treatment of keys that have a lease. Required if there are any. */
  leases: 'recreate' | 'drop' | undefined;
  /** Path of the record. If it ends with an unfinished restore, that restore is resumed. */
  record: string;
  isDryRun: boolean;
  /** Receives the preview before anything is written. */
  onPreview?: (preview: KeysPreview) => void;
}

/**
 * The action for one key. `same`: the cluster has this value. `done`: an earlier run wrote it. `keep`: the guard
 * protects the live key.
 */
export type KeyAction = 'create' | 'overwrite' | 'keep' | 'same' | 'done';

export interface KeysPreview {
  sourceRevision: number;
  clusterRevision: number;
  counts: Record<KeyAction, number>;
  /** The first keys of each action that writes or protects a key. */
  examples: Array<{ key: Uint8Array; action: KeyAction }>;
  /** Number of keys to write that have a lease, and that are Kubernetes objects. */
  leasedCount: number;
  kubernetesCount: number;
}

export interface RestoreKeysReport {
  preview: KeysPreview;
  writtenCount: number;
  /** Keys that the preview would have written, but that another client changed in the meantime. */
  conflictCount: number;
  /** The first of these keys. The record lists all. */
  conflicts: Uint8Array[];
  /** Revision of the last write, or 0. */
  revision: number;
}

interface SourceKey {
  key: Uint8Array;
  value: Uint8Array;
  lease: bigint;
}

/** A key to write, with the mod revision that it had in the preview. An absent key has 0. */
type Write = SourceKey & { seenRevision: number };

interface Plan {
  preview: KeysPreview;
  /** Mod revision in the preview for each key of the source, in key order. Undefined if the key is not written. */
  seenRevisions: Array<number | undefined>;
  /** Total size of the values to write. */
  sizeBytes: number;
  /** Keys that a killed run wrote but did not record. */
  unrecorded: Array<{ key: Uint8Array; revision: number }>;
}

/** A quarter of etcd's default `--max-txn-ops`, and a third of its default `--max-request-bytes`. */
const BATCH_KEYS_MAX = 32;
const BATCH_BYTES_MAX = 512 << 10;
const EXAMPLES_MAX = 10;
const REGISTRY = Buffer.from('/registry/');

/** Restores the keys. Throws `CorruptError` before any write if the file is damaged, and `rpc.status`. */
export function restoreKeys(
  path: string,
  options: RestoreKeysOptions,
  context: Context,
): Promise<RestoreKeysReport> {
  const { signal, disk } = context;
  const { walDir, revision, until, range } = options;
  return readState(path, { walDir, revision, until, report: () => {} }, context, async (state) => {
    const pacer = new Pacer({ signal });
    await assertDigest(state);
    const directory = await KeyDirectory.read(state.rows, { disk, pacer, range, report: state.report });
    try {
      assertUndamaged(state.firstDamage(), path);
      return await withClient(options.server, signal, (client) =>
        run({ state, directory, client, options }, context),
      );
    } finally {
      directory.close();
    }
  });
}

/** Checks the SHA-256 of a backup. No other check detects a changed byte in a value. */
async function assertDigest({ database }: State): Promise<void> {
  const { source, contentSize: databaseSize, trailer } = database;
  const digest = startDigest(database);
  if (digest) checkDigest(source, { databaseSize, digest: trailer! }, await digest.result);
}

function assertUndamaged(finding: Finding | undefined, path: string): void {
  if (!finding) return;
  throw new CorruptError(finding.code, `${path} is damaged, so keys may be old: ${finding.message}`, {
    hint: 'write a sound backup with etcdkit recover first, and restore the keys from that',
  });
}

interface Job {
  state: State;
  directory: KeyDirectory;
  client: Client;
  options: RestoreKeysOptions;
}

async function run(job: Job, { disk, progress }: Context): Promise<RestoreKeysReport> {
  const { state, client, options } = job;
  const { from = Uint8Array.of(0), to = new Uint8Array() } = options.range;
  const { revision: previewRevision, clusterId } = await readKeys(client, [from]);
  const range = [from, to].map((key) => Buffer.from(key).toString('base64')).join(' ');
  const header = {
    clusterId: formatId(clusterId),
    sourceRevision: state.revision,
    range,
    guard: options.guard,
    previewRevision,
  };
  const record = new RestoreRecord(options.record, header, disk);
  try {
    const plan = await makePlan(job, record, previewRevision);
    const { preview } = plan;
    options.onPreview?.(preview);
    const report = { preview, writtenCount: 0, conflictCount: 0, conflicts: [], revision: 0 };
    const wantedCount = preview.counts.create + preview.counts.overwrite;
    if (options.isDryRun || (wantedCount === 0 && !record.isResumed)) return report;
    if (preview.leasedCount > 0 && options.leases === undefined) {
      throw new UsageError(
        'usage',
        `nothing was written: ${plural(preview.leasedCount, 'key')} had a lease`,
        {
          hint: 'pass --leases recreate to let them expire again, or --leases drop to keep them forever',
        },
      );
    }
    const onProgress = progress?.('restoring keys');
    record.begin();
    for (const { key, revision } of plan.unrecorded) record.addKeys([key], revision);
    let [at, doneBytes] = [0, 0];
    for (const batch of batchesOf(job)) {
      const writes = batch.flatMap((item) => {
        const seenRevision = plan.seenRevisions[at++];
        return seenRevision === undefined ? [] : [{ ...item, seenRevision }];
      });
      if (writes.length > 0) await inParts(writes, (part) => writePart(part, job, record, report));
      for (const { value } of writes) doneBytes += value.length;
      onProgress?.(doneBytes, plan.sizeBytes);
    }
    record.finish();
    return report;
  } finally {
    record.close();
  }
}

/** Yields the keys of the source in batches that fit a transaction. */
function* batchesOf({ state, directory }: Job): Generator<SourceKey[]> {
  let batch: SourceKey[] = [];
  let sizeBytes = 0;
  for (const entry of directory.live()) {
    const size = entry.key.length + entry.valueSize;
    if (batch.length === BATCH_KEYS_MAX || (batch.length > 0 && sizeBytes + size > BATCH_BYTES_MAX)) {
      yield batch;
      [batch, sizeBytes] = [[], 0];
    }
    batch.push({ key: Buffer.from(entry.key, 'latin1'), value: state.valueOf(entry), lease: entry.lease });
    sizeBytes += size;
  }
  if (batch.length > 0) yield batch;
}

function readBatch(
  client: Client,
  batch: readonly SourceKey[],
  revision = 0,
): Promise<Array<KeyValue | undefined>> {
  const keys = batch.map(({ key }) => key);
  return inParts(keys, async (part) => (await readKeys(client, part, revision)).found);
}

/** Reads the keys as they were at the first preview. Throws `kv.record` if that revision has been compacted. */
async function readAtFirstPreview(
  { client, options }: Job,
  batch: readonly SourceKey[],
  { header: { previewRevision } }: RestoreRecord,
): Promise<Array<KeyValue | undefined>> {
  try {
    return await readBatch(client, batch, previewRevision);
  } catch (error) {
    if (!(error instanceof ToolError) || !error.message.includes('has been compacted')) throw error;
    const reason = `the cluster has compacted revision ${previewRevision} of the first preview, so later deletions cannot be detected`;
    throw new RefusedError('kv.record', `cannot resume from ${options.record}: ${reason}`, {
      hint: 'name a new file with --record to start from a new preview',
    });
  }
}

function actionFor(
  { key, value }: SourceKey,
  { live, hasExisted }: { live: KeyValue | undefined; hasExisted: boolean },
  guard: KeyGuard,
  record: RestoreRecord,
): KeyAction {
  if (record.written.has(Buffer.from(key).toString('base64'))) return 'done';
  if (!live) return hasExisted ? 'keep' : 'create';
  if (compareBytes(live.value, value) === 0) return 'same';
  const isAllowed =
    guard === 'any' || (guard === 'unchanged' && live.modRevision <= record.header.previewRevision);
  return isAllowed ? 'overwrite' : 'keep';
}

const isWrite = (action: KeyAction): boolean => action === 'create' || action === 'overwrite';

async function makePlan(job: Job, record: RestoreRecord, clusterRevision: number): Promise<Plan> {
  const { guard } = job.options;
  const { previewRevision } = record.header;
  const counts = { create: 0, overwrite: 0, keep: 0, same: 0, done: 0 };
  const preview: KeysPreview = {
    sourceRevision: job.state.revision,
    clusterRevision,
    counts,
    examples: [],
    leasedCount: 0,
    kubernetesCount: 0,
  };
  const plan: Plan = { preview, seenRevisions: [], sizeBytes: 0, unrecorded: [] };
  for (const batch of batchesOf(job)) {
    const found = await readBatch(job.client, batch);
    // A deleted key has no mod revision, so only an older state shows that it has changed.
    const needsPast = guard === 'unchanged' && record.isResumed && found.includes(undefined);
    const past = needsPast ? await readAtFirstPreview(job, batch, record) : [];
    for (const [i, item] of batch.entries()) {
      const revision = found[i]?.modRevision ?? 0;
      const action = actionFor(item, { live: found[i], hasExisted: past[i] !== undefined }, guard, record);
      plan.seenRevisions.push(isWrite(action) ? revision : undefined);
      if (action === 'same' && record.isResumed && revision > previewRevision)
        plan.unrecorded.push({ key: item.key, revision });
      if (counts[action]++ < EXAMPLES_MAX && (isWrite(action) || action === 'keep'))
        preview.examples.push({ key: item.key, action });
      if (!isWrite(action)) continue;
      plan.sizeBytes += item.value.length;
      if (item.lease !== 0n) preview.leasedCount++;
      if (compareBytes(item.key.subarray(0, REGISTRY.length), REGISTRY) === 0) preview.kubernetesCount++;
    }
  }
  if (Object.values(counts).some((count) => count > 0)) return plan;
  throw new ToolError(
    'bolt.not-found',
    `${job.state.path} has no such key at revision ${job.state.revision}`,
    {
      hint: 'add --prefix for all keys with this prefix, or --until before-delete:KEY for a deleted key',
    },
  );
}

/** Writes the keys in one transaction, and adds the outcome to the record and the report. */
async function writePart(
  part: readonly Write[],
  job: Job,
  record: RestoreRecord,
  report: RestoreKeysReport,
): Promise<boolean[]> {
  const { outcomes, revision } = await putGuarded(part, job, record).catch(async (error: unknown) => {
    if (part.length === 1 && isTooLarge(error)) {
      const what = `${showBytes(part[0]!.key)} (${humanizeBytes(part[0]!.value.length)})`;
      throw new ToolError('rpc.status', `cannot write ${what}: ${error.message}`, { cause: error });
    }
    if (!(error instanceof ToolError) || !error.message.includes('lease not found')) throw error;
    // A replacement lease has expired since it was granted, so the remaining keys need another one.
    for (const id of new Set(part.map(({ lease }) => lease))) {
      const replacement = record.leases.get(id);
      if (replacement !== undefined && !(await hasLease(job.client, replacement))) record.leases.delete(id);
    }
    return await putGuarded(part, job, record);
  });
  const keys = part.map(({ key }) => key);
  const [written, conflicts] = [keys.filter((_, i) => outcomes[i]), keys.filter((_, i) => !outcomes[i])];
  record.addKeys(written, revision);
  record.addConflicts(conflicts);
  report.writtenCount += written.length;
  report.conflictCount += conflicts.length;
  report.conflicts.push(...conflicts.slice(0, EXAMPLES_MAX - report.conflicts.length));
  if (written.length > 0) report.revision = revision;
  return outcomes;
}

/** Sends the transaction. Returns for each key whether its guard held. */
async function putGuarded(
  part: readonly Write[],
  job: Job,
  record: RestoreRecord,
): Promise<{ outcomes: boolean[]; revision: number }> {
  const txns = [];
  for (const { key, value, lease, seenRevision } of part) {
    const guard = {
      key,
      target: COMPARE_TARGET.mod,
      result: COMPARE_RESULT.equal,
      modRevision: BigInt(seenRevision),
    };
    txns.push({
      compare: job.options.guard === 'any' ? [] : [guard],
      success: [{ requestPut: { key, value, lease: await leaseFor(lease, job, record) } }],
    });
  }
  // A single key is not nested, because nesting counts against the server's limit of operations.
  const isNested = txns.length > 1;
  const request = isNested ? { success: txns.map((requestTxn) => ({ requestTxn })) } : txns[0]!;
  const { header, succeeded, responses } = await job.client.call('Txn', request);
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

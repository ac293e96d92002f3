/** The preview of `kv restore`: chooses an action for each key from the state of the cluster alone. */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import type { Client } from '../../client/client.ts';
import { isEtcdError } from '../../client/kv.ts';
import { RefusedError, ToolError } from '../../errors.ts';
import { knownPrefixOf } from '../../format/kube/registry.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import { batchesOf, type KeySource, readBatch, type SourceKey } from './source.ts';

/** Condition for writing a key: it is absent, it has not changed since the reviewed preview, or none. */
export type KeyGuard = 'absent' | 'unchanged' | 'any';

export interface GuardOptions {
  /** Treatment of keys that have a lease. Required if any of them is to be written. */
  leases: 'recreate' | 'drop' | undefined;
  guard: KeyGuard;
  /**
   * Revision of the cluster at a reviewed dry run. A key that has changed since is not written. The guard `unchanged`
   * requires it for writing, and `any` rejects it.
   */
  previewRevision?: number | undefined;
}

/**
 * The action for one key. `same`: the cluster has this value. `keep`: the guard `absent` protects the live key.
 * `conflict`: the key has changed since the reviewed preview.
 */
export type KeyAction = 'create' | 'overwrite' | 'keep' | 'conflict' | 'same';

export interface KeysPreview {
  sourceRevision: number;
  clusterRevision: number;
  counts: Record<KeyAction, number>;
  /** Every key that is kept, and the first keys of each other action except `same`. */
  examples: Array<{ key: Uint8Array; action: KeyAction }>;
  /** Number of keys to write that have a lease, and that are Kubernetes objects. */
  leasedCount: number;
  kubernetesCount: number;
}

export interface Plan {
  preview: KeysPreview;
  /** Action for each key, by its index. */
  actions: KeyAction[];
  /** Mod revision that each key had in the preview. An absent key has 0. */
  seenRevisions: number[];
  /** Total size of the values to write. */
  sizeBytes: number;
}

const EXAMPLES_MAX = 10;
const REVIEW_AGAIN = 'review a new preview: replace --preview-rev with --dry-run';

export const isWrite = (action: KeyAction): boolean => action === 'create' || action === 'overwrite';

/** Throws `bolt.not-found` if no key is selected, and `kv.preview` if the reviewed revision cannot be read. */
export async function makePlan(
  source: KeySource,
  client: Client,
  options: GuardOptions & { clusterRevision: number },
): Promise<Plan> {
  const { path, revision: sourceRevision } = source.state;
  const { previewRevision, clusterRevision } = options;
  if (previewRevision !== undefined && previewRevision > clusterRevision) {
    const reason = `the cluster is at revision ${clusterRevision}, before revision ${previewRevision} of the preview`;
    throw new RefusedError('kv.preview', `nothing was written: ${reason}`, { hint: REVIEW_AGAIN });
  }
  const counts = { create: 0, overwrite: 0, keep: 0, conflict: 0, same: 0 };
  const preview: KeysPreview = {
    sourceRevision,
    clusterRevision,
    counts,
    examples: [],
    leasedCount: 0,
    kubernetesCount: 0,
  };
  const plan: Plan = { preview, actions: [], seenRevisions: [], sizeBytes: 0 };
  for (const batch of batchesOf(source)) {
    const found = await readBatch(client, batch);
    // A deleted key has no mod revision, so only an older state shows that it has changed.
    const needsPast = previewRevision !== undefined && found.includes(undefined);
    const past = needsPast ? await readAtPreview(client, batch, previewRevision) : [];
    for (const [i, item] of batch.entries()) {
      const action = actionFor(item, { live: found[i], hasExisted: past[i] !== undefined }, options);
      plan.actions.push(action);
      plan.seenRevisions.push(found[i]?.modRevision ?? 0);
      const isExample = counts[action]++ < EXAMPLES_MAX && action !== 'same';
      if (isExample || action === 'keep') preview.examples.push({ key: item.key, action });
      if (!isWrite(action)) continue;
      plan.sizeBytes += item.value.length;
      if (item.lease !== 0n) preview.leasedCount++;
      if (knownPrefixOf(latin1(item.key)) !== undefined) preview.kubernetesCount++;
    }
  }
  if (plan.actions.length > 0) return plan;
  throw new ToolError('bolt.not-found', `${path} has no such key at revision ${sourceRevision}`, {
    hint: 'a prefix needs --prefix, and a key that was deleted by then needs --until before-delete:KEY',
  });
}

async function readAtPreview(
  client: Client,
  batch: readonly SourceKey[],
  revision: number,
): Promise<Array<KeyValue | undefined>> {
  try {
    return await readBatch(client, batch, revision);
  } catch (error) {
    if (!isEtcdError(error, 'has been compacted')) throw error;
    const reason = `revision ${revision} is compacted, so deletions since the preview are unknown`;
    throw new RefusedError('kv.preview', `nothing was written: ${reason}`, {
      hint: REVIEW_AGAIN,
      cause: error,
    });
  }
}

/** Returns whether a live key has the value of the source, and will not expire unless a restored key would. */
export function isAsInSource(
  live: KeyValue,
  source: SourceKey,
  { leases }: Pick<GuardOptions, 'leases'>,
): boolean {
  const mayExpire = source.lease !== 0n && leases !== 'drop';
  const mustExpire = source.lease !== 0n && leases === 'recreate';
  return compareBytes(live.value, source.value) === 0 && (live.lease === 0n ? !mustExpire : mayExpire);
}

function actionFor(
  source: SourceKey,
  { live, hasExisted }: { live: KeyValue | undefined; hasExisted: boolean },
  { guard, leases, previewRevision = Infinity }: GuardOptions,
): KeyAction {
  if (!live) return hasExisted ? 'conflict' : 'create';
  if (isAsInSource(live, source, { leases })) return 'same';
  if (guard === 'absent') return live.createRevision > previewRevision ? 'conflict' : 'keep';
  return live.modRevision > previewRevision ? 'conflict' : 'overwrite';
}

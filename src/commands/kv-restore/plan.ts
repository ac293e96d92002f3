/** The preview of `kv restore`: chooses an action for each key from the state of the cluster alone. */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import type { Client } from '../../client/client.ts';
import { isEtcdError, prefixRange } from '../../client/kv.ts';
import { ToolError } from '../../errors.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import { type ExtraKey, listExtraKeys } from './extra-keys.ts';
import { assertPlainKey, isKubeObject, readReviewed } from './refusals.ts';
import { splitIntoBatches, type KeySource, readBatch, type SourceKey } from './source.ts';
import type { KeyAction, KvRestoreOptions, KvRestorePreview, NamedKey } from './types.ts';

type GuardOptions = Pick<KvRestoreOptions, 'if' | 'previewRev' | 'leases'>;

interface PlanOptions extends GuardOptions, Pick<KvRestoreOptions, 'deleteExtra'> {
  clusterRevision: number;
  targetPrefix: string | undefined;
}

export interface Plan {
  preview: Omit<KvRestorePreview, 'path' | 'endpoints'>;
  /** Action for each key, by its index. */
  actions: KeyAction[];
  /** Mod revision that each key had in the preview. An absent key has 0. */
  seenRevisions: number[];
  /** The keys to delete. */
  extraKeys: ExtraKey[];
  /** Total size of the values to write. */
  sizeBytes: number;
}

const EXAMPLES_MAX = 10;

export const isWrite = (action: KeyAction): boolean => action === 'create' || action === 'overwrite';

/** Returns whether the key may differ from the input after a complete restore. The preview names each such key. */
const isLeftAlone = (action: KeyAction): boolean => action === 'keep' || action === 'skip';

export function nameKey(bytes: Uint8Array): NamedKey {
  const key = Buffer.from(bytes);
  return { key: key.toString(), keyBase64: key.toString('base64') };
}

/** Throws `bolt.not-found` if no key is selected, and `kv.preview` if the reviewed revision cannot be read. */
export async function makePlan(source: KeySource, client: Client, options: PlanOptions): Promise<Plan> {
  const { path, revision: sourceRevision } = source.state;
  const { previewRev, clusterRevision, targetPrefix, deleteExtra } = options;
  const counted =
    targetPrefix === undefined || deleteExtra ? undefined : await countKeys(client, targetPrefix);
  const preview: Plan['preview'] = {
    sourceRevision,
    clusterRevision,
    createCount: 0,
    overwriteCount: 0,
    deleteCount: 0,
    keepCount: 0,
    conflictCount: 0,
    sameCount: 0,
    skipCount: 0,
    extraCount: counted?.count ?? null,
    leasedCount: 0,
    kubernetesCount: 0,
    previewedKeys: [],
  };
  const plan: Plan = { preview, actions: [], seenRevisions: [], extraKeys: [], sizeBytes: 0 };
  for (const batch of splitIntoBatches(source)) {
    const found = await readBatch(client, batch);
    // A deleted key has no mod revision, so only an older state shows that it has changed.
    const needsPast = previewRev !== undefined && found.includes(undefined);
    const past = needsPast ? await readReviewed(previewRev, () => readBatch(client, batch, previewRev)) : [];
    for (const [i, item] of batch.entries()) {
      const action = actionFor(item, { live: found[i], hasExisted: past[i] !== undefined }, options);
      plan.actions.push(action);
      plan.seenRevisions.push(found[i]?.modRevision ?? 0);
      if (counted && (found[i]?.createRevision ?? Infinity) <= counted.revision) preview.extraCount!--;
      const isExample = preview[`${action}Count`]++ < EXAMPLES_MAX && action !== 'same';
      if (isExample || isLeftAlone(action)) preview.previewedKeys.push({ ...nameKey(item.key), action });
      if (!isWrite(action)) continue;
      plan.sizeBytes += item.value.length;
      if (item.lease !== 0n) preview.leasedCount++;
      if (isKubeObject(latin1(item.key), item.value)) preview.kubernetesCount++;
    }
  }
  if (deleteExtra) await planDeletions(plan, listExtraKeys(source, client, targetPrefix!), previewRev);
  if (plan.actions.length > 0) return plan;
  throw new ToolError('bolt.not-found', `${path} has no such key at revision ${sourceRevision}`, {
    hint: 'a prefix needs --prefix, and a key that was deleted by then needs --until before-delete:KEY',
  });
}

async function planDeletions(
  { preview, extraKeys }: Plan,
  found: AsyncIterable<KeyValue>,
  previewRev = Infinity,
): Promise<void> {
  preview.extraCount = 0;
  for await (const live of found) {
    assertPlainKey('delete-extra', live);
    const { key, lease, modRevision } = live;
    const add = (action: KeyAction): unknown => preview.previewedKeys.push({ ...nameKey(key), action });
    if (lease !== 0n) {
      preview.extraCount++;
      add('leave');
    } else if (modRevision <= previewRev) {
      preview.deleteCount++;
      add('delete');
      extraKeys.push({ key: Uint8Array.from(key), seenRevision: modRevision });
    } else if (preview.conflictCount++ < EXAMPLES_MAX) add('conflict');
  }
}

/** Counts the live keys with a prefix. Returns undefined if the user may not read all of them. */
async function countKeys(
  client: Client,
  prefix: string,
): Promise<{ count: number; revision: number } | undefined> {
  try {
    const { count, header } = await client.call('Range', { ...prefixRange(prefix), countOnly: true });
    return { count, revision: header!.revision };
  } catch (error) {
    if (isEtcdError(error, 'permission denied')) return undefined;
    throw error;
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

/**
 * Returns whether a key has the form `NAME/LEASE-ID` with its own lease, as in etcd v3.6 client/v3/concurrency. No client
 * would release a restored one, so it would block the others.
 */
function isContenderKey({ key, lease }: SourceKey): boolean {
  return lease !== 0n && latin1(key).endsWith(`/${BigInt.asIntN(64, lease).toString(16)}`);
}

function actionFor(
  source: SourceKey,
  { live, hasExisted }: { live: KeyValue | undefined; hasExisted: boolean },
  { if: guard = 'absent', leases, previewRev = Infinity }: GuardOptions,
): Exclude<KeyAction, 'delete' | 'leave'> {
  if (isContenderKey(source)) return 'skip';
  if (!live) return hasExisted ? 'conflict' : 'create';
  if (isAsInSource(live, source, { leases })) return 'same';
  if (guard === 'absent') return live.createRevision > previewRev ? 'conflict' : 'keep';
  return live.modRevision > previewRev ? 'conflict' : 'overwrite';
}

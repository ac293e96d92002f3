/** Ties the real run of `kv restore` to its dry run. A revision alone also exists in another cluster, and after a restore. */
import { createHash } from 'node:crypto';
import { isEtcdError } from '../../client/kv.ts';
import { RefusedError } from '../../errors.ts';
import { listExtraKeys } from './extra-keys.ts';
import type { Job } from './job.ts';

const ID_LENGTH = 12;

/** Returns `kv.preview`. */
export const refuseReview = (reason: string, cause?: unknown): RefusedError =>
  new RefusedError('kv.preview', `nothing was written: ${reason}`, {
    hint: 'review a new preview: replace --preview-rev and --preview-id with --dry-run',
    cause,
  });

/** Runs a read at the revision of the preview. Throws `kv.preview` if that is compacted. */
export async function readReviewed<T>(revision: number, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (!isEtcdError(error, 'has been compacted')) throw error;
    throw refuseReview(
      `revision ${revision} is compacted, so the changes since the preview are unknown`,
      error,
    );
  }
}

/** Returns a digest of the cluster's id, of the keys and values to restore, and of the keys to delete at the revision. */
export async function identifyPreview(
  job: Job,
  { clusterId, previewRevision }: { clusterId: string; previewRevision: number },
): Promise<string> {
  const { state, directory, toTarget, client, options, targetPrefix } = job;
  const digest = createHash('sha256').update(clusterId);
  for (const entry of directory.live())
    digest.update(JSON.stringify([toTarget(entry.key), entry.valueSize])).update(state.readValue(entry));
  if (options.deleteExtra)
    await readReviewed(previewRevision, async () => {
      for await (const { key, modRevision } of listExtraKeys(job, client, targetPrefix!, previewRevision))
        digest.update(JSON.stringify([key.length, modRevision])).update(key);
    });
  return digest.digest('hex').slice(0, ID_LENGTH);
}

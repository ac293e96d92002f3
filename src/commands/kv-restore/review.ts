/** Ties the real run of `kv restore` to its dry run. A revision alone also exists in another cluster, and after a restore. */
import { createHash } from 'node:crypto';
import { listExtraKeys } from './extra-keys.ts';
import type { Job } from './job.ts';
import { readReviewed, refuseReview } from './refusals.ts';

const ID_LENGTH = 12;

/** Returns the id of the preview, if the run needs one. Throws `kv.preview` unless the run is the one that was reviewed. */
export async function checkReview(
  job: Job,
  cluster: { clusterId: string; clusterRevision: number; previewRevision: number },
): Promise<string | null> {
  const { clusterRevision, previewRevision } = cluster;
  const { dryRun, previewId } = job.options;
  if (previewRevision > clusterRevision)
    throw refuseReview(
      `the cluster is at revision ${clusterRevision}, before revision ${previewRevision} of the preview`,
    );
  if (!dryRun && previewId === undefined) return null;
  const id = await identifyPreview(job, cluster);
  if ((previewId ?? id) !== id) throw refuseReview('the dry run was of another cluster, or of other keys');
  return id;
}

/** Returns a digest of the cluster's id, of the keys and values to restore, and of the keys to delete at the revision. */
async function identifyPreview(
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

/** Compares the size of a database with its quota. The data does not record the quota, so it comes from the settings. */
import type { Context } from '../../context.ts';
import { DEFAULT_QUOTA } from '../../datadir/start.ts';
import { hostUsing } from '../../host/find.ts';
import { readHostOptions } from '../../host/options.ts';
import { Root } from '../../host/root.ts';
import type { SpaceReport } from '../../inspect/space/measure.ts';

/** Share of the quota from which a database is nearly full. */
const NEAR_SHARE = 0.8;

export interface Quota {
  /** Negative if the quota is disabled. */
  bytes: number;
  /** Whether it is etcd's default, for lack of the member's settings. */
  isAssumed: boolean;
}

/** Returns the given quota, or else that of this host's etcd if it uses the data at `path`. */
export function findQuota(path: string, given: number | undefined, { environment }: Context): Quota {
  if (given !== undefined) return { bytes: given || DEFAULT_QUOTA, isAssumed: false };
  const host = hostUsing(path, new Root(readHostOptions({}, environment).root));
  if (!host || host.unresolved || host.dataOnlyHint) return { bytes: DEFAULT_QUOTA, isAssumed: true };
  const bytes = Number(host.settings.values.get('quota-backend-bytes')?.text) || DEFAULT_QUOTA;
  return { bytes, isAssumed: false };
}

/** Returns the parts of the file that the quota counts. */
export function countedParts({ parts }: SpaceReport): SpaceReport['parts'] {
  return parts.filter(({ what }) => what !== 'preallocated');
}

export function countedBytes(space: SpaceReport): number {
  return countedParts(space).reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Returns whether the database is near its quota. Above an assumed quota, it shows only that the real one is higher. */
export function isNearlyFull(space: SpaceReport, { bytes, isAssumed }: Quota): boolean {
  const share = countedBytes(space) / bytes;
  return share >= NEAR_SHARE && !(isAssumed && share > 1);
}

/** Returns the used share of an enabled quota, such as `83 %`. It is rounded down, so that 100 % means full. */
export function quotaShareText(space: SpaceReport, { bytes }: Quota): string {
  const percent = Math.floor((100 * countedBytes(space)) / bytes);
  return percent === 0 ? 'under 1 %' : `${percent} %`;
}

/** Adds the result of `du` to the facts, if space is short. */
import type { Context } from '../../context.ts';
import { isAtQuota } from '../../host/doctor/decide.ts';
import type { DoctorFacts, UsageRow } from '../../host/doctor/facts.ts';
import type { ClusterModel } from '../../host/doctor/model.ts';
import { isNearQuota, USAGE_ROW_COUNT } from '../../host/doctor/space.ts';
import { keyText } from '../../ui/key-text.ts';
import { measureSpace, type SpaceReport } from '../du/measure.ts';
import { FREE_PAGES, OVERHEAD } from '../du/parts.ts';
import { sumBytes } from '../du/rows.ts';

const PART_USES = [
  [FREE_PAGES, 'free'],
  [OVERHEAD, 'overhead'],
] as const;

/** Returns whether the advice depends on the content of the database. */
export function needsUsage(model: ClusterModel): boolean {
  const { isRunning, local } = model.facts;
  const [largestOnDisk] = local.find(({ usage }) => usage)?.usage ?? [];
  // The database of a running member is read from a temporary copy, which could fill that disk.
  if (largestOnDisk) return !isRunning && largestOnDisk.use === 'database';
  return isAtQuota(model) || isNearQuota(model);
}

/** Throws like `du`. A damaged database gets no usage. */
export async function addUsage({ host, store, status }: DoctorFacts, context: Context): Promise<void> {
  const options = {
    grouping: { by: 'kind or prefix', depth: 2, registryPrefix: undefined },
    rowsMax: USAGE_ROW_COUNT,
    report: () => {},
  } as const;
  const report = await measureSpace(host.dataDir, options, context);
  const { forecast, compactRevision = 0 } = report;
  store.usage = forecast && {
    rows: listLargestRows(report),
    defragmentedBytes: forecast.defragmented.etcds,
    compactedBytes: forecast.compacted.etcds,
  };
  // The metrics have only a compaction since the start.
  if (status) status.compactRevision = Math.max(status.compactRevision, compactRevision);
}

/** Preallocated space is left out, because it does not count against the quota. */
function listLargestRows({ rows, parts }: SpaceReport): UsageRow[] {
  const groups = rows.map((row): UsageRow => ({
    name: keyText(row.name) || 'keys without a prefix',
    sizeBytes: sumBytes(row),
    use: 2 * row.liveBytes >= sumBytes(row) ? 'live' : 'history',
  }));
  const rest = PART_USES.map(([name, use]): UsageRow => {
    const sizes = parts.filter(({ kind }) => kind === name).map(({ bytes }) => bytes);
    return { name, sizeBytes: sizes.reduce((sum, bytes) => sum + bytes, 0), use };
  });
  const taking = [...groups, ...rest].filter(({ sizeBytes }) => sizeBytes > 0);
  return taking.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, USAGE_ROW_COUNT);
}

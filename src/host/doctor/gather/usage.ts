/** Adds the result of `du` to the facts, if space is short. */
import type { Context } from '../../../context.ts';
import { CHANGED, retryIfChanged } from '../../../datadir/changing-files.ts';
import { ToolError } from '../../../errors.ts';
import { isAtQuota } from '../decide.ts';
import type { DoctorFacts, UsageRow } from '../facts.ts';
import type { ClusterModel } from '../model.ts';
import { isNearQuota, USAGE_ROW_COUNT } from '../space.ts';
import { keyText } from '../../../base/text/key-text.ts';
import { measureSpace, type SpaceReport } from '../../../inspect/space/measure.ts';
import { FREE_PAGES, LEASES, OVERHEAD, PREALLOCATED, sumCategories } from '../../../inspect/space/parts.ts';
import { sumBytes } from '../../../inspect/space/rows.ts';

/** Without room for a copy, the database is read in place. Even at its quota, it changes when a lease expires. */
const TRIES = 3;

const PART_USES: Readonly<Record<string, UsageRow['use']>> = {
  [FREE_PAGES]: 'free',
  [OVERHEAD]: 'overhead',
  [LEASES]: 'leases',
};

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
  const retry = { tries: TRIES, signal: context.signal };
  const report = await retryIfChanged(() => measure(host.dataDir, context), retry);
  if (report === CHANGED) return;
  const { forecast, compactRevision = 0 } = report;
  store.usage = forecast && {
    rows: listLargestRows(report),
    defragmentedBytes: forecast.defragmented.etcds,
    compactedBytes: forecast.compacted.etcds,
    isKubernetes: report.rows.some(({ name }) => isKind(name)) || undefined,
  };
  // The metrics have only a compaction since the start.
  if (status) status.compactRevision = Math.max(status.compactRevision, compactRevision);
}

async function measure(dataDir: string, context: Context): Promise<SpaceReport | typeof CHANGED> {
  const grouping = { by: 'kind or prefix', depth: 2, registryPrefix: undefined } as const;
  try {
    return await measureSpace(dataDir, { grouping, rowsMax: USAGE_ROW_COUNT, report: () => {} }, context);
  } catch (error) {
    if (error instanceof ToolError && error.code === 'backup.changing') return CHANGED;
    throw error;
  }
}

/** Any other group is a prefix, or the keys without one. */
const isKind = (name: string): boolean => name !== '' && !name.endsWith('/');

function describeGroup(name: string): string {
  if (name === '') return 'keys without a prefix';
  return isKind(name) ? `${keyText(name)} objects` : `keys under ${keyText(name)}`;
}

/** Preallocated space is left out, because it does not count against the quota. */
function listLargestRows({ rows, parts }: SpaceReport): UsageRow[] {
  const groups = rows.map((row): UsageRow => ({
    name: describeGroup(row.name),
    sizeBytes: sumBytes(row),
    use: 2 * row.liveBytes >= sumBytes(row) ? 'live' : 'history',
  }));
  const rest = sumCategories(parts.filter(({ what }) => what !== PREALLOCATED)).map(
    ({ kind, what, bytes }): UsageRow => ({ name: what, sizeBytes: bytes, use: PART_USES[kind] ?? 'rows' }),
  );
  const taking = [...groups, ...rest].filter(({ sizeBytes }) => sizeBytes > 0);
  return taking.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, USAGE_ROW_COUNT);
}

/** `du`: shows the space usage of a database by prefix or by key, and the size after a defragmentation. */
import type { Context } from '../../context.ts';
import { throwDamage, UsageError } from '../../errors.ts';
import { flagText } from '../../ui/flags.ts';
import { keyText } from '../../base/text/key-text.ts';
import { type DamageOptions, optionName, type RunOptions, type Warned } from '../../ui/options.ts';
import { groupsObjects } from '../../inspect/keys/grouping.ts';
import { measureSpace, type SpaceReport } from '../../inspect/space/measure.ts';
import type { SpacePart } from '../../inspect/space/parts.ts';
import { sumBytes, type SpaceSums } from '../../inspect/space/rows.ts';
import type { KeySelectionOptions } from '../../inspect/keys/selection.ts';

/** The options of `du`. */
export interface DuOptions extends RunOptions, DamageOptions, KeySelectionOptions {
  /** The grouping of the keys. `kind` and `namespace` apply to Kubernetes. Defaults to `prefix`. */
  by?: 'prefix' | 'kind' | 'namespace' | 'revisions' | undefined;
  /** Number of path segments in a prefix, or 0 for all. Defaults to 2. */
  depth?: number | undefined;
  /** Number of single keys to list instead of groups. */
  top?: number | undefined;
  /** The ranking of those keys: by size, retained revisions or write volume. Defaults to `size`. */
  topBy?: 'size' | 'revisions' | 'churn' | undefined;
  /** First revision whose writes count for `churn`. Defaults to the one after the last compaction. */
  fromRev?: number | undefined;
  /** Last revision whose writes count for `churn`. Defaults to the latest. */
  toRev?: number | undefined;
  /** Revision of the compaction to estimate. Defaults to 0, which is the latest. */
  compactRev?: number | undefined;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
}

/** The result of `du`. */
export interface DuResult extends Warned {
  /** The input, as it was given, or the newest backup of a folder. */
  path: string;
  /** Current revision, or null if damage has left no record. */
  revision: number | null;
  /** Revision of the last compaction, −1 if there is none, or null if damage may hide one. */
  compactRevision: number | null;
  /** Size of the database, which is the sum of `parts`. */
  sizeBytes: number;
  /** Size on disk of a LevelDB. The other sizes are then those of an equivalent bbolt file. */
  levelBytes: number | null;
  /** The account of all bytes of the database. */
  parts: DuPart[];
  /** The account of all files of a data directory, largest first. Empty for a single file. */
  files: DuFiles[];
  /** The keys that `rows`, `others` and `total` cover, or null for all keys. */
  selection: DuSelection | null;
  /** The revisions whose writes the rows count, for `churn`. */
  written: DuRange | null;
  /** Up to 10,000 groups, or the requested number of keys, largest first. */
  rows: DuRow[];
  /** Number of the remaining groups or keys. */
  otherRowCount: number;
  /** Their sum. */
  others: DuSums;
  /** The sum of all groups or keys. */
  total: DuSums;
  /** The estimate, or null for a LevelDB and for a file that `defrag` refuses. */
  defrag: DuForecast | null;
}

/** The conditions that the counted keys meet. */
export interface DuSelection {
  /** Their prefix. */
  under: string | null;
  /** Their Kubernetes namespace. */
  namespace: string | null;
}

/** The space of a set of keys. */
export interface DuSums {
  /** Size of all their records. */
  sizeBytes: number;
  /** Size of the newest records of live keys. */
  liveBytes: number;
  /** Size of older records, including those of deleted keys. */
  historyBytes: number;
  /** Size of the tombstones. */
  tombstoneBytes: number;
  /** Number of live keys. */
  keyCount: number;
  /** Number of records, including tombstones. */
  recordCount: number;
}

/** A group or a key. */
export interface DuRow extends DuSums {
  /** Its name as text, or in hex if it is binary. Empty for the keys without a prefix. */
  name: string;
}

/** The files of a member that have one use, or some that it does not use. */
export interface DuFiles {
  /** A name such as `database` or `WAL`. For unused files, their path or pattern from the input. */
  name: string;
  /** Their size. */
  sizeBytes: number;
  /** Whether etcd uses them. */
  used: boolean;
}

/** A part of a database. */
export interface DuPart {
  /** Its name, such as `branch pages`. */
  name: string;
  /** Its size. */
  sizeBytes: number;
  /** A broader name, such as `page overhead`. Null for the records that the rows list. */
  category: string | null;
}

/** A range of revisions. */
export interface DuRange {
  /** The first revision. */
  fromRevision: number;
  /** The last revision. */
  toRevision: number;
}

/** The estimated sizes of a database. etcd's are larger, because it leaves room in its pages. */
export interface DuForecast {
  /** Size after a defragmentation by etcdkit. */
  sizeBytes: number;
  /** Size after one by etcd. */
  etcdSizeBytes: number;
  /** Revision of the assumed compaction. */
  compactRevision: number;
  /** Size after that compaction and a defragmentation by etcdkit. */
  compactedBytes: number;
  /** Size after that compaction and a defragmentation by etcd. */
  etcdCompactedBytes: number;
}

const GROUPS_MAX = 10_000;

/** Measures a backup, a database, or the database of a data directory. */
export async function du(path: string, options: DuOptions, context: Context): Promise<DuResult> {
  assertCompatible(options);
  const { by = 'prefix', depth = 2, registryPrefix, top, topBy = 'size', fromRev, toRev } = options;
  const measurement = {
    grouping: { by, depth, registryPrefix },
    selection: options,
    top: top === undefined ? undefined : { by: topBy, from: fromRev, to: toRev },
    rowsMax: top ?? GROUPS_MAX,
    compactRevision: options.compactRev || undefined,
    walDir: options.walDir,
    report: options.onFinding ?? throwDamage,
  };
  return toResult(await measureSpace(path, measurement, context), options);
}

/** Throws `usage` for options that conflict or that require another option. */
function assertCompatible(options: DuOptions): void {
  const { by = 'prefix', top, topBy, fromRev, toRev } = options;
  const refuse = (flags: readonly string[], why: string): void => {
    const given = flags.find((flag) => Reflect.get(options, optionName(flag)) !== undefined);
    if (given) throw new UsageError('usage', `${flagText(given)} ${why}`);
  };
  if (top === undefined) refuse(['top-by'], `needs ${flagText('top')}`);
  else refuse(['by', 'depth'], `cannot be combined with ${flagText('top')}`);
  if (topBy !== 'churn') refuse(['from-rev', 'to-rev'], `needs ${flagText('top-by')} churn`);
  if (by !== 'prefix') refuse(['depth'], `needs ${flagText('by')} prefix`);
  if (!options.namespace && !groupsObjects({ by }))
    refuse(['registry-prefix'], `needs ${flagText('namespace')}, or ${flagText('by')} kind or namespace`);
  if (fromRev !== undefined && toRev !== undefined && fromRev > toRev)
    refuse(['from-rev'], `${fromRev} is behind ${flagText('to-rev')} ${toRev}`);
}

function toResult(report: SpaceReport, { under, namespace }: DuOptions): DuResult {
  const { written, others, levelBytes = null } = report;
  const forecast = levelBytes === null ? report.forecast : undefined;
  return {
    path: report.path,
    revision: report.revision ?? null,
    compactRevision: report.compactRevision ?? null,
    sizeBytes: report.sizeBytes,
    levelBytes,
    parts: report.parts.map(toPart),
    files: report.files.map(({ name, sizeBytes, use }) => ({ name, sizeBytes, used: use !== 'unused' })),
    selection: under || namespace ? { under: under || null, namespace: namespace || null } : null,
    written: written ? { fromRevision: written.from, toRevision: written.to } : null,
    rows: report.rows.map((row) => ({ name: keyText(row.name), ...toSums(row) })),
    otherRowCount: others.rowCount,
    others: toSums(others),
    total: toSums(report.total),
    defrag: forecast
      ? {
          sizeBytes: forecast.defragmented.ours,
          etcdSizeBytes: forecast.defragmented.etcds,
          compactRevision: forecast.compactRevision,
          compactedBytes: forecast.compacted.ours,
          etcdCompactedBytes: forecast.compacted.etcds,
        }
      : null,
    warnings: [],
  };
}

function toPart({ what, bytes, kind }: SpacePart): DuPart {
  return { name: what, sizeBytes: bytes, category: kind ?? null };
}

function toSums(sums: SpaceSums): DuSums {
  const { liveBytes, historyBytes, tombstoneBytes, keyCount, recordCount } = sums;
  return { sizeBytes: sumBytes(sums), liveBytes, historyBytes, tombstoneBytes, keyCount, recordCount };
}

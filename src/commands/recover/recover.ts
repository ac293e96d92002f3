/** `recover`: runs a recovery, and turns its report into plain data. */
import type { Context } from '../../context.ts';
import { describeVerdict, type InputHistory, verdictJson } from '../../recovery/recover-summary.ts';
import { recover } from '../../recovery/recover.ts';
import type { AffectedKey, LossKind, SourceCount, Uncertainty } from '../../recovery/evidence/losses.ts';
import type { RevisionRange } from '../../recovery/evidence/ranges.ts';
import { formatUntil } from '../../recovery/evidence/until-text.ts';
import { type OriginJson, originJson } from '../../store/schema/origin.ts';
import type { Version } from '../../store/versions.ts';
import type { RunOptions } from '../../ui/options.ts';
import { assertPointFor, readUntil } from '../../ui/until.ts';
import type { RecoveryBaseKind } from '../../recovery/evidence/claim.ts';
import { sharingInputs } from '../../input/input.ts';
import { choosePointSources } from '../../state/point-sources.ts';

/** The options of `recover`. */
export interface RecoverOptions extends RunOptions {
  /** Path of the backup to create, which must not exist. Without it, only the plan is made. */
  output?: string | undefined;
  /** The point at which to stop: a revision, a time, `index:N` or `before-delete:KEY`. */
  until?: string | number | Date | undefined;
  /** A backup, a folder or an `s3://` prefix. A compacted point is rebuilt from it, and from the WAL of the input. */
  backups?: string | undefined;
  /** Applies WAL entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** Path of a new file that lists every loss and every affected key, as JSON lines. */
  lost?: string | undefined;
  /** Globs of the files to skip in a folder. */
  exclude?: readonly string[] | undefined;
  /** Number of backups to read from each folder, the newest. Defaults to all. */
  newest?: number | undefined;
  /** WAL directory of the only data directory among the inputs, if it is outside of it. */
  walDir?: string | undefined;
  /** Applies a WAL even if it belongs to another cluster. */
  ignoreClusterId?: boolean | undefined;
}

/** The result of `recover`. */
export interface RecoverResult {
  /** The inputs that were read. A folder stands for its backups. */
  paths: string[];
  /** `consistent`: the cluster had this state, and no input suggests a later one. `partial`: data is lost or uncertain. */
  verdict: 'consistent' | 'partial';
  /** The verdict as a sentence, with its limits or the amount of the loss. */
  summary: string;
  /** Revision of the result. */
  revision: number;
  /** Index of the last entry that the result includes. */
  consistentIndex: number | null;
  /** The option `until`, with a relative time made absolute. */
  until: string | null;
  /** The point that `until` names, in words. */
  untilDescription: string | null;
  /** The state that the WAL was applied to. */
  base: {
    /** The kind of state. */
    kind: RecoveryBaseKind;
    /** The input that holds it. */
    path: string;
    /** Its revision. */
    revision: number;
    /** Index of its last entry. */
    index: number | null;
  };
  /** How etcdkit has derived the base, if it has. */
  origin: OriginJson | null;
  /** Indexes of the WAL entries that were applied to the base. */
  appliedEntries: RevisionRange | null;
  /** The requests in those entries. */
  requests: Array<{
    /** The kind of request, such as `put`. */
    kind: string;
    /** Number of such requests. */
    count: number;
  }>;
  /** The sources of the records. */
  sources: SourceCount[];
  /** The WALs that end at the result. It is unknown with `until`, and if no WAL reaches the result. */
  walEnds: {
    /** Number of voters whose WALs end there intact. */
    endedCount: number;
    /** Number of all voters. */
    voterCount: number;
    /** The entry at which they are counted, if the result has uncommitted entries after it. */
    commitIndex: number | null;
  } | null;
  /** Reasons why the inputs cannot show that no write is missing. */
  limits: string[];
  /** Number of live values that no checksum and no second copy cover. The verdict assumes that they are intact. */
  unconfirmedValueCount: number | null;
  /** Data that is lost or may be lost. */
  losses: LossJson[];
  /** The keys that may be wrong, grouped by the reason. */
  affected: AffectedKeys[];
  /** The histories among the inputs, beginning with that of the result. Empty if there is only one. */
  histories: InputHistory[];
  /** The inputs that can know a higher revision than the result. Pass them to `restore` as `oldDataDir`. */
  laterPaths: string[];
  /** The `targetVersion` that `restore` needs, if the cluster version is below the storage version. */
  targetVersion: Version | null;
  /** Damaged and skipped inputs, and options that the restore needs. */
  warnings: string[];
  /** The backup, if one was written. */
  output: string | null;
  /** Size of the backup. */
  sizeBytes: number | null;
  /** The SHA-256 at the end of the backup, in hex. */
  sha256: string | null;
  /** Duration of the work. */
  tookMs: number;
}

/** Data that is lost or may be lost. */
interface LossJson {
  /** The kind of loss. */
  kind: LossKind;
  /** The loss in words. The wording may change. */
  message: string;
  /** The revisions that it concerns, if they are known. */
  revisions: readonly RevisionRange[];
  /** Indexes of the WAL entries that are lost. */
  entries: readonly RevisionRange[];
  /** Highest number of records that `revisions` can have lost, if the pages prove one. */
  maxRecordCount: number | null;
}

/** The keys that may be wrong for one reason. */
export interface AffectedKeys {
  /** The reason. */
  doubt: Uncertainty;
  /** Number of keys. */
  keyCount: number;
  /** The first few keys. The option `lost` lists all. */
  examples: KeyExample[];
}

/** A key or a range of keys that may be wrong. */
interface KeyExample {
  /** The key, decoded as UTF-8. */
  key: string;
  /** The exact bytes of the key. */
  keyBase64: string;
  /** Exclusive end, if a request names a range of keys. */
  rangeEnd: string | null;
  /** The exact bytes of that end. */
  rangeEndBase64: string | null;
  /** Mod revision of the key in the result. */
  revision: number | null;
  /** Index of the WAL entry that names the key. */
  index: number | null;
}

/** Recovers the newest state that the inputs allow. A loss is returned, not thrown. */
export async function runRecover(
  inputs: string | readonly string[],
  options: RecoverOptions,
  context: Context,
): Promise<RecoverResult> {
  const until = readUntil(options, context.notice);
  assertPointFor(options);
  await using sharing = sharingInputs(context);
  const [first = '', ...others] = [inputs].flat();
  const request = { ...options, until };
  const sources = options.backups === undefined ? [first] : await choosePointSources(first, request, sharing);
  const report = await recover([...sources, ...others], request, sharing);
  const { base, replay, walEnds, backup } = report;
  return {
    paths: report.paths,
    verdict: verdictJson(report.verdict),
    summary: describeVerdict(report),
    revision: report.revision,
    consistentIndex: replay?.to ?? base.index ?? null,
    until: until ? formatUntil(until) : null,
    untilDescription: report.until ?? null,
    base: { kind: base.kind, path: base.path, revision: base.revision, index: base.index ?? null },
    origin: originJson(report.origin),
    appliedEntries: replay && replay.to > replay.from ? { first: replay.from + 1, last: replay.to } : null,
    requests: Array.from(replay?.counts ?? [], ([kind, count]) => ({ kind, count })),
    sources: report.sources,
    walEnds: walEnds
      ? {
          endedCount: walEnds.endedCount,
          voterCount: walEnds.voterCount,
          commitIndex: walEnds.committedIndex ?? null,
        }
      : null,
    limits: report.limits,
    unconfirmedValueCount: report.uncoveredCount ?? null,
    losses: report.losses.map(({ kind, message, revisions = [], entries = [], recordCountMax = null }) => ({
      kind,
      message,
      revisions,
      entries,
      maxRecordCount: recordCountMax,
    })),
    affected: report.affected.map(({ doubt, count, examples }) => ({
      doubt,
      keyCount: count,
      examples: examples.map(exampleJson),
    })),
    histories: report.histories,
    laterPaths: report.laterPaths,
    targetVersion: report.downgradedVersion ?? null,
    warnings: [...report.warnings, ...report.losses.map(({ message }) => message)],
    output: backup?.path ?? null,
    sizeBytes: backup?.sizeBytes ?? null,
    sha256: backup ? backup.sha256.toHex() : null,
    tookMs: Math.round(report.tookMs),
  };
}

function exampleJson({ key, rangeEnd, revision, index }: AffectedKey): KeyExample {
  const end = rangeEnd && Buffer.from(rangeEnd);
  return {
    key: Buffer.from(key).toString(),
    keyBase64: Buffer.from(key).toString('base64'),
    rangeEnd: end?.toString() ?? null,
    rangeEndBase64: end?.toString('base64') ?? null,
    revision: revision ?? null,
    index: index ?? null,
  };
}

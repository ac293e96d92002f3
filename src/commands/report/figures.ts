/** Gathers the figures of a report. Every list has a limit, so their size does not depend on the input. */
import { openFile } from '../../base/fs/source.ts';
import { startSha256 } from '../../base/hash/sha256.ts';
import type { WalkFollower } from '../../check/database.ts';
import { assertAccessible } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openInput, sharingInputs, type OpenedInput } from '../../input/input.ts';
import type { DiffReport, KeyDifference } from '../../inspect/diff/states.ts';
import { readOpenedDatabase } from '../../inspect/pages/reading.ts';
import { surveyPages } from '../../inspect/pages/survey.ts';
import { mapPages, type PageMap } from './page-map.ts';
import { GroupCounts, type GroupReport } from '../../inspect/diff/group-counts.ts';
import { measureOpened, type SpaceReport } from '../../inspect/space/measure.ts';
import { chooseGrouping, type GroupingOptions } from '../../inspect/keys/grouping.ts';
import { verifyOpened, verifySnapshot } from '../../check/verify-input.ts';
import { unreadableReport, withRecoverCommand, withRepairAdvice } from '../../check/repair-advice.ts';
import { SharedPrefixes } from './shared-prefixes.ts';
import { ROWS_SHOWN, type Usage, UsageTally } from './usage.ts';
import { findQuota, type Quota } from './quota.ts';

const CHANGES_SHOWN = 100;

export interface FigureOptions {
  /** Number of path segments in a prefix, or 0 for all. Defaults to 2. */
  depth?: number | undefined;
  /** Prefix of all Kubernetes keys. Defaults to any that a distribution uses. */
  registryPrefix?: string | undefined;
  /** WAL directory of the first input, if it is outside the member directory. */
  walDir?: string | undefined;
  /** Quota of the member. 0 is 2 GiB, and a negative value disables it. Defaults to that of this host's etcd if it uses the first input, or else to 2 GiB. */
  quotaBackendBytes?: number | undefined;
}

/** The figures of a section, or the code of the error that prevented them. */
export type SectionFigures<T extends object> = T | ErrorCode;

export type SpaceFigures = SpaceReport & Usage;

export interface DiffFigures extends DiffReport {
  groups: GroupReport;
  by: 'prefix' | 'kind';
  /** The first changes in key order. */
  changes: Array<Pick<KeyDifference, 'key' | 'change'>>;
  /** The prefixes that many of the changed keys share. */
  sharedPrefixes: string[];
}

export interface Figures {
  verified: VerifyReport;
  space: SectionFigures<SpaceFigures>;
  pages: SectionFigures<PageMap>;
  quota: Quota;
  /** The SHA-256 in hex, and the file that it is of. Absent if that file is unreadable, is a LevelDB, or has changed. */
  digest?: { sha256: string; subject: 'file' | 'database' } | undefined;
  other?: Pick<Figures, 'verified' | 'digest'> & { diff: SectionFigures<DiffFigures> };
}

/** Discards the findings of the other walks. The report lists those of `verify`, which checks more. */
const ignore = (): void => {};
const VERIFIED = { report: ignore, isVerified: true };

/** Reads the input, and its differences to `other`. Throws if one of them is missing or cannot be accessed. */
export async function gatherFigures(
  path: string,
  options: FigureOptions & { other: string | undefined },
  outer: Context,
): Promise<Figures> {
  await using context = sharingInputs(outer);
  const { other, walDir, depth = 2, registryPrefix } = options;
  const grouping: GroupingOptions = { by: 'prefix', depth, registryPrefix };
  const quota = findQuota(path, options.quotaBackendBytes, context);
  const figures = { ...(await inspect(path, { grouping, walDir }, context)), quota };
  if (figures.verified.totalBytes === 0) assertAccessible(figures.verified);
  if (other === undefined) return figures;
  const verified = await verifySnapshot(other, {}, context);
  if (verified.totalBytes === 0) assertAccessible(verified);
  const by = typeof figures.space === 'object' && figures.space.objects ? 'kind' : 'prefix';
  const diff = await attempt(compare({ path, other, walDir, grouping: { ...grouping, by } }, context));
  const hashed = await attempt(hashPath(other, context));
  const digest = typeof hashed === 'object' && verified.verdict !== 'CHANGED WHILE READ' ? hashed : undefined;
  return { ...figures, other: { verified, digest, diff } };
}

interface Inspection {
  grouping: GroupingOptions;
  walDir: string | undefined;
}

type InputFigures = Omit<Figures, 'quota' | 'other'>;

async function inspect(path: string, options: Inspection, context: Context): Promise<InputFigures> {
  try {
    using input = await openInput(path, options, context);
    return await inspectOpened(input, options);
  } catch (error) {
    const verified = withRecoverCommand(unreadableReport(path, error), options);
    const { code } = verified.findings[0]!;
    return { verified, space: code, pages: code };
  }
}

async function inspectOpened(input: OpenedInput, { grouping, walDir }: Inspection): Promise<InputFigures> {
  const hashing = attempt(hashInput(input));
  let verifying: Promise<VerifyReport> | undefined;
  const verify = (follower?: WalkFollower): Promise<VerifyReport> =>
    (verifying ??= verifyOpened(input, { follower }));
  // For a running member, `du` reads a copy, which can be older than the file that `verify` reads.
  const tally = new UsageTally(grouping, async (follower) =>
    input.isLocked() ? undefined : await verify(follower),
  );
  const measured = await attempt(measureOpened(input, { grouping, rowsMax: ROWS_SHOWN, ...VERIFIED }, tally));
  const space = typeof measured === 'string' ? measured : { ...measured, ...tally.finish() };
  const verified = await verify();
  // Damaged pages need another walk, which locates them.
  const survey =
    tally.survey ??
    (await attempt(readOpenedDatabase(input, { report: ignore, label: 'mapping' }, surveyPages)));
  const pages = typeof survey === 'string' ? survey : mapPages(survey);
  const hashed = await hashing;
  const isStable = typeof hashed === 'object' && verified.verdict !== 'CHANGED WHILE READ' && !input.level;
  const digest = isStable ? hashed : undefined;
  return {
    verified: withRepairAdvice(verified, input, walDir),
    space,
    pages,
    digest,
  };
}

/** Hashes the local file that was given, or else the database of the input. */
async function hashInput(input: OpenedInput): Promise<NonNullable<Figures['digest']>> {
  const given = input.archivePath ?? (!input.isUnpacked && input.isFile ? input.path : undefined);
  const path = given ?? input.database;
  using source = openFile(path);
  using hashing = startSha256({ path, length: source.size });
  return {
    sha256: (await hashing.result).toHex(),
    subject: given === undefined ? 'database' : 'file',
  };
}

async function hashPath(path: string, context: Context): Promise<NonNullable<Figures['digest']>> {
  using input = await openInput(path, {}, context);
  return await hashInput(input);
}

interface Comparison extends Inspection {
  path: string;
  other: string;
  grouping: GroupingOptions & Pick<DiffFigures, 'by'>;
}

async function compare(
  { path, other, walDir, grouping }: Comparison,
  context: Context,
): Promise<DiffFigures> {
  const { diffStates } = await import('../../inspect/diff/states.ts');
  const changes: DiffFigures['changes'] = [];
  const groups = new GroupCounts();
  const prefixes = new SharedPrefixes(grouping.depth);
  const nameGroup = chooseGrouping(grouping);
  const onItem = ({ key, change, before, after }: KeyDifference): boolean => {
    groups.add(nameGroup((after ?? before)!), change);
    prefixes.add(key);
    if (changes.length < CHANGES_SHOWN) changes.push({ key, change });
    return true;
  };
  const sides = { before: { name: path, walDir, ...VERIFIED }, after: { name: other, ...VERIFIED } };
  const report = await diffStates(sides, { onItem }, context);
  return {
    ...report,
    groups: groups.report(ROWS_SHOWN),
    by: grouping.by,
    changes,
    sharedPrefixes: prefixes.list(),
  };
}

async function attempt<T extends object>(work: Promise<T>): Promise<SectionFigures<T>> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    return error.code;
  }
}

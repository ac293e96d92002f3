/** The report of a recovery, and the sentences about it that `recover`, `restore` and `save` share. */
import { isUtf8 } from 'node:buffer';
import { andMore, plural } from '../base/text/humanize.ts';
import { argument, sh, type ShellText } from '../base/text/shell.ts';
import type { Audit } from './audit/audit.ts';
import type { WalEnds } from './audit/end.ts';
import type { RecoveryPlan } from './planner/plan.ts';
import {
  type AffectedGroup,
  type AffectedKey,
  type Loss,
  LOSS_KINDS,
  type SourceCount,
  UNCERTAINTIES,
} from './evidence/losses.ts';
import { appendRange, countRevisions, type RevisionRange, subtractRanges } from './evidence/ranges.ts';
import { isEdited, type Origin, type OriginFacts } from '../store/schema/origin.ts';
import type { Version } from '../store/versions.ts';
import type { RecoveryBaseKind } from './evidence/claim.ts';

/** The outcome of a recovery. */
export interface RecoverReport
  extends
    Pick<RecoveryPlan, 'base' | 'replay' | 'revision' | 'until' | 'losses' | 'warnings' | 'origin'>,
    Pick<Audit, 'verdict' | 'walEnds' | 'limits' | 'doubt' | 'uncoveredCount'> {
  paths: string[];
  sources: SourceCount[];
  /** The inputs that can know a higher revision than the result, which a restore must exceed. */
  laterPaths: string[];
  /** The etcd version that a restore must be written for, if the cluster version is below the storage version. */
  downgradedVersion: Version | undefined;
  affected: AffectedGroup[];
  /** The histories among the inputs, beginning with that of the result. Empty if there is only one. */
  histories: InputHistory[];
  /** Undefined if only the plan was made. */
  backup: { path: string; sizeBytes: number; sha256: Uint8Array } | undefined;
  tookMs: number;
}

/** The inputs of one history, and the state that they lead to. */
export interface InputHistory {
  /** The inputs to pass to another recovery. */
  paths: string[];
  /** Revision of that state. */
  revision: number;
  /** Number of keys in that state. */
  keyCount: number;
}

export function describeHistory({ revision, keyCount }: InputHistory): string {
  return `revision ${revision} with ${plural(keyCount, 'key')}`;
}

export function commandOfHistory({ paths }: InputHistory): ShellText {
  return sh`etcdkit recover ${paths.map(argument)}`;
}

const BASES: Record<RecoveryBaseKind, (path: string) => string> = {
  backup: (path) => `the backup ${path}`,
  database: (path) => `the database ${path}`,
  'older meta page': (path) => `the previous state of ${path} (older meta page)`,
  'received database': (path) => `the database received from the leader, ${path}`,
  'empty database': () => 'an empty database',
  'salvaged records': () => 'the salvaged records',
};

/** Returns the base with its position. */
export function describeBase({
  kind,
  path,
  index,
  revision,
}: Omit<RecoverReport['base'], 'index'> & { index: number | null }): string {
  return `${BASES[kind](path)}, at ${index === null ? '' : `entry ${index}, `}revision ${revision}`;
}

/** Returns one sentence for each loss and for each group of affected keys. */
export function describeLosses({ losses, affected }: Pick<RecoverReport, 'losses' | 'affected'>): string[] {
  return [
    ...losses.map(({ message }) => message),
    ...affected.map(({ count, doubt }) => `${plural(count, 'key')}: ${UNCERTAINTIES[doubt]}`),
  ];
}

/** The losses that are known so far. Before the audit, `affected` is absent, and there can be more losses. */
export type KnownLosses = Pick<RecoverReport, 'base' | 'losses'> & Partial<Pick<RecoverReport, 'affected'>>;

/** Returns the first loss, and says whether there are others. */
export function describeFirstLoss({ losses, affected }: Omit<KnownLosses, 'base'>): string {
  const [first, ...more] = describeLosses({ losses, affected: affected ?? [] });
  return `${first}${affected ? andMore(more.length, 'problem') : ' (more may be lost)'}`;
}

/** Returns what the verdict assumes about the values, if anything. */
export function describeAssumption({ uncoveredCount: count }: Pick<Audit, 'uncoveredCount'>): string[] {
  const values = `${plural(count ?? 0, 'value')} that no checksum and no second copy cover`;
  return count ? [`${values} ${count === 1 ? 'is' : 'are'} intact`] : [];
}

/** Returns sentences on the point at which the recovery stopped, and on the entries that it applied. */
export function describeRecovery(report: RecoverReport): string[] {
  const { until, replay, base, revision } = report;
  const { from = 0, to = 0 } = replay ?? {};
  const entries =
    to === from + 1 ? `entry ${to} of the WAL was` : `entries ${from + 1} to ${to} of the WAL were`;
  const name = BASES[base.kind](base.path);
  const dropped = revision < base.revision ? `, without the revisions after ${revision}` : '';
  return [
    ...(until === undefined ? [] : [`stopped at ${until}; leases, users and roles may be later`]),
    to > from ? `${entries} applied to ${name}` : `the result is built from ${name}${dropped}`,
    ...describeAssumption(report).map((sentence) => `assumed: ${sentence}`),
    describeVerdict(report),
  ];
}

/** Returns a verdict as the results of commands have it. */
export function verdictJson(verdict: RecoverReport['verdict']): 'consistent' | 'partial' {
  return verdict === 'CONSISTENT' ? 'consistent' : 'partial';
}

/** A result after its audit. */
export type JudgedResult = Pick<
  RecoverReport,
  'verdict' | 'revision' | 'walEnds' | 'limits' | 'losses' | 'affected'
> & {
  until?: string | undefined;
};

/** Returns the verdict with the facts about its end, or with the amount of the loss. */
export function describeVerdict({
  verdict,
  revision,
  walEnds,
  limits,
  losses,
  affected,
}: JudgedResult): string {
  const head = `${verdict} up to revision ${revision}`;
  const facts = [...(walEnds ? [describeWalEnds(walEnds)] : []), ...limits];
  if (verdict === 'CONSISTENT') return facts.length > 0 ? `${head} (${facts.join('; ')})` : head;
  return `${head} (${summarizeLosses({ losses, affected }).join('; ')})`;
}

/** The kinds of loss that reach beyond the keys and revisions that a report counts. */
const UNCOUNTED_KINDS: ReadonlyArray<Loss['kind']> = ['unproven', 'history', 'later-writes', 'bucket'];

/** Returns the parts of a PARTIAL verdict. Together they are never milder than any of the losses. */
function summarizeLosses({ losses, affected }: Pick<RecoverReport, 'losses' | 'affected'>): string[] {
  const entryCount = countRevisions(losses.flatMap(({ entries = [] }) => entries));
  const lostEntries = entryCount > 0 ? [`${plural(entryCount, 'WAL entry', 'WAL entries')} lost`] : [];
  // An amount of keys or revisions would read as a bound.
  if (losses.some(({ isOfAnyKey }) => isOfAnyKey)) return ['any key may be wrong or missing', ...lostEntries];
  const suppliedCount = losses.reduce((sum, loss) => sum + (loss.suppliedCount ?? 0), 0);
  // The keys that an older input has filled in lie within the lost revisions.
  const uncertain = affected.filter(({ doubt }) => doubt !== 'may-be-deleted' || suppliedCount === 0);
  const uncertainCount = uncertain.reduce((sum, { count }) => sum + count, 0);
  const amounts = [
    ...describeLostPages(losses.filter(isOfPages)),
    ...(suppliedCount > 0 ? [`${plural(suppliedCount, 'record')} filled in from other copies`] : []),
    ...lostEntries,
    ...(uncertainCount > 0 ? [`${plural(uncertainCount, 'key')} uncertain`] : []),
  ];
  const kinds = [...new Set(losses.map(({ kind }) => kind))];
  const stated = amounts.length === 0 ? kinds : kinds.filter((kind) => UNCOUNTED_KINDS.includes(kind));
  return [...(amounts.length > 0 ? [amounts.join(', ')] : []), ...stated.map((kind) => LOSS_KINDS[kind])];
}

/** Kinds of loss under which the planner and the audit name the revisions of the same damaged pages. */
const PAGE_LOSSES: ReadonlyArray<Loss['kind']> = ['revisions', 'compacted-keys', 'lost-pages'];

/** Returns whether a loss names the revisions of damaged pages. */
export function isOfPages({ kind, revisions }: Loss): boolean {
  // No page holds revision 1, so a range from there stands for any key.
  return PAGE_LOSSES.includes(kind) && (revisions?.[0]?.first ?? 1) > 1;
}

/** Returns the union of the revisions of some losses. */
export function revisionsIn(losses: readonly Loss[]): RevisionRange[] {
  const union: RevisionRange[] = [];
  const sorted = losses.flatMap(({ revisions = [] }) => revisions).sort((a, b) => a.first - b.first);
  for (const { first, last } of sorted) appendRange(union, first, last);
  return union;
}

/** Returns the amount of the loss: in records if the pages prove their number, and otherwise in revisions. */
function describeLostPages(losses: readonly Loss[]): string[] {
  if (losses.length === 0) return [];
  const all = revisionsIn(losses);
  const isWithin = (some: readonly Loss[]): boolean => subtractRanges(all, revisionsIn(some)).length === 0;
  const counted = losses.filter(({ recordCountMax }) => recordCountMax !== undefined);
  const recordCount = counted.reduce((sum, { recordCountMax }) => sum + recordCountMax!, 0);
  if (isWithin(counted)) return [`up to ${plural(recordCount, 'record')} lost`];
  const isCertain = isWithin(losses.filter(({ kind }) => kind === 'revisions'));
  return [`${isCertain ? '' : 'up to '}${plural(countRevisions(all), 'revision')} lost`];
}

function describeWalEnds({ endedCount, voterCount, committedIndex }: WalEnds): string {
  const voters = voterCount === 1 ? 'the only voter' : `${endedCount} of ${voterCount} voters`;
  if (committedIndex !== undefined)
    return `the last commit is entry ${committedIndex} for ${endedCount === 0 ? 'no known voter' : voters}`;
  if (endedCount === 0) return 'no WAL of a voter is known to end here';
  return endedCount === 1 ? `the WAL of ${voters} ends here` : `the WALs of ${voters} end here`;
}

/** Returns whether `--keep-tail` would avoid every loss. */
export function lacksOnlyTail({ losses }: Pick<RecoverReport, 'losses'>): boolean {
  return losses.length > 0 && losses.every(({ kind }) => kind === 'uncommitted');
}

/** Returns the origin record of a result. It names no path, so the same inputs give the same bytes anywhere. */
export function originOfResult(
  { losses, affected, verdict, until }: JudgedResult,
  { isExact, doubt }: Pick<Audit, 'isExact' | 'doubt'>,
  { command, earlier }: { command: string; earlier?: Origin | undefined },
): OriginFacts {
  const isLossy = verdict === 'PARTIAL';
  const kinds = [...losses.map(({ kind }) => kind), ...(affected.length > 0 ? (['values'] as const) : [])];
  const inexact =
    until === undefined ? 'applied entries that are not known to be committed' : `stopped at ${until}`;
  const changes = new Set([
    ...(earlier?.changes ?? []),
    ...(isExact || (isLossy && until === undefined) ? [] : [inexact]),
    ...kinds.map((kind) => LOSS_KINDS[kind]),
  ]);
  return {
    command: isEdited(earlier) ? earlier!.command : command,
    changes: [...changes],
    isLossy,
    doubt,
    isEarlier: until !== undefined,
    prefix: earlier?.prefix,
  };
}

/** Returns a key as JSON. Bytes that are not UTF-8 are also given as base64. */
export function affectedJson({
  key,
  rangeEnd,
  doubt,
  revision,
  index,
}: AffectedKey): Record<string, string | number | undefined> {
  return {
    ...bytesJson('key', key),
    ...(rangeEnd && bytesJson('rangeEnd', rangeEnd)),
    doubt,
    revision,
    index,
  };
}

function bytesJson(name: string, bytes: Uint8Array): Record<string, string> {
  const buffer = Buffer.from(bytes);
  return {
    [name]: buffer.toString(),
    ...(!isUtf8(buffer) && { [`${name}Base64`]: buffer.toString('base64') }),
  };
}

/**
 * The state of a stopped member, as the planner of `recover` chooses it. The audit does not run, so the state carries
 * only the doubts that the planner and the scan of the WAL already have. Nothing is written.
 */
import { listNames } from '../base/fs/directory.ts';
import type { Source } from '../base/fs/source.ts';
import { plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { countWrites } from '../check/agreement/writes.ts';
import { CorruptError, type ErrorCode, type Finding, findingOf, ignoreDataError } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { listMemberFiles, parseSnapIndex } from '../input/member-files.ts';
import type { OpenedInput } from '../input/input.ts';
import { detectDataVersion } from '../datadir/data-version.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { describeMissingEntry, requireSegments } from '../datadir/wal-reading.ts';
import { describeAmbiguous } from './uncertain-requests.ts';
import { type Database, databaseIn } from '../store/database.ts';
import { emptyDatabase } from '../store/empty-database.ts';
import { describeUnused } from '../store/schema/origin.ts';
import type { Loss } from '../recovery/evidence/losses.ts';
import { STALE_KEYS } from '../store/mvcc/records.ts';
import { NO_KEYS } from '../check/agreement/subject.ts';
import { narrowView, type ShownPart } from '../recovery/evidence/shown-records.ts';
import type { BackendView } from '../store/backend/backend.ts';
import type { RecoveryBaseKind } from '../recovery/evidence/claim.ts';
import { InputFacts } from '../recovery/evidence/facts.ts';
import { RecoveryInputs } from '../recovery/planner/inputs/inputs.ts';
import { planRecovery, type RecoveryOptions, type RecoveryPlan } from '../recovery/planner/plan.ts';

interface MemberOptions extends RecoveryOptions {
  /** The part that the caller reads. The comparison with the WAL leaves out the rest. */
  shown?: ShownPart | undefined;
}

/** A state that the planner has built, as a reader needs it. */
export interface MemberRows {
  plan: Pick<RecoveryPlan, 'revision' | 'replay'>;
  /** The rows of the plan. Their scans may leave out the records that are not shown. */
  rows: BackendView;
  /** The file under the rows of the plan. It is an empty database if the rows come from several places. */
  database: Database<Source>;
  wal: EffectiveWal | undefined;
  /** The reasons why the state may be wrong or incomplete, or may not be the one that etcd serves. */
  damage: Finding[];
  /** Sentences on the parts that were not used, and on results that may differ from what the member served. */
  warnings: string[];
  /** Sentences on the entries that were applied and skipped. Empty if an undamaged database holds them all. */
  notes: string[];
  /** Throws `backup.changing` if the files have changed since they were opened. */
  assertUnchanged(): void;
}

export interface MemberPlan extends MemberRows, Disposable {
  plan: RecoveryPlan;
  facts: InputFacts;
  wal: EffectiveWal;
}

/** Names of the bases in messages. */
export const BASE_NAMES: Record<RecoveryBaseKind, string> = {
  database: 'the database',
  'older meta page': 'the previous state of the database (older meta page)',
  'received database': 'the database received from the leader',
  'empty database': 'an empty database',
  backup: 'a backup',
  'salvaged records': 'the salvaged records',
};

/**
 * Plans the state of the member that is the first input; the caller disposes of it. Further inputs may supply its base.
 * Throws `wal.sequence` if the member has no WAL, and otherwise like `planRecovery`.
 */
export async function planMember(
  inputs: readonly [OpenedInput, ...OpenedInput[]],
  options: MemberOptions,
  pacer: Pacer,
): Promise<MemberPlan> {
  if (options.shown !== NO_KEYS) return await planShown(inputs, options, pacer);
  const member = await planShown(inputs, options, pacer).catch(ignoreDataError);
  if (member?.damage.length === 0) return member;
  // Only the records can show the extent of the damage, and a way around it.
  member?.[Symbol.dispose]();
  return await planShown(inputs, { ...options, shown: undefined }, pacer);
}

async function planShown(
  inputs: readonly [OpenedInput, ...OpenedInput[]],
  { shown, ...options }: MemberOptions,
  pacer: Pacer,
): Promise<MemberPlan> {
  const [member] = inputs;
  const { walDir } = member.walFiles;
  requireSegments(walDir);
  const facts = new InputFacts(pacer, shown);
  let files: RecoveryInputs | undefined;
  try {
    const read = await RecoveryInputs.read(inputs, facts);
    files = read;
    const plan = await planRecovery(read, { ...options, keepsGaps: true }, pacer);
    const { wal } = read.wals.find(({ path }) => path === walDir)!;
    const damage = [...(await listDamage(plan, read, member, pacer)), ...listForcedLoss(plan, wal, member)];
    const warnings = [...withoutRepeats(plan, read), ...describeOutcomes(plan, wal, options)];
    const isCurrent = warnings.length + damage.length === 0 && wal.lastIndex <= plan.base.index!;
    return {
      plan,
      rows: narrowRows(plan, facts),
      facts,
      database: openBaseFile(plan, facts),
      wal,
      damage,
      warnings,
      notes: isCurrent ? [] : describeEntries(plan, wal),
      assertUnchanged: () => read.assertUnchanged(),
      [Symbol.dispose]: () => facts[Symbol.dispose](),
    };
  } catch (error) {
    using _ = facts;
    // A concurrent writer explains any other error.
    files?.assertUnchanged();
    throw error;
  }
}

/** Throws the damage of a state that was put together from pieces, or whose database does not fit its WAL. */
export function assertExact({ plan: { obstacle, claim }, damage }: MemberPlan): void {
  if (obstacle) throw obstacle;
  if (claim.source) return;
  const { code, message, where } = damage[0]!;
  throw new CorruptError(code, message, { where });
}

/** Returns the index of the last entry that the rows of a plan reflect, or 0 if it is unknown. */
const lastApplied = ({ replay, base }: RecoveryPlan): number => replay?.to ?? base.index ?? 0;

function narrowRows({ base, rows }: RecoveryPlan, facts: InputFacts): BackendView {
  const { shown } = base.kind === 'database' ? facts.database(base.path).live : {};
  return typeof shown === 'object' ? narrowView(rows, shown) : rows;
}

/** Returns the file under the rows of a plan. */
export function openBaseFile(
  { base: { kind, path } }: Pick<RecoveryPlan, 'base'>,
  facts: InputFacts,
): Database<Source> {
  if (kind === 'empty database' || kind === 'salvaged records') return emptyDatabase(path, '3.6');
  const { file, older } = facts.database(path);
  const source = kind === 'older meta page' ? older!.source : file;
  return databaseIn(source, path, () => new BoltFile(source));
}

async function listDamage(
  plan: RecoveryPlan,
  files: RecoveryInputs,
  member: OpenedInput,
  pacer: Pacer,
): Promise<Finding[]> {
  const where = { file: member.name };
  const lossy = (message: string): Finding => ({ code: 'log.tail', severity: 'lossy', where, message });
  // An empty file holds nothing that etcd could serve in place of the WAL's state.
  const own = files.databases.find(({ name, file }) => name === member.files.database && file.size > 0);
  await own?.check(pacer);
  const found = [plan.obstacle, own?.damage].flatMap((error) => (error ? findingOf(error) : []));
  for (const { name, origin } of files.derived.filter((database) => database.member))
    found.push({ ...lossy(describeUnused(name, origin!)), code: 'agreement.origin' });
  found.push(...plan.losses.map((loss) => findingOfLoss(loss, member.name)));
  if (!plan.claim.source)
    return found.length > 0 ? found : [lossy('the state is built from salvaged records')];
  const endLoss = findMissingEntries(plan, files, member);
  return endLoss
    ? [...found, lossy(`writes after revision ${plan.revision} may be lost: ${endLoss}`)]
    : found;
}

/** Returns the reason why the member may have committed entries after those of the plan. */
function findMissingEntries(
  plan: RecoveryPlan,
  { wals }: RecoveryInputs,
  member: OpenedInput,
): string | undefined {
  const index = lastApplied(plan);
  const snapIndexes = listNames(listMemberFiles(member).snapDir!).map((name) => parseSnapIndex(name) ?? 0);
  const open = wals.find(({ endLoss }) => endLoss !== undefined);
  const ahead = wals.find(({ wal }) => wal.commit > index);
  return (
    describeMissingEntry(
      wals.map(({ wal }) => wal),
      { index, snapIndex: Math.max(0, ...snapIndexes) },
    ) ??
    (open && `${open.path} ${open.endLoss}`) ??
    (ahead && `${ahead.path} has committed entry ${index + 1}, which was not applied`)
  );
}

/** Returns the warnings of a plan, except those that name the damage which the state reports itself. */
function withoutRepeats(
  { warnings, damageWarnings, obstacle }: RecoveryPlan,
  { wals }: RecoveryInputs,
): string[] {
  const reported = wals.find(({ damage }) => obstacle && damage?.where === obstacle.where);
  const repeats = new Set([...damageWarnings, reported?.warning]);
  return warnings.filter((warning) => !repeats.has(warning));
}

/** Returns a sentence for each kind of entry whose outcome depends on the release of etcd. */
export function describeOutcomes(
  { base, replay, rows }: Pick<RecoveryPlan, 'base' | 'replay' | 'rows'>,
  wal: EffectiveWal,
  { targetVersion }: RecoveryOptions,
): string[] {
  if (!replay) return [];
  const version =
    targetVersion ??
    detectDataVersion(
      schemaOfView(rows, base.path, () => {}),
      wal,
    );
  return describeAmbiguous(replay, version);
}

/** Only the member's own database has the writes that `--force-new-cluster` has replaced in the WAL. */
function listForcedLoss({ base, replay }: RecoveryPlan, wal: EffectiveWal, { name }: OpenedInput): Finding[] {
  if (!replay || base.kind === 'database' || replay.from >= wal.lastForcedIndex) return [];
  const message = `--force-new-cluster may have dropped acknowledged writes from the WAL, up to entry ${wal.lastForcedIndex}`;
  return [{ code: 'wal.entry.gap', severity: 'lossy', where: { file: name }, message }];
}

const LOSS_CODES: Partial<Record<Loss['kind'], ErrorCode>> = {
  entries: 'wal.entry.gap',
  'later-writes': 'log.tail',
};

function findingOfLoss({ kind, message, revisions }: Loss, file: string): Finding {
  const code = revisions ? 'mvcc.gap' : (LOSS_CODES[kind] ?? 'agreement.state');
  const consequence = kind === 'revisions' ? `; ${STALE_KEYS}` : '';
  return { code, severity: 'lossy', where: { file }, message: message + consequence };
}

/** Returns one sentence each for the entries that were applied to the base, and for those that were skipped. */
function describeEntries(plan: RecoveryPlan, wal: EffectiveWal): string[] {
  const { base, replay, claim } = plan;
  const to = lastApplied(plan);
  const from = replay?.from ?? to;
  const name = BASE_NAMES[base.kind];
  const applied =
    to > from ? `${nameEntries(from + 1, to)} applied to ${name}` : `the WAL had nothing to add to ${name}`;
  // The losses of any other state describe its entries.
  if (!claim.source) return to > from ? [applied] : [];
  if (wal.lastIndex <= to) return [applied];
  const skipped = `${nameEntries(to + 1, wal.lastIndex)} skipped: not known to be committed`;
  const writeCount = countWrites(wal.entries({ after: to, upTo: wal.lastIndex }));
  const remedy = `${plural(writeCount, 'skipped write')} may have been acknowledged; a backup by save --keep-tail has all`;
  return [applied, skipped, ...(writeCount > 0 ? [remedy] : [])];
}

function nameEntries(first: number, last: number): string {
  return first === last ? `entry ${first} of the WAL was` : `entries ${first} to ${last} of the WAL were`;
}

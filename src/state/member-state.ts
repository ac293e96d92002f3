/** The state of a stopped member, as the planner of `recover` chooses it and its audit judges it. Nothing is written. */
import { isDeepStrictEqual } from 'node:util';
import { entrySize } from '../base/fs/directory.ts';
import type { Source } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { once } from '../base/work/once.ts';
import { isWorthWorker } from '../base/work/worker-job.ts';
import { ConcurrentWal } from '../check/concurrent-wal.ts';
import { ZeroSuspects } from '../check/zeroed-values.ts';
import { CorruptError, type Finding, findingOf, ignoreDataError } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { hasCorruptAlarm } from '../store/schema/state.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
import type { OpenedInput } from '../input/input.ts';
import { detectDataVersion } from '../datadir/data-version.ts';
import type { EffectiveWal, WalEntry } from '../datadir/effective-wal.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { requireSegments } from '../datadir/wal-reading.ts';
import { describeAmbiguous } from './uncertain-requests.ts';
import { type Database, databaseIn } from '../store/database.ts';
import { emptyDatabase } from '../store/empty-database.ts';
import { describeUnused } from '../store/schema/origin.ts';
import { eachRecord } from '../store/mvcc/records.ts';
import { auditResult, auditSoundMember } from '../recovery/audit/audit.ts';
import { findingOfLoss, Judgement } from './judgement.ts';
import { NO_KEYS } from '../check/agreement/subject.ts';
import { narrowView, type ShownPart } from '../recovery/evidence/shown-records.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { BASE_NAMES } from '../recovery/evidence/claim.ts';
import { InputFacts, type WalFacts } from '../recovery/evidence/facts.ts';
import { hashSpans } from '../recovery/evidence/hashed-puts.ts';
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
  /** The damage of the files, and the losses that the planner knows. */
  damage: Finding[];
  judgement: Judgement;
  /** Sentences on the parts that were not used, and on results that may differ from what the member served. */
  warnings: string[];
  /** Sentences on the entries that were applied and skipped. Empty if an undamaged database holds them all. */
  notes: string[];
  /** Throws `backup.changing` if the files have changed since they were opened. */
  assertUnchanged(): void;
}

export interface MemberPlan extends Omit<MemberRows, 'judgement'>, Disposable {
  plan: RecoveryPlan;
  facts: InputFacts;
  wal: EffectiveWal;
  /** Whether some records were left out of the checks. */
  isNarrowed: boolean;
}

export type JudgedMember = MemberPlan & MemberRows;

/** The facts of one member, whose database is walked while another core scans its WAL. */
class MemberFacts extends InputFacts {
  readonly #files: OpenedInput['walFiles'];
  readonly #segmentPaths: string[];
  #wal: Promise<WalFacts> | undefined;

  constructor({ walFiles }: OpenedInput, pacer: Pacer, shown: ShownPart | undefined) {
    super(pacer, shown);
    this.#files = walFiles;
    this.#segmentPaths = listSegments(walFiles.walDir).segments.map(({ path }) => path);
  }

  override wal(segments: readonly Segment[]): Promise<Readonly<WalFacts>> {
    const { database } = this.#files;
    const isOwn = isDeepStrictEqual(
      segments.map(({ path }) => path),
      this.#segmentPaths,
    );
    if (database === undefined || !isOwn || !isWorthWorker(entrySize(database))) return super.wal(segments);
    return (this.#wal ??= this.#scanDuringWalk(segments, database));
  }

  async #scanDuringWalk(segments: readonly Segment[], database: string): Promise<WalFacts> {
    const { file, live } = this.database(database);
    using scan = new ConcurrentWal(file, { walDir: this.#files.walDir, policy: 'salvage' });
    // The facts keep the outcome of the walk, so a failure is thrown where the planner needs them.
    await live.locate().catch(() => {});
    const reading = await scan.read(segments, this.pacer);
    return { ...reading, hashSpans: once(() => hashSpans(reading.wal, this.pacer)) };
  }
}

/** Plans and audits the state of a member; the caller disposes of it. Throws like {@link planMember}. */
export async function judgeMember(
  input: OpenedInput,
  options: MemberOptions,
  pacer: Pacer,
): Promise<JudgedMember> {
  using held = new DisposableStack();
  const planning = planMember(input, options, pacer);
  // Only the records can show the extent of the damage, and a way around it.
  let member = held.use(options.shown === NO_KEYS ? await planning.catch(ignoreDataError) : await planning);
  const isSound = member !== undefined && input.damage.length === 0 && (await isSoundMember(member, options));
  if (!member || (!isSound && member.isNarrowed))
    member = held.use(await planMember(input, { ...options, shown: undefined }, pacer));
  const { plan, facts, wal } = member;
  const context = { facts, disk: input.context.disk };
  const auditing = isSound
    ? auditSoundMember(plan.claim, input, context)
    : auditResult(plan.claim, [input], context);
  const audit = await auditing.catch((error: unknown) => {
    // A concurrent writer explains any other error.
    member.assertUnchanged();
    throw error;
  });
  const tail = (): Iterable<WalEntry> => wal.entries({ after: lastApplied(plan), upTo: wal.lastIndex });
  const owned = held.move();
  return {
    ...member,
    judgement: new Judgement(audit, input.name, tail),
    [Symbol.dispose]: () => owned.dispose(),
  };
}

/** Returns whether nothing gives the audit a reason to read the records. */
async function isSoundMember(member: MemberPlan, { shown }: MemberOptions): Promise<boolean> {
  const { plan, rows, facts, damage, warnings, isNarrowed } = member;
  if (plan.base.kind !== 'database' || damage.length > 0 || warnings.length > 0) return false;
  if (shown === NO_KEYS) return true;
  if (hasCorruptAlarm(schemaOfView(rows, plan.base.path, () => {}))) return false;
  const history = await facts.database(plan.base.path).live.findHistory(plan.rows);
  if (history?.zeroSuspects.hasSeenZeros === false) return true;
  if (!isNarrowed) return false;
  const zeros = new ZeroSuspects();
  await eachRecord(rows, { pacer: facts.pacer }, (record, { value }) => zeros.add(record, value));
  return !zeros.hasSeenZeros;
}

/**
 * Plans the state of a member, which no audit has judged yet; the caller disposes of it. Throws `wal.sequence` if the member
 * has no WAL, and otherwise like `planRecovery`.
 */
export async function planMember(
  member: OpenedInput,
  { shown, ...options }: MemberOptions,
  pacer: Pacer,
): Promise<MemberPlan> {
  const { walDir } = member.walFiles;
  requireSegments(walDir);
  const facts = shown === NO_KEYS ? new InputFacts(pacer, shown) : new MemberFacts(member, pacer, shown);
  let files: RecoveryInputs | undefined;
  try {
    const read = await RecoveryInputs.read([member], facts);
    files = read;
    const plan = await planRecovery(read, { ...options, keepsGaps: true }, pacer);
    const { wal } = read.wals.find(({ path }) => path === walDir)!;
    const damage = await listDamage(plan, read, member, pacer);
    const warnings = [...withoutRepeats(plan, read), ...describeOutcomes(plan, wal, options)];
    const isCurrent = warnings.length + damage.length === 0 && wal.lastIndex <= plan.base.index!;
    return {
      plan,
      rows: narrowRows(plan, facts),
      facts,
      database: openBaseFile(plan, facts),
      wal,
      isNarrowed: read.databases.some((database) => database.facts.live.shown !== undefined),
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
  found.push(...plan.losses.map((loss) => findingOfLoss(loss, member.name, 'agreement.state')));
  const isUnexplained = !plan.claim.source && found.length === 0;
  return isUnexplained ? [lossy('the state is built from salvaged records')] : found;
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
  return [applied, `${nameEntries(to + 1, wal.lastIndex)} skipped: not known to be committed`];
}

function nameEntries(first: number, last: number): string {
  return first === last ? `entry ${first} of the WAL was` : `entries ${first} to ${last} of the WAL were`;
}

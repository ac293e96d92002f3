/**
 * Tries one backup as the base of an earlier point. The point lies in the backup's own history, or in the entries of the
 * input's WAL that follow it. The planner applies those without their compactions, so the result has every revision since.
 * If the input has a WAL, only the audit can prove that both are of one history.
 */
import type { Disk } from '../base/fs/disk.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, ignoreDataError } from '../errors.ts';
import type { OpenedInput } from '../input/input.ts';
import { auditResult } from '../recovery/audit/audit.ts';
import type { RecoveryClaim } from '../recovery/evidence/claim.ts';
import type { InputFacts } from '../recovery/evidence/facts.ts';
import type { ResolvedUntil, Until } from '../recovery/evidence/until.ts';
import { RecoveryInputs } from '../recovery/planner/inputs/inputs.ts';
import { type HistoryPlan, planHistory } from '../recovery/planner/plan.ts';
import { AtRevision } from '../store/mvcc/at-revision.ts';
import { EMPTY_STORE_REVISION } from '../store/mvcc/newest-revision.ts';
import { Judgement } from './judgement.ts';
import { describeOutcomes, type MemberRows, openBaseFile } from './member-state.ts';
import { sampleOverlap } from './overlap.ts';
import { type Misses, peekAtBackup, placePoint, type Span } from './past-search.ts';

export interface Past extends MemberRows, Disposable {
  /** The backup, its revision, and whether pieces continue it. Undefined if the WAL is complete, and needs none. */
  base: { path: string; revision: number; hasPieces: boolean } | undefined;
  /** The files that this backup includes. */
  includedFiles?: OpenedInput['includedFiles'] | undefined;
  /** The point of the request. */
  point: ResolvedUntil | undefined;
  /** A sentence on the sources. */
  origin: string;
  /** Whether the audit has no doubt about the sources. */
  isProven: boolean;
  compactRevision: number;
  takenAtMs: number;
}

/** After `later`, an older backup may hold the point. After `earlier`, none can. */
export type BaseOutcome = Past | 'later' | 'earlier';

export interface Search {
  backups: string;
  until: Until | undefined;
  isFolder: boolean | undefined;
  isWhole?: boolean | undefined;
  /** Selects the backups whose own history is wanted. The WAL is then not applied. */
  isWanted?: (backup: Span) => boolean;
  own: Span;
  /** The input, or a copy if it runs, with the WALs that lead to it: the joined pieces, and then its own. */
  member: { input: OpenedInput; wals: OpenedInput[] } | undefined;
  facts: InputFacts;
  misses: Misses;
  pacer: Pacer;
  disk: Disk;
}

interface Planned {
  plan: HistoryPlan;
  files: RecoveryInputs;
  span: Span;
}

/** Tries a backup, or else the empty database. Throws if it is damaged, or of another history. */
export async function tryBase(backup: OpenedInput | undefined, search: Search): Promise<BaseOutcome> {
  const { own, until, isWhole, isWanted, facts, misses, pacer } = search;
  const alone = backup && (await peekAtBackup(backup, facts));
  if (alone && isWanted?.(alone.span) === false) return 'later';
  const overlap = alone && sampleOverlap(own, alone.span, pacer);
  if (overlap?.isContradicted) throw await noteRival(backup!, alone!.span, search);
  // This spares the check and the replay of a backup that is too new.
  if (alone && until && !('deletedKey' in until) && (await placePoint(until, alone.span, pacer)) === 'later')
    return await misses.add('later', alone.span);

  const linked = isWanted ? undefined : await planLinked(backup, search);
  if (!linked && (!alone || isWhole)) return 'earlier';
  const planned = linked ?? { ...alone!, plan: await planHistory(alone!.files, {}, pacer) };
  const { plan, files, span } = planned;
  if (span.revision < plan.base.revision) return 'later';
  // The backups of one folder can be so far apart that they have no record in common.
  const isRelated = overlap?.hasCommonRecord || (search.isFolder && overlap?.hasCommonMember);
  if (!search.member && !isRelated) throw otherHistory('it has no record in common with');
  const point = until && (await placePoint(until, span, pacer));
  // An older backup without a WAL can hold a deletion, but not the last one.
  if (point === 'later' && search.member && !linked && 'deletedKey' in until!)
    return await misses.add('earlier', span);
  if (typeof point === 'string') return await misses.add(point, span);

  const judgement = await judge({ ...planned, point }, backup, search);
  if (backup && judgement.losses.some(({ kind }) => kind === 'history'))
    throw await noteRival(backup, span, search);
  const hasPieces = linked !== undefined && search.member!.wals[0]!.isOfPieces;
  const base = backup && { path: backup.name, revision: plan.base.revision, hasPieces };
  const sources = [
    base?.path ?? [],
    span.wal && plan.replay ? (hasPieces ? 'the pieces' : 'the WAL') : [],
  ].flat();
  return {
    base,
    includedFiles: backup?.includedFiles,
    point,
    origin: sources.join(' and '),
    plan: { revision: span.revision, replay: plan.replay },
    rows: linked ? span.rows : plan.rows,
    database: openBaseFile(plan, facts),
    wal: span.wal,
    compactRevision: span.compactRevision,
    takenAtMs: span.takenAtMs,
    damage: [],
    judgement,
    isProven: judgement.losses.length === 0,
    warnings: span.wal ? describeOutcomes(plan, span.wal, {}) : [],
    notes: [],
    assertUnchanged: () => files.assertUnchanged(),
    [Symbol.dispose]() {},
  };
}

/** Returns undefined unless the WAL leads from the base to the newest revision of the input. */
async function planLinked(
  backup: OpenedInput | undefined,
  { member, own, facts, pacer }: Search,
): Promise<Planned | undefined> {
  if (!member) return undefined;
  const files = await RecoveryInputs.read([member.wals, backup ?? []].flat(), facts);
  // The database of the input shows which entries are committed, and the rest is cut off below.
  const plan = await planHistory(files, { keepTail: true }, pacer).catch(ignoreDataError);
  const { revision } = own;
  const isOnBase = (plan?.base.kind === 'empty database') === (backup === undefined);
  if (!plan || !isOnBase || plan.revision < revision) return undefined;
  const rows = revision < plan.revision ? new AtRevision(plan.rows, revision) : plan.rows;
  const { compactRevision } = plan.base;
  const { wal } = files.wals.find((each) => each.wal.termAt(plan.base.index! + 1)) ?? files.wals[0]!;
  return {
    plan,
    files,
    span: { rows, revision, compactRevision, wal, takenAtMs: own.takenAtMs },
  };
}

/** Audits the history against the member. Without a WAL, the backup alone answers for a point. */
async function judge(
  { plan: { base, rows }, span, point }: Planned & { point: ResolvedUntil | undefined },
  backup: OpenedInput | undefined,
  { member, own, isWanted, facts, disk }: Search,
): Promise<Judgement> {
  if (!member) {
    // A part of a history is joined to the input, and only common revisions can show that both have the same one.
    const isUnproven = isWanted !== undefined && span.revision <= own.compactRevision;
    const message = `nothing proves that ${backup!.name} is of the history of the input, which has compacted all of it`;
    return new Judgement(
      { losses: isUnproven ? [{ kind: 'unproven', message }] : [], keys: [] },
      backup!.name,
    );
  }
  // Without a point, the reader shows the whole history of the backup.
  const revision = point?.revision ?? Math.max(span.compactRevision, EMPTY_STORE_REVISION);
  const claim: RecoveryClaim = {
    source: backup ? { kind: 'live', path: base.path } : { kind: 'empty' },
    ...(span.wal
      ? { rows, keepsHistory: true, keepTail: true }
      : { rows: new AtRevision(rows, revision), until: { revision } }),
  };
  const pieces = member.wals.filter(({ isOfPieces }) => isOfPieces);
  const inputs = [backup?.name === member.input.name ? [] : member.input, pieces, backup ?? []].flat();
  const audit = await auditResult(claim, inputs, { facts, disk });
  return new Judgement(audit, (backup ?? member.input).name);
}

/** Returns the error for a backup that the input contradicts, and notes whether it holds the point. */
async function noteRival(
  backup: OpenedInput,
  span: Span,
  { until, misses, pacer }: Search,
): Promise<CorruptError> {
  if (until && typeof (await placePoint(until, span, pacer)) === 'object') misses.addRival(backup.name);
  return otherHistory('it is of another history than');
}

const otherHistory = (problem: string): CorruptError =>
  new CorruptError('agreement.cluster', `${problem} the input`);

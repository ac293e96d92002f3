/**
 * Decides what a recovery may claim. The verdict is PARTIAL unless every step of the proof succeeds. This folder judges
 * the facts itself and imports nothing from the planner, so a mistake there can cost data, but cannot hide the loss.
 * `../README.md` explains the proof.
 */
import { countsAsDamage } from '../../check/outcome.ts';
import type { OpenedInput } from '../../input/input.ts';
import { placeState } from '../evidence/comparison.ts';
import type { AffectedKey, Loss } from '../evidence/losses.ts';
import type { RevisionRange } from '../evidence/ranges.ts';
import type { RecoveryClaim } from '../evidence/claim.ts';
import type { InputFacts } from '../evidence/facts.ts';
import { auditAbsentWrites, auditDroppedPuts } from './absent-writes.ts';
import {
  type AuditCase,
  type CheckedSource,
  isIntact,
  type LossesAndLimits,
  type LossOrLimit,
  nameKeys,
  nameWrittenKeys,
  type ProvenSource,
  type Rivalry,
} from './case.ts';
import { auditBeforeTail, auditDatabases } from './databases.ts';
import { nameDisputedKeys } from './disputed-keys.ts';
import { auditEarlierSpans } from './earlier-spans.ts';
import { auditEnd, type WalEnds } from './end.ts';
import { auditEarlyLeases, auditGoal, auditRollback, isRolledBack, type SearchedHistory } from './goal.ts';
import { auditBounds, holeRevisions } from './holes.ts';
import { type LocatedDamage } from '../evidence/located-damage.ts';
import { auditRestarts } from './restarts.ts';
import { auditRestores } from './restores.ts';
import { auditUnlinkedSource } from './same-history.ts';
import { auditSecondSource } from './second-source.ts';
import { type Proof, proveSource, stateBeforeTail } from './source.ts';
import { auditV2Keys } from './v2-keys.ts';
import { auditAlarms, auditLeaseTtls, auditValues, auditZeroedValues } from './values.ts';
import { type ScannedDatabase, Scans } from './scans.ts';
import { type ResultScan, scanResult } from './result-scan.ts';

/**
 * - `CONSISTENT`: the cluster had this state, and no input suggests a later one. With `--until`: the state at that point.
 * - `PARTIAL`: something is lost, guessed or unexplained.
 */
export type RecoveryVerdict = 'CONSISTENT' | 'PARTIAL';

export interface Audit extends Pick<AuditRecord, 'losses' | 'keys' | 'limits' | 'doubt' | 'guessedIndex'> {
  verdict: RecoveryVerdict;
  /** The voters whose WALs end at the result. Undefined with `--until`, and if no WAL reaches the result. */
  walEnds?: WalEnds | undefined;
  /** Number of live values that no checksum and no second copy cover. Undefined if nothing bounds the loss. */
  uncoveredCount: number | undefined;
  /** The databases that are damaged by their own evidence. */
  damaged: Array<{ name: string; damage: string }>;
  /** The undamaged databases that may be of another history than a proven result. */
  foreignFiles?: string[] | undefined;
  /** The revisions of damaged pages whose records were all rebuilt from the WAL. */
  rebuilt?: RevisionRange[] | undefined;
  /** Whether the result is the state after a committed entry, so that a WAL can continue it. */
  isExact: boolean;
}

const NO_SOURCE: Loss = {
  kind: 'unproven',
  message: 'any key may be wrong or missing: the result has no undamaged source, so nothing confirms it',
  isOfAnyKey: true,
};

/**
 * Audits a result against its inputs. `unreadable` has a sentence for each input that could not be opened. Damage is part
 * of the verdict, and is never thrown.
 */
export async function auditResult(
  claim: RecoveryClaim,
  inputs: readonly OpenedInput[],
  context: Pick<AuditCase, 'disk'> & { facts: InputFacts; unreadable?: readonly string[] },
): Promise<Audit> {
  const { unreadable = [], facts } = context;
  using _ = facts.pacer.step('auditing');
  // One damaged file cannot confirm or contradict what was salvaged from it.
  const isAlone = !claim.source && inputs.length === 1 && inputs[0]!.isFile && unreadable.length === 0;
  return isAlone ? await auditAlone(claim, inputs[0]!, facts) : await auditInputs(claim, inputs, context);
}

/**
 * Runs only the obligation that the end is stated, which needs no pass over the records. The others hold if the result is a
 * member's undamaged database that agrees with its undamaged WAL, plus entries whose outcome is certain.
 */
export async function auditSoundMember(
  claim: RecoveryClaim,
  member: OpenedInput,
  { facts, disk }: Parameters<typeof auditResult>[2],
): Promise<Pick<Audit, 'losses' | 'keys'>> {
  const scans = await Scans.read([member], facts);
  const audit = createCase(claim, { scans, pacer: facts.pacer, disk });
  const { index, term = scans.wals[0]?.wal.termAt(index) } = audit.result;
  const result = { ...audit.result, term };
  const proven = { result, committed: result, ownWals: new Set(scans.wals), isProven: true };
  const record = new AuditRecord();
  await record.take(auditEnd({ ...audit, ...proven, anchors: new Map() }));
  return record;
}

async function auditAlone(claim: RecoveryClaim, input: OpenedInput, facts: InputFacts): Promise<Audit> {
  const { pacer } = facts;
  const record = new AuditRecord();
  const path = input.damage.some(countsAsDamage) ? undefined : claim.salvagedFrom;
  const located = path === undefined ? undefined : await facts.database(path).locateOnly(pacer);
  const audit = { claim, result: placeState(claim.rows, 'the result'), pacer };
  const scanned = await scanResult({ ...audit, wals: [], ownWals: new Set(), located });
  await record.take(auditZeroedValues(claim.rows, [], scanned));
  const uncoveredCount = await record.take(auditSalvage(located, audit, scanned));
  const { losses, keys } = record;
  return { verdict: 'PARTIAL', losses, keys, limits: [], uncoveredCount, damaged: [], isExact: false };
}

async function auditInputs(
  claim: RecoveryClaim,
  inputs: readonly OpenedInput[],
  { unreadable = [], facts, disk }: Parameters<typeof auditResult>[2],
): Promise<Audit> {
  const scans = await Scans.read(inputs, facts);
  scans.unreadable.push(...unreadable);
  const setting = { scans, pacer: facts.pacer, disk };
  const { source: _, ...audit } = (await auditFilled(claim, setting)) ?? (await auditClaim(claim, setting));
  return audit;
}

/** Returns the audit of a salvage if it equals the damaged database, with its holes filled, plus the later entries. */
async function auditFilled(claim: RecoveryClaim, setting: Setting): Promise<ClaimAudit | undefined> {
  const { salvagedFrom: path, until } = claim;
  if (path === undefined || until) return undefined;
  const record = new AuditRecord();
  const proof = await record.take(
    proveSource(createCase({ ...claim, source: { kind: 'filled', path } }, setting)),
  );
  // After a guessed outcome, the proof has not compared the rows.
  return proof.source && record.guessedIndex === undefined ? await auditProof(record, proof) : undefined;
}

/** Bounds the loss of a result without a source, if the damage of its database is located. */
async function* auditSalvage(
  located: LocatedDamage | undefined,
  audit: Parameters<typeof auditBounds>[1],
  { marks }: ResultScan,
): LossesAndLimits<number | undefined> {
  const { intactRows } = located ?? {};
  if (intactRows) return yield* auditBounds({ ...located!, intactRows }, audit, marks!);
  yield { loss: NO_SOURCE };
  return undefined;
}

type Setting = Pick<AuditCase, 'scans' | 'pacer' | 'disk'>;
type ClaimAudit = Audit & Pick<SearchedHistory, 'source'>;

/** The losses and limits that the rules have yielded so far. */
class AuditRecord {
  readonly losses: Loss[] = [];
  readonly keys: AffectedKey[] = [];
  readonly limits: string[] = [];
  readonly rivals = new Map<ScannedDatabase, Rivalry>();
  readonly refuted = new Map<ScannedDatabase, string>();
  readonly foreignFiles = new Set<string>();
  doubt?: string | undefined;
  guessedIndex?: number | undefined;
  committedIndex: number | undefined;

  add({
    loss,
    keys = [],
    limit,
    doubt,
    guessedIndex,
    committedIndex,
    rival,
    refuted,
    foreign,
  }: LossOrLimit): void {
    if (loss) this.losses.push(loss);
    for (const key of keys) this.keys.push(key);
    if (limit) this.limits.push(limit);
    if (rival) this.rivals.set(rival.database, rival.rivalry);
    if (refuted) this.refuted.set(refuted.database, refuted.contradiction);
    const other = rival?.rivalry === 'foreign' ? rival.database : foreign;
    if (other && isIntact(other)) this.foreignFiles.add(other.name);
    this.doubt ??= doubt;
    this.guessedIndex ??= guessedIndex;
    this.committedIndex ??= committedIndex;
  }

  /** Adds the losses and limits of a rule, and returns what it has established. */
  async take<Result>(rule: Iterable<LossOrLimit> | LossesAndLimits<Result>): Promise<Result> {
    const steps = (async function* () {
      return (yield* rule) as Result;
    })();
    for (;;) {
      const step = await steps.next();
      if (step.done) return step.value;
      this.add(step.value);
    }
  }
}

function createCase(claim: RecoveryClaim, setting: Setting): AuditCase {
  return {
    ...setting,
    claim,
    result: placeState(claim.rows, 'the result'),
    ownWals: new Set(),
    isBounded: false,
  };
}

async function auditClaim(claim: RecoveryClaim, setting: Setting): Promise<ClaimAudit> {
  const [record, audit] = [new AuditRecord(), createCase(claim, setting)];
  return await auditProof(record, claim.source ? await record.take(proveSource(audit)) : { audit });
}

/** Runs the obligations that follow the proof of the source, as `../README.md` lists them. */
async function auditProof(record: AuditRecord, proof: Proof): Promise<ClaimAudit> {
  const { source } = proof;
  const { claim, result, scans, pacer, disk } = proof.audit;
  const salvaged = claim.source ? undefined : scans.databases.find(({ name }) => name === claim.salvagedFrom);
  const located = await salvaged?.locate();
  const audit = { ...proof.audit, isBounded: located?.intactRows !== undefined };
  const scanned = await scanResult({ ...audit, wals: scans.wals, source, located });
  await record.take(auditZeroedValues(result.rows, scans.wals, scanned));
  const isExact = source !== undefined && record.limits.length === 0 && !isRolledBack(source, audit);
  const confirmedRevision = await record.take(auditDatabases(audit, source));
  const { committedIndex } = record;
  const hasTail = source !== undefined && committedIndex !== undefined;
  const committed = hasTail ? await stateBeforeTail(source, committedIndex, audit) : result;
  if (hasTail && record.losses.length === 0) await record.take(auditBeforeTail(audit, source, committed));
  let uncoveredCount =
    source && (await auditSource(record, audit, { ...source, confirmedRevision }, scanned));
  const walEnds = await record.take(
    auditEnd({ ...audit, isProven: source !== undefined, committed, anchors: scanned.anchors }),
  );
  await record.take(auditV2Keys(audit));
  if (source) {
    const whole = { ...claim, ...claim.searched, until: undefined, keepsHistory: true };
    await record.take(auditGoal(audit, () => auditClaim(whole, { scans, pacer, disk })));
    await record.take(auditRollback(audit, source));
    await record.take(auditEarlyLeases(audit, source));
  }
  if (!claim.source) uncoveredCount = await record.take(auditSalvage(located, audit, scanned));
  await nameAffectedKeys(record, audit, source, scanned);
  const { losses, keys, limits, doubt, guessedIndex, refuted } = record;
  const isProven = source !== undefined && losses.length === 0 && keys.length === 0;
  const verdict = isProven ? 'CONSISTENT' : 'PARTIAL';
  const damaged = scans.databases.flatMap((database) => {
    const damage = database.damage ?? refuted.get(database);
    return damage ? { name: database.name, damage } : [];
  });
  return {
    verdict,
    walEnds,
    losses,
    keys,
    limits,
    doubt,
    guessedIndex,
    uncoveredCount,
    damaged,
    foreignFiles: source ? [...record.foreignFiles] : [],
    rebuilt:
      claim.source?.kind === 'filled'
        ? holeRevisions(source!.locatedDamage!.holes, source!.revision)
        : undefined,
    isExact: isExact && isProven,
    source,
  };
}

/** Looks for signs that the source is wrong. Returns the number of its live values that nothing confirms. */
async function auditSource(
  record: AuditRecord,
  audit: AuditCase,
  proven: CheckedSource,
  scanned: ResultScan,
): Promise<number> {
  let source = proven;
  await record.take(auditRestarts(audit, source));
  await record.take(auditRestores(audit, source));
  await record.take(auditUnlinkedSource(audit, source));
  if (source.scan?.isSealed === false) {
    await record.take(auditEarlierSpans(audit, source));
    await record.take(auditLeaseTtls(audit, source));
    // A rollback takes all its rows from the source, so the derivation must reach that.
    const target = isRolledBack(source, audit) ? { ...audit, result: source } : audit;
    source = { ...source, ...(await record.take(auditSecondSource(target, source))) };
  }
  const uncoveredCount = await record.take(auditValues(audit, source, scanned));
  await record.take(auditAbsentWrites(audit, source));
  await record.take(auditDroppedPuts(audit, source));
  record.doubt ??= source.scan?.origin?.doubt;
  if (record.doubt !== undefined) record.add({ limit: record.doubt });
  await record.take(auditAlarms(audit, source));
  return uncoveredCount;
}

/** Names the keys that the losses put in doubt. */
async function nameAffectedKeys(
  record: AuditRecord,
  audit: AuditCase,
  source: ProvenSource | undefined,
  { copies }: ResultScan,
): Promise<void> {
  const { losses, committedIndex, rivals } = record;
  if (losses.length === 0) return;
  // Another leader may have replaced the entries that are not committed.
  if (committedIndex !== undefined)
    record.add(nameWrittenKeys(audit.scans.wals, { after: committedIndex, upTo: Infinity }, 'uncommitted'));
  await record.take(nameDisputedKeys(audit, source, rivals));
  if (copies) record.add(nameKeys(await copies.findKeys(audit.result.rows, audit.pacer), 'conflict'));
}

/** Plans and audits a recovery of inputs that are open. It creates no file. */
import { Pacer } from '../base/work/pacer.ts';
import { type CorruptError, ignoreDataError, ToolError } from '../errors.ts';
import { ALARM_TYPE } from '../format/proto/rpcpb.ts';
import type { Context } from '../context.ts';
import type { OpenedInput } from '../input/input.ts';
import { readTakenAtMs } from '../input/taken-at.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { type Audit, auditResult } from './audit/audit.ts';
import { InputFacts } from './evidence/facts.ts';
import { RecoveryInputs } from './planner/inputs/inputs.ts';
import { DifferentHistories } from './planner/pages/record-set.ts';
import {
  type PlannerOptions,
  planRecovery,
  type RecoveryOptions,
  type RecoveryPlan,
} from './planner/plan.ts';
import { type AffectedKey, distinct, groupByUncertainty, type Loss, LOSS_KINDS } from './evidence/losses.ts';
import { describeRanges, subtractRanges } from './evidence/ranges.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { Overlay } from '../store/backend/overlay.ts';
import { type LiveCounts, MvccStore } from '../store/mvcc/store.ts';
import { viewSource } from '../store/rewrite.ts';
import { encodeOrigin, ORIGIN_KEY } from '../store/schema/origin.ts';
import { hasCorruptAlarm, type SchemaState } from '../store/schema/state.ts';
import { compareVersions, knownVersion, type Version } from '../store/versions.ts';
import { groupByHistory, planHistories, withHistories } from './recover-histories.ts';
import { lacksOnlyTail, originOfResult, type RecoverReport, type KnownLosses } from './recover-summary.ts';
import type { BackupContent } from '../output/write-backup.ts';

export interface OpenedOptions extends RecoveryOptions {
  /** A sentence for each input that was not opened. */
  unreadable?: readonly string[];
  skipped?: readonly string[];
  /** Returns the error to throw as soon as the verdict is certain to be PARTIAL. */
  refusal?: ((known: KnownLosses, obstacle: CorruptError | undefined) => ToolError) | undefined;
  /** Whether the inputs end at a point on purpose. */
  isEarlier?: boolean;
  /** Returns the losses of a result that only the names of the inputs show. */
  findLosses?: (reached: { index: number; revision: number }) => Loss[];
}

/** An audited result that is not written yet. It reads from the inputs until it is disposed of. */
export interface Recovery extends Disposable {
  report: RecoverReport;
  /** The result, without an origin record of this recovery. */
  rows: BackendView;
  /** The facts about the inputs, and the WAL that holds the last entry of the result. */
  facts: InputFacts;
  wal: EffectiveWal | undefined;
  /** Size of the databases and of the WAL records that were read. */
  inputBytes: number;
  affectedKeys(): Iterable<AffectedKey>;
  /** Frees memory for writing the backup. `affectedKeys` must not be called afterwards. */
  releaseKeys(): void;
  /** Counts the keys of the result. Unless its replay has done that, it reads all records. */
  countLive(): Promise<LiveCounts>;
  memberCount: number;
  /** Index of the last entry in any WAL. */
  lastIndex: number;
  /** The cluster of the WALs, and the term of the result's last entry, if a WAL holds that. */
  clusterId: bigint | undefined;
  term: number | undefined;
  /** Returns the content of the backup, with `command` in its origin record. */
  toBackup(command: string): BackupContent;
  /** Throws `backup.changing` if an input has changed since it was opened. */
  assertUnchanged(): void;
}

/** Plans and audits a recovery; the caller disposes of it. Throws like `recover`. */
export async function openRecovery(
  inputs: readonly OpenedInput[],
  options: OpenedOptions,
  context: Context,
): Promise<Recovery> {
  try {
    return await openOneHistory(inputs, options, context);
  } catch (error) {
    if (!(error instanceof DifferentHistories)) throw error;
    throw await withHistories(error, inputs, options, new Pacer({ signal: context.signal }));
  }
}

async function openOneHistory(
  inputs: readonly OpenedInput[],
  options: OpenedOptions,
  context: Context,
): Promise<Recovery> {
  const { signal, progress, disk } = context;
  const { unreadable = [], skipped = [] } = options;
  const pacer = new Pacer({ signal, progress: progress?.('reading') });
  const facts = new InputFacts(pacer);
  const recoveryInputs = await RecoveryInputs.read(inputs, facts).catch((error: unknown) => {
    using _ = facts;
    throw error;
  });
  try {
    const planning = { ...options, takenAtMs: Math.max(...inputs.map(readTakenAtMs)) };
    const { plan, audit } = await planAndAudit(recoveryInputs, inputs, planning, { unreadable, facts, disk });
    const { base, replay, revision, until } = plan;
    const losses = mergeLosses(plan.losses, audit.losses);
    const verdict = losses.length > 0 ? 'PARTIAL' : audit.verdict;
    function* affectedKeys(): Generator<AffectedKey> {
      yield* audit.keys.filter(isZeroed);
      if (verdict === 'PARTIAL') yield* plan.affectedKeys(audit.guessedIndex);
      yield* distinct(audit.keys.filter((key) => !isZeroed(key)));
    }
    // The planner checks only the databases that it may need.
    const mentioned = recoveryInputs.databases.flatMap(({ name, damage, live }) =>
      damage || !live ? name : [],
    );
    const unmentioned = audit.damaged.flatMap(({ name, damage }) =>
      mentioned.includes(name) ? [] : `${name} is damaged: ${damage}`,
    );
    const rebuilt = audit.rebuilt?.length
      ? [`the WAL has supplied every record of the damaged pages: ${describeRanges(audit.rebuilt)}`]
      : [];
    const schema = schemaOfView(plan.rows, base.path, () => {});
    const histories = await planHistories(groupByHistory(inputs, audit.foreignFiles ?? []), options, pacer);
    const report: RecoverReport = {
      paths: inputs.map(({ name }) => name),
      laterPaths: recoveryInputs.namesBeyond(revision),
      downgradedVersion: findDowngradedVersion(schema),
      verdict,
      walEnds: audit.walEnds,
      limits: audit.limits,
      doubt: audit.doubt,
      uncoveredCount: audit.uncoveredCount,
      base,
      replay,
      revision,
      until,
      sources: await plan.countSources(),
      origin: plan.origin,
      losses,
      histories: histories.length > 1 ? histories : [],
      affected: groupByUncertainty(affectedKeys()),
      warnings: [
        ...skipped,
        ...unreadable,
        ...plan.warnings,
        ...unmentioned,
        ...rebuilt,
        ...listRestoreWarnings(schema),
      ],
      backup: undefined,
      tookMs: 0,
    };
    if (verdict === 'PARTIAL' && options.refusal) throw options.refusal(report, plan.obstacle);
    const inputBytes = recoveryInputs.sizeBytes;
    const wals = recoveryInputs.wals.map(({ wal }) => wal);
    const index = schema.consistentIndex ?? 0;
    const wal = wals.find((each) => each.termAt(index) !== undefined);
    const toBackup = (command: string): BackupContent => {
      const rows = new Overlay(plan.rows);
      const origin = originOfResult(report, audit, { command, earlier: plan.origin });
      origin.isEarlier ||= options.isEarlier;
      rows.put('meta', Buffer.from(ORIGIN_KEY), encodeOrigin(origin, { ...schema, revision }));
      return { open: () => viewSource(rows, inputBytes), inputBytes };
    };
    const assertUnchanged = (): void => recoveryInputs.assertUnchanged();
    return {
      report,
      rows: plan.rows,
      facts,
      wal,
      inputBytes,
      memberCount: schema.members.length,
      lastIndex: Math.max(0, ...wals.map((wal) => wal.lastIndex)),
      clusterId: wals[0]?.reader.metadata?.clusterId,
      term: wal?.termAt(index),
      countLive: async () =>
        verdict === 'CONSISTENT' && replay?.revision === revision
          ? replay.live
          : (await MvccStore.open(new Overlay(plan.rows), pacer)).countLive(),
      affectedKeys,
      releaseKeys: plan.releaseKeys,
      toBackup,
      assertUnchanged,
      [Symbol.dispose]: () => facts[Symbol.dispose](),
    };
  } catch (error) {
    using _ = facts;
    // A concurrent writer explains any other error.
    recoveryInputs.assertUnchanged();
    throw error;
  }
}

/** Returns a sentence for each alarm of a result, and each flag that its restore needs. */
function listRestoreWarnings(schema: SchemaState): string[] {
  const warnings: string[] = [];
  if (hasCorruptAlarm(schema))
    warnings.push('alarm CORRUPT is active in the result, so restore needs --accept-loss');
  if (schema.alarms.some(({ alarm }) => alarm === ALARM_TYPE.nospace))
    warnings.push('alarm NOSPACE is active in the result, so it is read-only after a restore');
  const version = findDowngradedVersion(schema);
  if (version)
    warnings.push(
      `the cluster version is below the storage version, so restore needs --target-version ${version}`,
    );
  return warnings;
}

/** Returns the cluster version if it is below the storage version. */
function findDowngradedVersion({ clusterVersion, storageVersion }: SchemaState): Version | undefined {
  const [cluster, storage] = [clusterVersion, storageVersion].map((version) => knownVersion(version ?? ''));
  return cluster && storage && compareVersions(cluster, storage) < 0 ? cluster : undefined;
}

/** Throws `mvcc.future` if the inputs are whole, and end before the point that `until` names. */
async function planAndAudit(
  recoveryInputs: RecoveryInputs,
  inputs: readonly OpenedInput[],
  options: OpenedOptions & PlannerOptions,
  context: Parameters<typeof auditResult>[2],
): Promise<{ plan: RecoveryPlan; audit: Audit }> {
  const plan = await planRecovery(recoveryInputs, options, context.facts.pacer);
  const { claim, end, until } = plan;
  // The audit withdraws no loss. But only the audit can tell whether `--keep-tail` would avoid every loss.
  if (options.refusal && plan.losses.length > 0 && !lacksOnlyTail(plan))
    throw options.refusal({ base: plan.base, losses: mergeLosses(plan.losses, []) }, plan.obstacle);
  const audit = await auditResult(
    end === undefined ? claim : { ...claim, until: undefined },
    inputs,
    context,
  );
  // If nothing proves the same history for a backup and the WAL, the intact pages of the member's own database may still bound the loss.
  const hasMember = recoveryInputs.databases.some(({ member }) => member);
  if (plan.base.kind === 'backup' && !options.prefersMembers && hasMember && !until && !isBounded(audit)) {
    const own = await planAndAudit(
      recoveryInputs,
      inputs,
      { ...options, refusal: undefined, prefersMembers: true },
      context,
    ).catch(ignoreDataError);
    if (own && own.plan.revision >= plan.revision && isBounded(own.plan) && isBounded(own.audit)) return own;
  }
  const named =
    options.findLosses?.({ index: plan.replay?.to ?? plan.base.index ?? 0, revision: plan.revision }) ?? [];
  audit.losses.unshift(...named);
  if (end !== undefined && audit.verdict !== 'PARTIAL' && named.length === 0)
    throw new ToolError('mvcc.future', `${until} is in the future: the inputs end at ${end}`);
  if (end !== undefined)
    audit.losses.push({
      kind: 'later-writes',
      message: `${until} was not reached: the result ends at ${end}`,
    });
  return { plan, audit };
}

const isBounded = ({ losses }: Pick<Audit, 'losses'>): boolean =>
  losses.every(({ kind, isOfAnyKey }) => !isOfAnyKey && kind !== 'history');

/** The summary gives the first reason of each key, and this one is certain. */
const isZeroed = ({ doubt }: AffectedKey): boolean => doubt === 'zeroed-object';

const KIND_ORDER = Object.keys(LOSS_KINDS);

/** Sorts the losses: first those of any key, then by kind. Drops the planner's doubts about revisions for which the audit states a loss. */
function mergeLosses(planned: readonly Loss[], audited: readonly Loss[]): Loss[] {
  const stated = audited.flatMap(({ revisions = [] }) => revisions);
  const isRepeated = ({ kind, revisions }: Loss): boolean =>
    kind !== 'revisions' && revisions !== undefined && subtractRanges(revisions, stated).length === 0;
  const losses = [...planned.filter((loss) => !isRepeated(loss)), ...audited];
  const rank = ({ kind, isOfAnyKey }: Loss): number =>
    KIND_ORDER.indexOf(kind) + (isOfAnyKey ? 0 : KIND_ORDER.length);
  return losses.sort((a, b) => rank(a) - rank(b));
}

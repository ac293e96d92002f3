/** `recover`: writes a verified backup from damaged databases, data directories, backups and WALs. */
import { realpathSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { disposableList } from '../base/closing.ts';
import { render } from '../base/text/render.ts';
import { isThere, nearestExisting } from '../base/fs/directory.ts';
import { rollBack, type StagedFile, stageFile } from '../base/fs/staging.ts';
import { Pacer } from '../base/work/pacer.ts';
import {
  affectedBy,
  CorruptError,
  ignoreDataError,
  ToolError,
  UnsupportedError,
  UsageError,
} from '../errors.ts';
import { ALARM_TYPE } from '../format/proto/rpcpb.ts';
import {
  type BackupList,
  backupsBesideWal,
  listInputs,
  type ListOptions,
  looksLikeBackup,
  noBackupError,
  type SkippedFile,
} from '../input/backup-list.ts';
import { assertChosen, chooseInList } from '../input/newest-backup.ts';
import type { Context } from '../context.ts';
import { openDamagedInput } from '../input/damaged-input.ts';
import { hasDatabaseRemains } from '../input/file-cause.ts';
import type { OpenedInput } from '../input/input.ts';
import { isNamedAsText } from '../backups/layouts.ts';
import { listMemberFiles, mayHoldData } from '../input/member-files.ts';
import { type JoinedPieces, joinPiecesSince, readDestination } from '../input/pieces.ts';
import { readTakenAtMs } from '../input/taken-at.ts';
import { isS3Url } from '../input/s3/url.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { OutputFile } from '../output/file.ts';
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
import { viewSource } from '../store/rewrite.ts';
import { encodeOrigin, ORIGIN_KEY } from '../store/schema/origin.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { compareVersions, knownVersion, type Version } from '../store/versions.ts';
import { assertAbsent, assertOutside } from '../output/path.ts';
import { groupByHistory, planHistories, withHistories } from './recover-histories.ts';
import {
  affectedJson,
  lacksOnlyTail,
  originOfResult,
  type RecoverReport,
  type KnownLosses,
} from './recover-summary.ts';
import { writeBackup, type WrittenBackup } from '../output/write-backup.ts';
import { openRunningCopy, openRunningSource } from '../output/capture/running-copy.ts';

/** A smaller file, such as the token of k3s, cannot hold a page of keys. */
const STRAY_BYTES_MAX = 4096;

export interface RecoveryRequest extends RecoveryOptions, ListOptions {
  /** Path of the backup to create. It must not exist. If it is omitted, only the plan is made. */
  output?: string | undefined;
  /** Path of a new file that lists every loss and every affected key, one JSON object per line. */
  lost?: string | undefined;
  /** WAL directory of the only data directory among the inputs, if it is outside of it. */
  walDir?: string | undefined;
}

const FILE_MODE = 0o600;
const LOST_CHUNK_SIZE = 1 << 16;

/**
 * Recovers the newest state that the inputs allow. A loss is returned in the report, not thrown. The inputs are not
 * changed. Throws `recover.nothing` if they hold no data, and `lock.held` if etcd runs on one and `until` is not set.
 */
export async function recover(
  paths: readonly string[],
  options: RecoveryRequest,
  context: Context,
): Promise<RecoverReport> {
  context.expectPhases?.(options.output === undefined ? 1 : 3);
  assertOutputs(paths, options);
  using inputs = disposableList<OpenedInput>();
  const unreadable = new Map<string, ToolError>();
  const lists = (await listInputs(paths, options, context)).map(withInputs);
  for (const list of lists) {
    const doubts = chooseInList(list)?.doubts ?? [];
    // A second input, or a point, decides the history.
    if (lists.length === 1 && options.until === undefined) assertChosen(list.path, doubts, 'recover');
    for (const { text } of doubts) context.notice?.(`Warning: ${text}`);
  }
  const listed = new Map(lists.flatMap((list) => list.backups).map((backup) => [backup.path, backup]));
  for (const { path, sizeBytes = Infinity } of listed.values()) {
    try {
      const isSmallFile =
        !paths.includes(path) && !isS3Url(path) && sizeBytes > 0 && sizeBytes < STRAY_BYTES_MAX;
      if (isSmallFile) await assertOfEtcd(path, context);
      inputs.push(await openWithFiles(path, options, context));
    } catch (error) {
      const isListed =
        error instanceof ToolError &&
        ['io.not-found', 'io.not-a-file', 'kind.several'].includes(error.code) &&
        !paths.includes(path);
      if (!isListed && !isUnreadable(error)) throw error;
      unreadable.set(path, error);
    }
  }
  if (inputs.length === 0) throw [...unreadable.values()][0]!;
  const unlisted = lists
    .flatMap((list) => list.skipped)
    .filter(({ path, isKnown }) => isKnown || !paths.some((input) => resolve(input) === resolve(path)));
  const withData: SkippedFile[] = [];
  for (const entry of unlisted)
    if (!entry.isKnown && (await mayBeInput(entry.path, context))) withData.push(entry);
  const skipped = unlisted
    .filter((entry) => !withData.includes(entry))
    .map(({ path, reason }) =>
      lists.some((list) => list.path === path)
        ? `skipped in ${path}: ${reason}`
        : `${path} is skipped: ${reason}`,
    );
  const reasons = Array.from(
    unreadable,
    ([path, { code, message, hint }]) =>
      `${path} is unreadable: ${message}${code === 'bundle.identity' ? `; ${hint}` : ''}`,
  );
  reasons.push(...inputs.flatMap(({ laterDeltas }) => laterDeltas ?? []));
  for (const { path } of withData)
    reasons.push(`${path} may hold data of etcd, so pass it on its own or leave it out with --exclude`);
  if (options.walDir !== undefined && inputs.every((input) => input.isFile))
    inputs.push(await openDamagedInput(options.walDir, {}, context));
  using pieces = disposableList<JoinedPieces>();
  for (const list of lists) {
    const joined = await joinPiecesSince(await readDestination(list, context), options.until, context);
    if (joined) pieces.push(joined);
    reasons.push(...(joined?.unread ?? []).map(({ message }) => message));
  }
  const began = performance.now();
  const all = [...inputs, ...pieces.flatMap(({ wals }) => wals)];
  using recovery = await openRecovery(all, { ...options, unreadable: reasons, skipped }, context);
  return await writeRecovery(recovery, { ...options, began }, context);
}

/** Throws unless the outputs are new files outside of the inputs. */
export function assertOutputs(paths: readonly string[], { output, lost, walDir }: RecoveryRequest): void {
  for (const path of [output, lost].filter((given) => given !== undefined)) {
    assertAbsent(path);
    assertOutside(path, ...paths, ...(walDir === undefined ? [] : [walDir]));
  }
  if (lost !== undefined && output !== undefined && isSamePath(lost, output))
    throw new UsageError('usage', `the backup and the list of losses cannot both be written to ${lost}`);
}

async function mayBeInput(path: string, context: Context): Promise<boolean> {
  if (!isS3Url(path)) return mayHoldData(path);
  const { mayHoldRemoteData } = await import('../input/s3/stray-data.ts');
  return !isNamedAsText(basename(path)) && (await mayHoldRemoteData(path, context));
}

/** Throws `kind.unknown` for a file in a folder that is neither an archive nor what is left of a database. */
async function assertOfEtcd(path: string, { signal }: Context): Promise<void> {
  if (looksLikeBackup({ path }) || (await hasDatabaseRemains(path, new Pacer({ signal })))) return;
  throw new ToolError('kind.unknown', 'it is not data of etcd; if it never was, leave it out with --exclude');
}

/** Throws if the input does not exist, or is a directory without a file of etcd. */
async function openWithFiles(
  path: string,
  { walDir, until }: RecoveryRequest,
  context: Context,
): Promise<OpenedInput> {
  const input = await openDamagedInput(path, { walDir, appliesWalToFile: true }, context);
  try {
    const { snapDir, databases } = listMemberFiles(input);
    if (snapDir === undefined || databases.length === 0 || !input.isLocked()) return input;
    // An earlier point does not depend on the last writes.
    const copy = await (until ? openRunningCopy(input, { hasDatabase: true }) : openRunningSource(input));
    input[Symbol.dispose]();
    return copy;
  } catch (error) {
    using _ = input;
    throw error;
  }
}

/** Returns the list with the inputs to open. Throws if it could not be made. */
function withInputs(list: BackupList): BackupList {
  const { path, isFolder, backups, skipped, error } = list;
  if (error) throw error;
  if (isFolder && backups.length > 0) return list;
  if (isFolder && skipped.some(({ isKnown }) => isKnown)) throw noBackupError(list);
  return {
    ...list,
    backups: [path, ...backupsBesideWal(path)].map((backup) => ({ path: backup })),
    skipped: isFolder ? [] : skipped,
  };
}

/** Returns whether the content of an input is the problem, and not its path or the machine. */
function isUnreadable(error: unknown): error is ToolError {
  if (error instanceof ToolError && error.code === 'kind.unknown') return !(error instanceof UsageError);
  return error instanceof UnsupportedError || (error instanceof CorruptError && affectedBy(error) !== 'path');
}

export interface OpenedOptions extends RecoveryRequest {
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
  /** Frees memory for `write`. `affectedKeys` must not be called afterwards. */
  releaseKeys(): void;
  memberCount: number;
  /** Index of the last entry in any WAL. */
  lastIndex: number;
  /** The cluster of the WALs, and the term of the result's last entry, if a WAL holds that. */
  clusterId: bigint | undefined;
  term: number | undefined;
  /** Writes and verifies the backup, with `command` in its origin record. */
  write(staged: StagedFile, command: string): Promise<WrittenBackup>;
  /** Throws `backup.changing` if an input has changed since it was opened. */
  assertUnchanged(): void;
}

/** Writes the files that the options name. `began` is the start time of the recovery. */
export async function writeRecovery(
  recovery: Recovery,
  { lost, output, began }: RecoveryRequest & { began: number },
  context: Context,
): Promise<RecoverReport> {
  const { report } = recovery;
  using list = lost === undefined ? undefined : stageFile(context.disk, lost, { mode: FILE_MODE });
  if (list) writeLost(render(report.losses, context), recovery.affectedKeys(), list);
  recovery.releaseKeys();
  const commitList = (): void => {
    recovery.assertUnchanged();
    list?.commitNew();
  };
  let backup: StagedFile | undefined;
  try {
    if (output === undefined) commitList();
    else
      await new OutputFile(output, {}, context).write(async (staged) => {
        backup = staged;
        const { sizeBytes, sha256 } = await recovery.write(staged, 'recover');
        report.backup = { path: output, sizeBytes, sha256 };
        // The backup is committed last, so it never exists without its list of losses.
        commitList();
      });
  } catch (error) {
    if (backup) rollBack([backup]);
    const isForeign =
      error instanceof ToolError && ['io.exists', 'restore.target-exists'].includes(error.code);
    if (list && (output === undefined || isForeign || !isThere(output))) rollBack([list]);
    throw error;
  }
  return { ...report, tookMs: performance.now() - began };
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
    const write: Recovery['write'] = (staged, command) => {
      const rows = new Overlay(plan.rows);
      const origin = originOfResult(report, audit, { command, earlier: plan.origin });
      origin.isEarlier ||= options.isEarlier;
      rows.put('meta', Buffer.from(ORIGIN_KEY), encodeOrigin(origin, { ...schema, revision }));
      return writeBackup({ open: () => viewSource(rows, inputBytes), inputBytes }, staged, context);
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
      affectedKeys,
      releaseKeys: plan.releaseKeys,
      write,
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
  if (schema.alarms.some(({ alarm }) => alarm === ALARM_TYPE.corrupt))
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

function isSamePath(a: string, b: string): boolean {
  const resolveFolder = (path: string): string => realpathSync(nearestExisting(dirname(resolve(path))));
  return basename(a) === basename(b) && resolveFolder(a) === resolveFolder(b);
}

function writeLost(losses: readonly Loss[], keys: Iterable<AffectedKey>, staged: StagedFile): void {
  let [text, position] = ['', 0];
  const flush = (): void => {
    const bytes = Buffer.from(text);
    staged.write(bytes, position);
    [text, position] = ['', position + bytes.length];
  };
  const add = (line: object): void => {
    text += `${JSON.stringify(line)}\n`;
    if (text.length >= LOST_CHUNK_SIZE) flush();
  };
  for (const { kind, message, revisions, entries } of losses) {
    if (!revisions) add({ loss: kind, message, entries });
    for (const range of revisions ?? []) add({ loss: kind, ...range });
  }
  for (const key of keys) add(affectedJson(key));
  flush();
}

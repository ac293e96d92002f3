/**
 * `snapshot restore`: creates the member directories of a new cluster from a backup. The input is checked while it is
 * read. This file selects the way by the host and the input. A failed run leaves nothing.
 */
import { isDirectory } from '../../base/fs/directory.ts';
import { inheritedOwner } from '../../base/fs/ownership.ts';
import { showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { assertSchema } from '../../check/small-buckets.ts';
import { RefusedError } from '../../errors.ts';
import { hasCorruptAlarm } from '../../store/schema/state.ts';
import type { Context } from '../../context.ts';
import { openDamagedInput } from '../../input/damaged-input.ts';
import { type OpenedInput, openInput, sharingInputs } from '../../input/input.ts';
import { isS3Url } from '../../input/s3/url.ts';
import { memberAround } from '../../datadir/locate.ts';
import { describePeers } from '../../datadir/membership.ts';
import { recognise } from '../../datadir/paths.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { openDatabase } from '../../store/database.ts';
import { restorePartStep } from '../../check/advice.ts';
import { assertOriginKnown, describePart, findPartPrefix, originJson } from '../../store/schema/origin.ts';
import { assertOutside } from '../../output/path.ts';
import { describeLosses, describeRecovery, verdictJson } from '../../recovery/recover-summary.ts';
import { type NewCluster, requestedBump } from './cluster.ts';
import { rehearse, writeDatabases } from './write/database.ts';
import { describeSource } from './describe-source.ts';
import { assertOptionsApply, openDestinationRecovery, openInputRecovery } from './directory.ts';
import { afterFailedRecovery, explainDamage, findLikelyCause, isInputDamage } from './explain.ts';
import { assertIncludedFree } from './write/included.ts';
import { findUnstarted, withoutMembers } from './old-members.ts';
import { planGivenTargets, planRestore } from './plan.ts';
import type { RestoreSource } from './write/restore-source.ts';
import { readRequest, type RestoreCaller, type RestoreOptions, type RestoreRequest } from './request.ts';
import type { RestoreResult } from './result.ts';
import { readFacts, RequiredDigest, type SnapshotFacts } from './write/source.ts';
import { assertSpace, pickFirstTarget } from '../../output/member-target.ts';
import { listSteps, renderList, step } from '../../base/text/step.ts';
import { assertPointFor } from '../../ui/until.ts';
import { rehearsePlan, stageAndCommit } from './write/stage.ts';
import { summarizeRestore } from './summary.ts';
import { logPaths } from './upstream-log.ts';

/** Restores the backup or the stopped member at `path`, as the options say. */
export async function restore(
  path: string,
  { fromCommand, ...options }: RestoreOptions & { fromCommand?: RestoreCaller },
  context: Context,
): Promise<RestoreResult> {
  const request = readRequest(options, fromCommand, context);
  const ignoresHost = request.isCompatible || request.isTrial || request.forMember;
  assertPointFor(options);
  await using sharing = sharingInputs(context);
  using held = new DisposableStack();
  let followed = held.use(await openDestinationRecovery(path, request, sharing));
  const [input, base] = followed ? [path] : await chooseSources(path, request, sharing);
  // The point of a member can lie in the pieces of `backups`.
  if (input === request.backups)
    followed ??= held.use(await openDestinationRecovery(input, request, sharing));
  const result = await (ignoresHost ? restoreSnapshot : restoreOnHost)(
    input,
    { ...request, base, followed, isOfFolder: request.isOfFolder || input !== path },
    sharing,
  );
  // The command prints the result of a dry run before it fails for lack of space.
  if (!fromCommand) assertSpace(result.space);
  return result;
}

/** Returns the newest backup if the path is a folder of backups, and otherwise the path. Throws `backup.choice`. */
async function chooseBackup(path: string, request: RestoreRequest, context: Context): Promise<string> {
  const mayBeFolder = isS3Url(path) || isDirectory(path);
  if (!mayBeFolder || request.isCompatible || request.isTrial) return path;
  const { takeNewestBackup } = await import('../../input/newest-backup.ts');
  return (await takeNewestBackup(path, 'restore', context)) ?? path;
}

async function chooseSources(
  path: string,
  request: RestoreRequest,
  context: Context,
): Promise<[string, ...string[]]> {
  if (!request.until) return [await chooseBackup(path, request, context)];
  const { choosePointSources } = await import('../../state/point-sources.ts');
  const sources = await choosePointSources(path, { ...request, walDir: request.sourceWalDir }, context);
  if (sources.at(-1) !== path) context.notice?.(`${path}: using ${sources.at(-1)} for that point`, 'routine');
  return sources;
}

/**
 * Restores with the steps of this host. For k3s and RKE2 it writes a backup instead, unless the target is a data directory
 * of its own. Throws like `restoreSnapshot`, `restore.token`, and `restore.handover` for a target in their `server/db`.
 */
export async function restoreOnHost(
  path: string,
  options: RestoreRequest,
  context: Context,
): Promise<RestoreResult> {
  const { prepareHost } = await import('./host/host.ts');
  const includedFolder = 'allMembers' in options.target ? options.target.allMembers : undefined;
  const prepared = await prepareHost({ ...options, includedFolder }, context);
  if (Array.isArray(prepared)) {
    const result = await restoreSnapshot(path, { ...options, includedFolder, services: prepared }, context);
    if (!result.kubernetes) return result;
    const { compareWithHost } = await import('./host/kubernetes.ts');
    result.warnings.push(...compareWithHost(result.kubernetes, options.root));
    const { prepareNewNode } = await import('./host/new-node.ts');
    return { ...result, steps: (await prepareNewNode(result, options, context)) ?? result.steps };
  }
  const { handOver } = await import('./host/handover.ts');
  return await handOver(path, prepared, context, (request) => restoreSnapshot(path, request, context));
}

/** Restores the backup or the stopped member at `path`, whatever the host. Creates either all directories or none. */
export async function restoreSnapshot(
  path: string,
  options: RestoreRequest,
  context: Context,
): Promise<RestoreResult> {
  const open = options.acceptLoss ? openDamagedInput : openInput;
  await using sharing = sharingInputs(context);
  using own = options.followed ? undefined : await open(path, { walDir: options.sourceWalDir }, sharing);
  const input = own ?? options.followed!.base;
  if (options.isOfFolder) (await import('../../input/parts.ts')).assertNotPart(input);
  const { includedFolder: folder } = options;
  const files = input.includedFiles;
  options.onIncluded?.(files);
  const included = folder === undefined ? undefined : { folder, files };
  if (included) assertIncludedFree(included);
  const report = await restoreInput(input, { ...options, included, operand: path });
  if (!included && files.size > 0)
    report.notes.push(`the backup includes ${plural(files.size, 'file')}, which --all-members unpacks`);
  if (input.laterDeltas) report.warnings.push(input.laterDeltas);
  return report;
}

/** Copies a sound file, and recovers any other input first. */
async function restoreInput(input: OpenedInput, options: RestoreRequest): Promise<RestoreResult> {
  const { path, context } = input;
  assertOptionsApply(input, options);
  requestedBump(options);
  const isLenient = options.skipHashCheck || options.acceptLoss;
  if (options.skipHashCheck && !options.acceptLoss && input.damage.some(countsAsDamage))
    context.notice?.('--skip-hash-check covers no archive; --accept-loss does');
  if (!options.acceptLoss) input.assertSound();
  for (const { message } of input.damage) context.notice?.(`Warning: ${message}`);
  if (input.isDirectory) recognise(path, input);
  if (input.isDirectory || options.until || options.followed) return await restoreRecovered(input, options);
  const { dataDir, walDir = dataDir } = pickFirstTarget(options.target);
  for (const output of input.level ? [dataDir, walDir] : []) assertOutside(output, input.name);
  try {
    // A LevelDB has no SHA-256, but the checksum of each row has been verified.
    const report = await restoreBackup(input, input.level ? { ...options, skipHashCheck: true } : options);
    for (const { message } of input.damage.filter(countsAsDamage))
      report.warnings.push(`a value may be wrong: ${message}`);
    const memberDir = memberAround(path);
    if (memberDir !== undefined)
      report.warnings.push(
        `the result lacks any writes that only the WAL holds; restore ${memberDir} to include them`,
      );
    return report;
  } catch (error) {
    if (!isInputDamage(error, path)) throw error;
    if (!isLenient) throw await explainDamage(error, input);
    return await restoreRecovered(input, options).catch(async (failure: unknown) => {
      throw await afterFailedRecovery(error, input, failure);
    });
  }
}

async function restoreRecovered(input: OpenedInput, options: RestoreRequest): Promise<RestoreResult> {
  const began = performance.now();
  const { context } = input;
  context.expectPhases?.(options.dryRun ? 2 : 3);
  const { target } = options;
  const firstTarget = pickFirstTarget(target);
  using base = options.base === undefined ? undefined : await openInput(options.base, {}, context);
  using own = options.followed ? undefined : await openInputRecovery(input, options, base);
  const recovery = own ?? options.followed!;
  recovery.releaseKeys();
  const member = input.isUnpacked || !input.isDirectory ? undefined : input.path;
  const owner =
    options.owner ?? ('allMembers' in target ? undefined : inheritedOwner(member, firstTarget.dataDir));
  const { recoveredSource } = await import('./write/recovered.ts');
  const source = await recoveredSource(input, recovery);
  const given = await planGivenTargets(source.path, options, context);
  const report = await restoreSource(source, { ...options, owner, given, began }, context);
  const notes = renderList([...describeRecovery(recovery.report), ...listSteps(report.notes)]);
  const warnings = renderList([
    ...recovery.report.warnings,
    ...describeLosses(recovery.report),
    // The receipts show what the other members have.
    ...(options.forMember || options.followed
      ? []
      : describePeers(withoutMembers(source.members ?? [], findUnstarted(source)).length)),
    ...listSteps(report.warnings),
  ]);
  // The notes and warnings already say what this recovery has done.
  const { verdict, origin } = recovery.report;
  return {
    ...report,
    path: options.followed ? options.operand! : input.name,
    verdict: verdictJson(verdict),
    origin: originJson(origin),
    notes,
    warnings,
  };
}

async function restoreBackup(input: OpenedInput, options: RestoreRequest): Promise<RestoreResult> {
  const began = performance.now();
  const { path, context } = input;
  const { layout } = options;
  // Like etcdutl, check the flags and the target before the input.
  const given = await planGivenTargets(path, options, context);
  using digest = new RequiredDigest(path, {
    skipHashCheck: options.skipHashCheck ?? false,
    signal: context.signal,
  });
  try {
    using database = openDatabase(path);
    const facts = readFacts(database, { isQuick: layout === 'quick' });
    if (layout !== 'quick') await assertSchema(database, new Pacer({ signal: context.signal }));
    if (!options.acceptLoss && !options.isCompatible) {
      assertNoCorruptAlarm(path, facts);
      assertOriginKnown(path, facts.state);
    }
    if (!options.acceptLoss) assertWhole(path, facts);
    const source: RestoreSource = {
      path,
      facts,
      rows: new BoltView(database.source),
      sizeBytes: database.source.size,
      digest: digest.kind,
      readOwnRevision: undefined,
      write(changes, outputs) {
        const job = { ...changes, database, facts, digest, layout };
        return outputs ? writeDatabases(outputs, job) : rehearse(job);
      },
      assertUnchanged: () => digest.assertUnchanged(),
    };
    return await restoreSource(source, { ...options, given, began }, context);
  } catch (error) {
    throw await findLikelyCause(error, digest);
  }
}

/** `given` is the cluster that the flags describe, and `began` is the start time of the restore. */
async function restoreSource(
  source: RestoreSource,
  { given, began, ...options }: RestoreRequest & { given: NewCluster | undefined; began: number },
  context: Context,
): Promise<RestoreResult> {
  const { isAuthEnabled } = source.facts.state;
  options.forMember?.onSource({ source: describeSource(source, options), isAuthEnabled });
  const plan = await planRestore(source, given, options, context);
  const result = options.dryRun ? await rehearsePlan(plan) : await stageAndCommit(plan, options, context);
  if (!options.dryRun) logPaths('restored', source.path, plan.locals, options, context);
  const report = summarizeRestore(plan, result, options, began);
  for (const key of result.zeroedKeys)
    report.warnings.push(
      `key ${showBytes(key)} is partly overwritten with zeros; delete it, or take it from an older backup`,
    );
  return report;
}

function assertWhole(path: string, { state }: SnapshotFacts): void {
  const prefix = findPartPrefix(state);
  if (prefix === undefined) return;
  throw new RefusedError('recover.loss', `${path} ${describePart(prefix)}, and no users`, {
    hint: [restorePartStep(path, prefix), step('for a cluster with nothing else, pass --accept-loss')],
  });
}

function assertNoCorruptAlarm(path: string, { state }: SnapshotFacts): void {
  if (!hasCorruptAlarm(state)) return;
  throw new RefusedError('recover.loss', `a value in ${path} may be wrong: alarm CORRUPT is active`, {
    hint: 'use a backup from before the alarm, or pass --accept-loss',
  });
}

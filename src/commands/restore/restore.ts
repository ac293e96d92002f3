/**
 * `snapshot restore`: creates the member directories of a new cluster from a backup. The input is checked while it is
 * read. All files are staged and verified, then committed with the database last. A failed run leaves nothing.
 */
import { dirname, join, resolve } from 'node:path';
import { isDirectory } from '../../base/fs/directory.ts';
import { type Disk, type Owner, writeSynced } from '../../base/fs/disk.ts';
import { isSameFile } from '../../base/fs/open-file-holders.ts';
import { inheritedOwner, ownedDisk, readOwner } from '../../base/fs/ownership.ts';
import { commit, type StagedDirectory, stagedList, stageWithin } from '../../base/fs/staging.ts';
import { showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { assertSchema } from '../../check/small-buckets.ts';
import { CorruptError, RefusedError, ToolError } from '../../errors.ts';
import { DATABASE_NAME, MEMBER_DIRECTORY, RANDOM_TOKEN_NAME } from '../../format/datadir.ts';
import { ALARM_TYPE } from '../../format/proto/rpcpb.ts';
import type { Context } from '../../context.ts';
import { openDamagedInput } from '../../input/damaged-input.ts';
import { findFileCause, withCause } from '../../input/file-cause.ts';
import { type OpenedInput, openInput, sharingInputs } from '../../input/input.ts';
import { memberAround } from '../../datadir/locate.ts';
import { describePeers } from '../../datadir/membership.ts';
import { recognise } from '../../datadir/paths.ts';
import { hasMemberData, readMemberSummary } from '../../datadir/summary.ts';
import { openDatabase } from '../../store/database.ts';
import { copyFile } from '../../store/new-file.ts';
import { assertOriginKnown, originJson } from '../../store/schema/origin.ts';
import { compareVersions, TRAITS, type Version } from '../../store/versions.ts';
import { assertOutside } from '../../output/path.ts';
import { describeLosses, describeRecovery, verdictJson } from '../../recovery/recover-summary.ts';
import { type Bump, planBump } from './bump.ts';
import {
  hasOwnDefaults,
  deriveInitialCluster,
  hasLearnerId,
  resolveLearners,
  isWholeCluster,
  type Local,
  type NewCluster,
  planNewCluster,
  requestedBump,
  takesMembers,
} from './cluster.ts';
import { type DatabaseResult, rehearse, type RowChanges, writeDatabase } from './database.ts';
import {
  afterFailedRecovery,
  assertOptionsApply,
  isInputDamage,
  openInputRecovery,
  withRecoveryHint,
} from './directory.ts';
import { type EditPlan, planEdits } from './edits.ts';
import { assertIncludedFree, listIncludedPaths, stageIncluded } from './included.ts';
import { writeMemberFiles } from './member.ts';
import { findServices } from './next-steps.ts';
import {
  findUnstarted,
  isBehind,
  listLeftOut,
  listOldDirectories,
  type OldMembers,
  type OldPaths,
  readOldMembers,
  withoutMembers,
} from './old-members.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { encodeSourceRecord, SOURCE_RECORD_NAME } from '../../datadir/source-record.ts';
import type { RestoreSource } from './restore-source.ts';
import {
  type HostService,
  readRequest,
  type RestoreCaller,
  type RestoreOptions,
  type RestoreRequest,
} from './request.ts';
import { makeResult, type RestoreResult } from './result.ts';
import { readFacts, RequiredDigest, type SnapshotFacts } from './source.ts';
import {
  assertFree,
  assertSpace,
  assertWritable,
  pickFirstTarget,
  locateSnapDir,
  spaceNeeds,
  locateWalDir,
} from '../../output/member-target.ts';
import { logChanges, logPaths } from './upstream-log.ts';
import { describeSource, isRescue } from './describe-source.ts';

interface Start extends NewCluster {
  source: RestoreSource;
  oldMembers: OldMembers[];
  /** The old members that were added and have not started. `oldMembers` omits them. */
  unstarted: Member[];
}

/** All decisions, made before anything is written. */
interface Plan extends Start {
  /** Whether the revision is raised by default. */
  isRaised: boolean;
  /** The members in the data that this host replaces, which the new cluster lacks. */
  leftOut: Member[];
  targetVersion: Version;
  bump: Bump | undefined;
  edits: EditPlan;
  changes: RowChanges;
}

/** Restores the backup or the stopped member at `path`, as the options say. */
export async function restore(
  path: string,
  { fromCommand, ...options }: RestoreOptions & { fromCommand?: RestoreCaller },
  context: Context,
): Promise<RestoreResult> {
  const request = readRequest(options, fromCommand, context);
  const ignoresHost = request.isCompatible || request.isTrial;
  const result = await (ignoresHost ? restoreSnapshot : restoreOnHost)(path, request, context);
  // The command prints the result of a dry run before it fails for lack of space.
  if (!fromCommand) assertSpace(result.space);
  return result;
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
  const { prepareHost } = await import('./host.ts');
  const includedFolder = 'allMembers' in options.target ? options.target.allMembers : undefined;
  const prepared = await prepareHost({ ...options, includedFolder }, context);
  if (Array.isArray(prepared)) {
    const result = await restoreSnapshot(path, { ...options, includedFolder, services: prepared }, context);
    if (!result.kubernetes) return result;
    const { compareWithHost } = await import('./kubernetes.ts');
    result.warnings.push(...compareWithHost(result.kubernetes, options.root));
    const { prepareNewNode } = await import('./new-node.ts');
    return { ...result, steps: (await prepareNewNode(result, options, context)) ?? result.steps };
  }
  const { handOver } = await import('./handover.ts');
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
  using input = await open(path, { walDir: options.sourceWalDir }, sharing);
  const { includedFolder: folder } = options;
  const files = input.includedFiles;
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
  if (input.isDirectory || options.until) return await restoreRecovered(input, options);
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
    const found = await findFileCause(input, new Pacer({ signal: context.signal }));
    const cause = found ? withCause(error, found) : error;
    if (!isLenient) throw withRecoveryHint(cause, input.name);
    return await restoreRecovered(input, options).catch((failure: unknown) => {
      throw afterFailedRecovery(cause, failure);
    });
  }
}

async function restoreRecovered(input: OpenedInput, options: RestoreRequest): Promise<RestoreResult> {
  const began = performance.now();
  const { context } = input;
  context.expectPhases?.(options.dryRun ? 2 : 3);
  const { target } = options;
  const firstTarget = pickFirstTarget(target);
  using recovery = await openInputRecovery(input, options);
  recovery.releaseKeys();
  const member = input.isUnpacked || !input.isDirectory ? undefined : input.path;
  const owner =
    options.owner ?? ('allMembers' in target ? undefined : inheritedOwner(member, firstTarget.dataDir));
  const { recoveredSource } = await import('./recovered.ts');
  const source = await recoveredSource(input, recovery);
  const given = await planGivenTargets(source.path, options, context);
  const report = await restoreSource(source, { ...options, owner, given, began }, context);
  const notes = [...describeRecovery(recovery.report), ...report.notes];
  const warnings = [
    ...recovery.report.warnings,
    ...describeLosses(recovery.report),
    ...describePeers(withoutMembers(source.members ?? [], findUnstarted(source)).length),
    ...report.warnings,
  ];
  // The notes and warnings already say what this recovery has done.
  const { verdict, origin } = recovery.report;
  return {
    ...report,
    path: input.name,
    verdict: verdictJson(verdict),
    origin: originJson(origin),
    notes,
    warnings,
  };
}

async function restoreBackup(input: OpenedInput, options: RestoreRequest): Promise<RestoreResult> {
  const began = performance.now();
  const { path, context } = input;
  const { layout = 'packed' } = options;
  // Like etcdutl, check the flags and the target before the input.
  const given = await planGivenTargets(path, options, context);
  using digest = new RequiredDigest(path, { skipHashCheck: options.skipHashCheck ?? false });
  try {
    using database = openDatabase(path);
    const facts = readFacts(database, { isQuick: layout === 'quick' });
    if (layout !== 'quick') await assertSchema(database, new Pacer({ signal: context.signal }));
    if (!options.acceptLoss && !options.isCompatible) {
      assertNoCorruptAlarm(path, facts);
      assertOriginKnown(path, facts.state);
    }
    const source: RestoreSource = {
      path,
      facts,
      sizeBytes: database.source.size,
      digest: digest.kind,
      layout,
      readOwnRevision: undefined,
      async write(changes, output) {
        const job = { ...changes, database, facts, layout };
        const result = await (output ? writeDatabase(output.disk, output.path, job) : rehearse(job));
        await digest.assertGood(context.signal);
        return result;
      },
      assertUnchanged: () => digest.assertUnchanged(),
    };
    return await restoreSource(source, { ...options, given, began }, context);
  } catch (error) {
    throw await explain(error, { digest, signal: context.signal });
  }
}

/** `given` is the cluster that the flags describe, and `began` is the start time of the restore. */
async function restoreSource(
  source: RestoreSource,
  { given, began, ...options }: RestoreRequest & { given: NewCluster | undefined; began: number },
  context: Context,
): Promise<RestoreResult> {
  const { path, facts, members } = source;
  const directories = await readOldMembers(listOldDirectories(options), context);
  const unstarted = findUnstarted(source, directories);
  const oldMembers = directories
    .filter((old) => !isBehind(old, facts.state))
    .map((old) => ({ ...old, members: withoutMembers(old.members, unstarted) }));
  const listed = members ? { members, confState: undefined } : facts.state;
  const request = { ...options, learner: resolveLearners(options, listed.members) };
  if (takesMembers(options))
    request.initialCluster = deriveInitialCluster({ ...listed, unstarted }, options, oldMembers);
  const planned = given ?? (await planTargets(path, request, context));
  const plan = await makePlan({ ...planned, source, oldMembers, unstarted }, options, context);
  const owner = options.owner ?? readOldOwner(plan, options);
  const result = options.dryRun
    ? await rehearsePlan(plan)
    : await build(plan, { ...options, owner }, context);
  if (!options.dryRun) logPaths('restored', path, plan.locals, options, context);
  const report = summarize(plan, result, options, began);
  for (const key of result.zeroedKeys)
    report.warnings.push(
      `key ${showBytes(key)} is partly overwritten with zeros; delete it, or take it from an older backup`,
    );
  return report;
}

/** Returns the owner of the directory that new targets replace, or else the user of the etcd that has one as its data. */
function readOldOwner(
  { locals }: Plan,
  { oldDataDir = [], services = [] }: RestoreRequest,
): Owner | undefined {
  const targets = locals.map(({ target }) => resolve(target.dataDir));
  if (process.getuid?.() !== 0 || targets.some(isDirectory)) return undefined;
  const old = oldDataDir.find(isDirectory);
  return (old && readOwner(old)) || services.find(({ dataDir }) => targets.includes(dataDir))?.owner;
}

/** Like {@link planTargets}. Returns undefined if the input has to name the members. */
async function planGivenTargets(
  path: string,
  options: RestoreRequest,
  context: Context,
): Promise<NewCluster | undefined> {
  return takesMembers(options) || hasLearnerId(options)
    ? undefined
    : await planTargets(path, options, context);
}

function assertNoCorruptAlarm(path: string, { state }: SnapshotFacts): void {
  if (state.alarms.every(({ alarm }) => alarm !== ALARM_TYPE.corrupt)) return;
  throw new RefusedError('recover.loss', `a value in ${path} may be wrong: alarm CORRUPT is active`, {
    hint: 'use a backup from before the alarm, or pass --accept-loss',
  });
}

/** Plans the new cluster, and throws unless the directories of its members are free. */
async function planTargets(path: string, options: RestoreRequest, context: Context): Promise<NewCluster> {
  const planned = await planNewCluster(options);
  for (const { target } of planned.locals) {
    if (options.oldDataDir?.length) assertOutside(target.dataDir, ...options.oldDataDir);
    for (const leftover of assertFree(target)) {
      context.log.warn({ path: leftover }, 'left behind by an interrupted restore, and may be removed');
    }
  }
  logPaths('restoring', path, planned.locals, options, context);
  return planned;
}

async function makePlan(start: Start, options: RestoreRequest, context: Context): Promise<Plan> {
  const { source, cluster } = start;
  const { facts, readOwnRevision } = source;
  const { versionMax = facts.version } = options;
  const targetVersion = options.targetVersion ?? [facts.version, versionMax].sort(compareVersions)[0]!;
  const given = listOldDirectories(options);
  const replaced = listReplacedDirectories(start, options);
  const isGiven = ({ path }: OldPaths): boolean => given.some((old) => isSameFile(old.path, path));
  const oldDirectories = [...given, ...replaced.filter((old) => !isGiven(old))].filter(
    (old) => !isSourceDirectory(old, source),
  );
  const leftOut = listLeftOut(await readOldMembers(replaced, context), cluster.members);
  const requested = requestedBump(options);
  const isRaised = requested === undefined && hasOwnDefaults(options);
  const amount = requested ?? (isRaised ? 'auto' : 0);
  const bump = await planBump(amount, { revision: facts.revision, readOwnRevision, oldDirectories }, context);
  const edits = planEdits(cluster, facts, {
    target: targetVersion,
    bump,
    disablesAuth: options.isTrial,
  });
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('restoring') });
  const compactRevision = options.isCompatible ? undefined : bump?.newRevision;
  const changes = { edits: edits.edits, compactRevision, pacer };
  return { ...start, isRaised, leftOut, targetVersion, bump, edits, changes };
}

/** Returns whether an old directory is the input, whose revision is known without a second verification. */
function isSourceDirectory({ path, walDir }: OldPaths, { directory }: RestoreSource): boolean {
  return directory !== undefined && isSameFile(path, directory.path) && walDir === directory.walDir;
}

/** Returns the data directories of this host whose members `--all-members` replaces. */
function listReplacedDirectories({ cluster: { members } }: Start, options: RestoreRequest): OldPaths[] {
  const { services, target } = options;
  const replaced =
    'allMembers' in target ? members.flatMap((member) => findServices(member, { services, members })) : [];
  const hasData = (service: HostService): boolean =>
    hasMemberData(
      readMemberSummary({
        memberDir: join(service.dataDir, MEMBER_DIRECTORY),
        walDir: locateWalDir(service),
      }),
    );
  const paths = replaced.filter(hasData).map(({ dataDir }) => dataDir);
  return listOldDirectories({ oldDataDir: paths, services });
}

/** Runs all checks without writing. */
async function rehearsePlan({ source, changes, locals }: Plan): Promise<DatabaseResult> {
  for (const { target } of locals) assertWritable(target.dataDir);
  const result = await source.write(changes, undefined);
  source.assertUnchanged();
  return result;
}

interface Place extends Local {
  /** Disk that gives new files the owner of the target. */
  disk: Disk;
  snapDir: string;
  walDir: string;
  database: string;
}

async function build(plan: Plan, options: RestoreRequest, context: Context): Promise<DatabaseResult> {
  const { locals, source, changes } = plan;
  const { pacer } = changes;
  using staged = stagedList<StagedDirectory>();
  const places = locals.map((local) =>
    stageMember(local, staged, { disk: context.disk, owner: options.owner }),
  );
  if (options.included) stageIncluded(context.disk, staged, options.included);
  const [first, ...others] = places as [Place, ...Place[]];
  const result = await source.write(changes, { disk: first.disk, path: first.database });
  logChanges({ ...plan, facts: source.facts }, context);
  assertSpace(spaceNeeds(others, result.sizeBytes));
  for (const { disk, database } of others) await copyFile(disk, first.database, database, pacer);
  for (const { disk, member, snapDir, walDir } of places) {
    writeMemberFiles(disk, { cluster: plan.cluster, member, target: plan.targetVersion, snapDir, walDir });
  }
  if (
    'allMembers' in options.target &&
    options.initialClusterToken === undefined &&
    hasOwnDefaults(options)
  ) {
    const files = {
      [RANDOM_TOKEN_NAME]: Buffer.from(String(result.hash ?? '')),
      [SOURCE_RECORD_NAME]: encodeSourceRecord(describeSource(source, options)),
    };
    // Only a member directory that this run stages can take them.
    for (const { disk, snapDir } of places.filter(
      ({ target }) => !isDirectory(dirname(locateSnapDir(target))),
    ))
      for (const [name, bytes] of Object.entries(files))
        writeSynced(disk, join(dirname(snapDir), name), bytes, 0o600);
  }
  source.assertUnchanged();
  pacer.check();
  // etcd also writes to the directories themselves, so existing ones need the owner too.
  if (options.owner)
    for (const path of places.flatMap(({ target }) => [target.dataDir, locateWalDir(target)]))
      if (isDirectory(path)) context.disk.setOwner(path, options.owner);
  await commit(staged);
  return result;
}

/** Stages the directories of a member. The WAL comes first, because a directory with a database looks complete. */
function stageMember(
  local: Local,
  staged: StagedDirectory[],
  given: { disk: Disk; owner: Owner | undefined },
): Place {
  const { target } = local;
  const owner = given.owner ?? readOwner(target.dataDir);
  const walDir = stageWithin(given.disk, staged, locateWalDir(target), owner);
  const snapDir = stageWithin(given.disk, staged, locateSnapDir(target), owner);
  const database = join(snapDir, DATABASE_NAME);
  return { ...local, disk: ownedDisk(given.disk, owner), walDir, snapDir, database };
}

function summarize(
  plan: Plan,
  result: DatabaseResult,
  options: RestoreRequest,
  began: number,
): RestoreResult {
  const { source, locals, cluster, targetVersion, bump } = plan;
  const { path, facts } = source;
  const isOneOfSeveral = !options.isCompatible && !isWholeCluster(options);
  return makeResult({
    path,
    dryRun: options.dryRun ?? false,
    clusterId: cluster.id,
    members: (options.isDatabaseOnly ? [] : cluster.members).map(({ id, name, peerUrls, isLearner }) => {
      const target = locals.find((local) => local.member.id === id)?.target;
      const paths = target ? { dataDir: target.dataDir, walDir: locateWalDir(target) } : {};
      return { id, name, peerUrls, isLearner, ...paths };
    }),
    snapshot: facts,
    token: plan.token,
    oldMembers: options.isDatabaseOnly ? [] : plan.oldMembers,
    omittedUrls: (options.isDatabaseOnly ? [] : plan.unstarted)
      .flatMap(({ peerUrls }) => peerUrls)
      .filter((url) => cluster.members.every(({ peerUrls }) => !peerUrls.includes(url))),
    leftOut: plan.leftOut,
    isRescue: isRescue(source, options),
    services: options.services,
    isCompatible: options.isCompatible ?? false,
    choices: {
      isAllMembers: 'allMembers' in options.target,
      isTokenRandom: options.initialClusterToken === undefined && hasOwnDefaults(options),
      isRaised: plan.isRaised,
      lacksToken: isOneOfSeveral && options.initialClusterToken === undefined,
      lacksBump: isOneOfSeveral && options.bump === undefined,
      isBumpFixed: bump !== undefined && typeof options.bump === 'number' && !options.isCompatible,
      hasUnconfirmedMembers:
        takesMembers(options) &&
        !source.members &&
        (!TRAITS[facts.version].keepsBucketsCurrent || facts.state.confState === undefined) &&
        cluster.members.length > 1,
      isDirectoryPerHost: isOneOfSeveral && source.directory !== undefined,
    },
    targetVersion,
    clusterVersion: plan.edits.clusterVersion,
    bump,
    sizeBeforeBytes: source.sizeBytes ?? result.sizeBytes,
    result,
    digest: source.digest,
    layout: source.layout,
    includedPaths: options.included ? listIncludedPaths(options.included) : [],
    space: options.dryRun ? spaceNeeds(locals, result.sizeBytes) : [],
    tookMs: Math.round(performance.now() - began),
  });
}

interface Explained {
  digest: RequiredDigest;
  signal: AbortSignal | undefined;
}

/** Replaces an error by its likely cause: a file that has changed, or for a wrong membership a wrong SHA-256. */
async function explain(error: unknown, { digest, signal }: Explained): Promise<unknown> {
  const isAboutMembers = error instanceof ToolError && error.code === 'restore.membership';
  if (!(error instanceof CorruptError) && !isAboutMembers) return error;
  try {
    digest.assertUnchanged();
    await digest.assertGood(signal);
    return error;
  } catch (cause) {
    if (!(cause instanceof ToolError)) return error;
    if (!(error instanceof CorruptError && cause instanceof CorruptError)) return cause;
    // Other commands name the damaged page too. etcdutl checks the SHA-256 first.
    const { code, message, where = {} } = error;
    return new CorruptError(code, message, { where, upstream: cause.upstream!, cause });
  }
}

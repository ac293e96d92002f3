/** `upgrade check` as a whole: the files and the settings of one member, and then its running cluster. */
import { argument, option, sh } from '../../base/text/shell.ts';
import { type Step, step } from '../../base/text/step.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import type { Context } from '../../context.ts';
import { type Finding, ToolError } from '../../errors.ts';
import { chooseBackupDir } from '../../host/backups.ts';
import { roleOf } from '../../host/doctor/diagnosis.ts';
import { readHostVersion } from '../../host/machine.ts';
import { readHostOptions } from '../../host/options.ts';
import { describeLostFlags } from '../../host/settings/known-flags.ts';
import { readUpgradeSubject, type UpgradeSubject } from '../../host/upgrade-subject.ts';
import { formatMinor } from '../../store/versions.ts';
import { readConnection } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { type FindingJson, findingJson } from '../../ui/report-entry.ts';
import type { ClusterRoute } from './ctl-step.ts';
import { accessFlags, installStep } from './own-member.ts';
import { isComplete, judgeQuorum, judgeVersions, planSteps, type Rollout, unaskedPeers } from './rollout.ts';
import { type Survey, surveyEndpoints, surveyFromHost } from './survey.ts';
import { hasReached, parseUpgradeTarget, type UpgradeTarget } from './target.ts';
import type { UpgradeCheckOptions, UpgradeCheckResult } from './types.ts';
import { checkUpgrade, type TargetServer, warningsOfFindings } from './upgrade-check.ts';

/** The findings from the files that the running members can show better. */
const ORDER_CODES = ['upgrade.order', 'upgrade.patch'];
const FIX_FIRST = step('follow the hints, then check again');

/** Without a path, checks the etcd of this host, or else only the cluster of the endpoints. Throws if the input is unreadable. */
export async function upgradeCheck(
  input: string | undefined,
  options: UpgradeCheckOptions,
  context: Context,
): Promise<UpgradeCheckResult> {
  const target = parseUpgradeTarget(options.targetVersion);
  const server = readConnection(options, context.environment);
  const mayLackHost = input === undefined && options.root === undefined && options.installation === undefined;
  const subject = findSubject(input, { ...options, ...target }, mayLackHost && server !== undefined, context);
  const route: ClusterRoute = {
    connection: options,
    host: subject?.host,
    isHostByPath: input !== undefined,
    hasVariable: server !== undefined,
  };
  const base = { target, route, accessFlags: accessFlags(options) };
  const operands = [
    ...(input === undefined ? [] : [argument(input)]),
    ...(options.walDir === undefined ? [] : [option('wal-dir', options.walDir)]),
    ...(options.configFile === undefined ? [] : [option('config-file', options.configFile)]),
  ];
  const ask = (version: string): Rollout['accessFlags'] =>
    sh`etcdkit upgrade check ${[...operands, option('to', version)]}${base.accessFlags}`;
  const checkAlone = async (): Promise<UpgradeCheckResult> => {
    const survey = await surveyEndpoints(server!, undefined, context);
    return withCluster(withoutFiles(server!, target, survey), {
      ...base,
      route: { ...route, host: undefined },
      ask,
      survey,
      own: undefined,
    });
  };
  if (!subject) return await checkAlone();

  const { host } = subject;
  const version = host && (await readHostVersion(host));
  const installed = version && (version.release ?? formatMinor(version));
  // The variable ETCDCTL_ENDPOINTS may be meant for another cluster, so only the flag outranks the host.
  const usesEndpoints = (isRunning: boolean): boolean =>
    Boolean(options.endpoints?.length) || (isRunning && !host && server !== undefined);
  let survey: Survey | ToolError | undefined;
  const findRelease: TargetServer['findRelease'] = async ({ id, isRunning }) => {
    if (id !== undefined && usesEndpoints(isRunning))
      survey = await surveyEndpoints(server!, id, context).catch(keepFailure);
    else if (id !== undefined && host && !host.root.isForeign) survey = await surveyFromHost(host, context);
    const own = survey instanceof ToolError ? undefined : survey?.members.find((member) => member.id === id);
    // The files of a member that is not running may be a copy, which any release could start.
    return chooseRelease(target, [installed, isRunning ? own?.release : undefined]);
  };
  const result = await checkMember(
    subject,
    { to: target.to, release: installed, findRelease, route },
    options,
    context,
  );
  const { memberId, running } = result;
  if (memberId === null) return withFileSteps(result);
  if (survey instanceof ToolError && survey.code === 'upgrade.peers' && mayLackHost)
    return await checkAlone();
  if (survey instanceof ToolError || !survey) {
    // Without their answer, nothing shows that the endpoints belong to the etcd that was found on this host.
    const mayBeOtherCluster = usesEndpoints(running) && mayLackHost;
    const hasPeers = (running || usesEndpoints(running)) && (result.memberCount ?? 0) > 1;
    const isUnknown = mayBeOtherCluster || hasPeers;
    const reason = survey?.message ?? 'their endpoints are unknown';
    return withFileSteps(
      isUnknown
        ? withFindings(result, [unaskedPeers(reason, survey?.code === 'usage' ? survey.hint : undefined)])
        : result,
    );
  }
  const own = {
    id: memberId,
    isRunning: running || survey.members.some(({ id, release }) => id === memberId && release),
    installed,
    install: (release: string) => installStep(host, release, hasReached(installed, target)),
    backupDir: chooseBackupDir(host, memberId),
  };
  return withCluster(result, { ...base, ask, survey, own });
}

/** Returns the release that was asked for, or else the first of `known` that is a patch release of the target. */
function chooseRelease(
  { to, release }: UpgradeTarget,
  known: ReadonlyArray<string | undefined>,
): string | undefined {
  return release ?? known.find((other) => other?.startsWith(`${to}.`));
}

function keepFailure(error: unknown): ToolError {
  if (error instanceof ToolError && error.code !== 'interrupted') return error;
  throw error;
}

function findSubject(
  path: string | undefined,
  options: UpgradeCheckOptions & UpgradeTarget,
  isOptional: boolean,
  { environment }: Context,
): UpgradeSubject | undefined {
  const { configFile, to } = options;
  try {
    return readUpgradeSubject({ ...readHostOptions(options, environment), path, configFile, to });
  } catch (error) {
    const isAbsent = error instanceof ToolError && ['host.none', 'host.several'].includes(error.code);
    if (isAbsent && isOptional && configFile === undefined) return undefined;
    throw error;
  }
}

/** Checks the files and the settings. */
async function checkMember(
  { path, walDir, source, config }: UpgradeSubject,
  target: Pick<TargetServer, 'to' | 'release' | 'findRelease' | 'route'>,
  options: UpgradeCheckOptions,
  context: Context,
): Promise<UpgradeCheckResult> {
  const { to } = target;
  if (source !== undefined) context.notice?.(`using the settings in ${source}`, 'routine');
  const server = {
    ...target,
    access: options,
    walDir: options.walDir ?? walDir,
    quotaBytes: options.quotaBackendBytes ?? config?.quotaBytes ?? 0,
    learnersMax: options.maxLearners ?? config?.learnersMax ?? 1,
    skipsV2Check: config?.skipsV2Check,
  };
  const result = await checkUpgrade(path, server, context);
  if (config) return { ...withFindings(result, config.findings), checked: [...result.checked, 'settings'] };
  const lost = result.from && describeLostFlags(result.from, to);
  const flags = lost ? `; on the command line, etcd ${to} rejects ${lost}` : '';
  return { ...result, notChecked: [...result.notChecked, `settings (${flagText('config-file')}${flags})`] };
}

/** Returns the result with `added` after the findings `kept`, and with the verdict and the warnings of them all. */
function withFindings(
  result: UpgradeCheckResult,
  added: readonly Finding[],
  kept: readonly FindingJson[] = result.findings,
): UpgradeCheckResult {
  const findings = [...kept, ...added.map(findingJson)];
  const isUnchecked =
    !result.checked.includes('integrity') || findings.some(({ code }) => code === 'upgrade.peers');
  const verdict = findings.some(countsAsDamage) ? 'not-ready' : isUnchecked ? 'unchecked' : 'ready';
  return { ...result, verdict, findings, warnings: warningsOfFindings(findings) };
}

function withCluster(ofFiles: UpgradeCheckResult, rollout: Rollout): UpgradeCheckResult {
  const { survey, own } = rollout;
  const order = judgeVersions(rollout);
  const isJump = order.some(({ code }) => code === 'upgrade.order');
  // After a jump, only the check for the next version counts.
  const kept = isJump ? [] : ofFiles.findings.filter(({ code }) => !ORDER_CODES.includes(code));
  const added = [...order, ...judgeQuorum(rollout)].filter(
    ({ code }) => code !== 'upgrade.cluster-version' || kept.every((known) => known.code !== code),
  );
  const result = withFindings(ofFiles, added, kept);
  const isOrderKnown = order.every(({ code }) => code !== 'upgrade.peers');
  const mayPlan = !own || !isOrderKnown;
  const canGoOn = result.verdict === 'ready' || (mayPlan && result.verdict === 'unchecked');
  return {
    ...result,
    checked: [...result.checked, ...(isOrderKnown ? ['order'] : []), ...(own ? ['quorum'] : [])],
    clusterVersion: survey.clusterVersion ?? null,
    members: survey.members
      .map(({ id, name, release, status, isLearner, problem }) => ({
        name,
        local: id === own?.id,
        release: release ?? null,
        state: roleOf(status, isLearner) ?? (release ? 'running' : 'no answer'),
        problem: problem ?? null,
      }))
      .sort((a, b) => a.name.localeCompare(b.name)),
    complete: isComplete(rollout),
    steps: canGoOn ? planSteps(rollout) : [FIX_FIRST],
  };
}

function withFileSteps(result: UpgradeCheckResult): UpgradeCheckResult {
  return { ...result, steps: [nextStepForFiles(result)] };
}

function nextStepForFiles({ verdict, kind, memberCount, findings }: UpgradeCheckResult): Step {
  if (verdict !== 'ready') return FIX_FIRST;
  if (findings.some(({ code }) => code === 'upgrade.order'))
    return step('move to the next minor version first');
  if (kind === 'backup' || kind === 'database') return step('restore it, then start etcd on the result');
  if (memberCount === 1) return step('save a backup, then start the new version on these files');
  return step('save a backup, check the other members too, then upgrade them one by one');
}

function withoutFiles(
  { endpoint }: EndpointOptions,
  target: UpgradeTarget,
  survey: Survey,
): UpgradeCheckResult {
  return {
    path: endpoint,
    verdict: 'unchecked',
    kind: 'cluster',
    running: true,
    from: null,
    to: target.to,
    toRelease: target.release ?? null,
    findings: [],
    checked: [],
    notChecked: ['the files and the settings of the members'],
    clusterVersion: null,
    storageVersion: null,
    consistentIndex: null,
    memberId: null,
    memberCount: survey.members.length,
    sizeBytes: Math.max(0, ...survey.members.map(({ status }) => status?.sizeBytes ?? 0)),
    quotaBytes: null,
    members: [],
    complete: false,
    steps: [],
    warnings: [],
  };
}

/**
 * Checks whether another etcd version can start from the files of a member, and work as before. The rules for starting a
 * server are in `datadir/upgrade.ts`. This module adds the checks for problems that appear while the server runs.
 */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { newestWriterVersion } from '../../check/start.ts';
import { type Finding, ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openInput } from '../../input/input.ts';
import { ClusterLog } from '../../datadir/cluster-log.ts';
import { findUnsupportedVersion } from '../../datadir/data-version.ts';
import { listDivergingChanges } from '../../datadir/divergence.ts';
import { currentCluster } from '../../datadir/membership.ts';
import type { MemberState } from '../../datadir/member-state.ts';
import { DEFAULT_QUOTA } from '../../datadir/start.ts';
import {
  type Obstacle,
  obstaclesAsIs,
  obstaclesInDatabase,
  type UpgradeLimits,
} from '../../datadir/upgrade.ts';
import {
  compareVersions,
  isProvisional,
  knownVersion,
  parseVersion,
  type Version,
  VERSIONS,
} from '../../store/versions.ts';
import { type FindingJson, findingJson } from '../../ui/report-entry.ts';
import { readUpgradeInput, type UpgradeInput } from '../../inspect/upgrade-input.ts';
import { hinted, hintSteps, step } from '../../base/text/step.ts';
import { formatId } from '../../format/ids.ts';
import { atHostOf } from '../../format/urls.ts';
import { adviceOn, type Situation } from './advice.ts';
import { type ClusterRoute, ctlSteps } from './ctl-step.ts';
import { judgeData } from './data.ts';
import { judgeOlder, judgeOrder } from './order.ts';
import type { MemberAccess } from '../../host/member-endpoint.ts';
import { judgeState } from './state.ts';
import type { UpgradeCheckResult } from './types.ts';

/** The server that is to start, from the options and the settings of the host. */
export interface TargetServer {
  to: Version;
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /** The server's `--quota-backend-bytes`. 0 selects etcd's default, and a negative value disables the quota. */
  quotaBytes: number;
  /** The server's `--max-learners`. */
  learnersMax: number;
  /** Whether a setting lets the server start despite v2 data. */
  skipsV2Check?: boolean | undefined;
  /** Returns the full release that is to start, such as `3.7.1`, if it is known. It is called once. */
  findRelease?: (member: { id: string | undefined; isRunning: boolean }) => Promise<string | undefined>;
  /** The release that the host has, such as `3.6.5`, if it is known. */
  release?: string | undefined;
  /** The way to the member, if it is running. */
  access?: MemberAccess;
  /** The ways to its cluster, for the commands in hints. */
  route?: ClusterRoute;
}

const IN_DATABASE = ['storage version', 'cluster version', 'downgrade', 'alarms', 'size'];
const DATA = 'integrity';
const IN_FILES = ['start', 'v2 data', 'v2 requests', 'members'];

/** Returns the message of each finding that asks for something. */
export function warningsOfFindings(findings: ReadonlyArray<Finding | FindingJson>): string[] {
  return findings.filter(({ severity, hint }) => severity !== 'note' || hint).map(({ message }) => message);
}

const levelObstacle = (path: string): Finding => ({
  code: 'upgrade.engine',
  severity: 'fatal',
  where: { file: path },
  message: 'the database is a LevelDB, which no etcd reads',
  ...hinted(step('', sh`etcdkit convert ${argument(path)} --to bolt -o NEW`)),
});

/** Checks the files alone. */
export async function checkUpgrade(
  given: string,
  {
    to,
    walDir,
    quotaBytes: quota,
    learnersMax,
    skipsV2Check,
    findRelease,
    release,
    access = {},
    route = {},
  }: TargetServer,
  context: Context,
): Promise<UpgradeCheckResult> {
  using opened = await openInput(given, { walDir }, context);
  const path = opened.name;
  const known = [...opened.damage, ...(opened.level ? [levelObstacle(path)] : [])];
  const damage: Finding[] = [];
  const report = (finding: Finding): void =>
    void damage.push({ ...hinted(step('', sh`etcdkit verify ${argument(path)}`)), ...finding });
  const read = await readUpgradeInput(opened, report);
  const data = await judgeData(read, access, context);
  const isSchemaRead = [...damage, ...data.findings].every(
    ({ severity, where }) => severity === 'note' || (where.bucket ?? 'key') === 'key',
  );
  // `judgeData` checks all pages. If it found damage, drop the findings from reading the metadata buckets, because they
  // would be duplicates.
  if (data.findings.length > 0) damage.length = 0;
  for (const finding of [...data.findings, ...known]) report(finding);
  const { input, isRunning, schema, member } = read;
  const whole = member instanceof ToolError ? undefined : member;
  const targetRelease = await findRelease?.({ id: whole && formatId(whole.nodeId), isRunning });
  const log = whole?.state.log ?? new ClusterLog();
  const older = findUnsupportedVersion(schema, { cluster: log });
  const from = older === undefined ? newestWriterVersion({ schema, log }) : undefined;
  const canFix = (version: Version): boolean =>
    !whole || listDivergingChanges(parseVersion(version)!, whole.state, { hasFix: true }).length === 0;
  const ctl = ctlSteps(route, { isRunning, hasUsers: schema.isAuthEnabled, voterUrls: listVoterUrls(whole) });
  const situation: Situation = {
    path,
    input,
    walDir,
    from: from ?? (older ? VERSIONS[0]! : to),
    to,
    ctl,
    host: route.host,
    canFix,
  };
  const quotaBytes = quota === 0 ? DEFAULT_QUOTA : quota;
  const memberCount = whole && currentCluster(whole.state).members.length;
  const agreed = (whole && currentCluster(whole.state).clusterVersion) ?? '';
  const isAgreed = !isProvisional(parseVersion(agreed));
  // This member may already run a later version than its peers.
  const ofPeers = memberCount !== 1 ? knownVersion(agreed) : undefined;
  const oldest = ofPeers && compareVersions(ofPeers, to) < 0 ? ofPeers : from;
  const ask = (other: Version): ShellText =>
    sh`etcdkit upgrade check ${argument(path)} --to ${argument(other)}`;
  const lasting = judgeState(read, data.alarms ?? schema.alarms, { to, quotaBytes, ctl });
  const isStopped = lasting.some(({ severity }) => severity === 'fatal');
  const faults = [...damage, ...(member instanceof ToolError ? [unreadable(member, situation)] : [])];
  const obstacles = [
    ...(isStopped ? [] : judgeOtherFiles(data.starts, whole?.state, situation)),
    ...judgeFiles(read, situation, { learnersMax, skipsV2Check, release: targetRelease }),
    ...lasting,
    ...(older === undefined ? [] : [judgeOlder(older, to)]),
    ...(oldest && memberCount !== undefined
      ? judgeOrder({ from: oldest, to, memberCount, release, isAgreed }, ask)
      : []),
  ];
  // The remedies for the obstacles refuse damaged data.
  const isDamaged = faults.some((fault) => countsAsDamage(fault) && fault.code !== 'upgrade.engine');
  const findings = [...faults, ...(isDamaged ? obstacles.map(withoutHint) : obstacles)];
  if (data.unchecked) findings.push(data.unchecked);
  const verdictWithoutObstacle = data.unchecked ? 'unchecked' : 'ready';
  return {
    path,
    verdict: findings.some(countsAsDamage) ? 'not-ready' : verdictWithoutObstacle,
    kind: input.kind,
    running: isRunning,
    from: from ?? null,
    to,
    toRelease: targetRelease ?? null,
    findings: findings.map((finding) => findingJson({ ...finding, where: { file: path, ...finding.where } })),
    checked: [
      ...(isSchemaRead ? IN_DATABASE : []),
      ...(data.unchecked ? [] : [DATA]),
      ...(whole ? IN_FILES : []),
    ],
    notChecked: [
      ...(isSchemaRead ? [] : IN_DATABASE),
      ...(data.unchecked ? [DATA] : []),
      ...(whole ? [] : IN_FILES),
    ],
    clusterVersion: schema.clusterVersion ?? null,
    storageVersion: schema.storageVersion ?? null,
    consistentIndex: schema.consistentIndex ?? null,
    memberId: whole ? formatId(whole.nodeId) : null,
    memberCount: memberCount ?? null,
    sizeBytes: read.sizeBytes,
    quotaBytes: quotaBytes < 0 ? null : quotaBytes,
    members: [],
    complete: false,
    steps: [],
    warnings: warningsOfFindings(findings),
  };
}

/** Returns the client URLs of the voters, if the member is a learner. */
function listVoterUrls(member: { nodeId: bigint; state: MemberState } | undefined): string[] {
  const members = member ? currentCluster(member.state).members : [];
  if (!members.some(({ id, isLearner }) => isLearner && id === member!.nodeId)) return [];
  return members
    .filter(({ isLearner }) => !isLearner)
    .flatMap(({ peerUrls: [peerUrl = ''], clientUrls }) => clientUrls.map((url) => atHostOf(peerUrl, url)));
}

const withoutHint = ({ code, severity, where, message }: Finding): Finding => ({
  code,
  severity,
  where,
  message,
});

function unreadable(error: ToolError, situation: Situation): Finding {
  const { message, where = {}, hint } = error;
  return {
    code: 'upgrade.start',
    severity: 'fatal',
    where,
    message: `no server can start: ${message}`,
    ...hinted(hint ? hintSteps(error) : adviceOn('start', situation)),
  };
}

/** Returns the obstacle that `verify` has found in a file that the state of the member does not include. */
function judgeOtherFiles(
  starts: VerifyReport['starts'] | undefined,
  state: MemberState | undefined,
  { to, path }: Situation,
): Finding[] {
  const obstacle = starts?.find(({ version }) => version === to)?.obstacle;
  if (obstacle === undefined || !state) return [];
  if (obstaclesAsIs(parseVersion(to)!, state).some(({ message }) => message === obstacle)) return [];
  const message = `etcd ${to} cannot start: ${obstacle}`;
  const hint = step('', sh`etcdkit verify ${argument(path)}`);
  return [{ code: 'upgrade.start', severity: 'fatal', where: {}, message, ...hinted(hint) }];
}

/** Returns findings for everything that the target server would reject or misread. */
function judgeFiles(
  { schema, member }: UpgradeInput,
  situation: Situation,
  limits: UpgradeLimits,
): Finding[] {
  const target = parseVersion(situation.to)!;
  const obstacles: Obstacle[] =
    member === undefined || member instanceof ToolError
      ? obstaclesInDatabase(target, schema)
      : obstaclesAsIs(target, member.state, limits);
  const isMembershipWrong = obstacles.some(({ kind }) => kind === 'membership');
  return obstacles.map(({ kind, severity, message, liftedIn }) => {
    const cause = kind === 'learners' && isMembershipWrong ? 'membership' : kind;
    return {
      code: `upgrade.${kind}`,
      severity,
      where: {},
      message,
      ...(severity !== 'note' && hinted(adviceOn(cause, situation, liftedIn))),
    };
  });
}

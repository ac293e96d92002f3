/**
 * `upgrade check`: checks whether another etcd version can start from the input and work as before. It also lists the
 * steps to take before the upgrade. The rules for starting a server are in `datadir/upgrade.ts`. This module adds the
 * checks for problems that appear while the server runs.
 */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { writerOf } from '../../check/start.ts';
import { type Finding, ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { ClusterLog } from '../../datadir/cluster-log.ts';
import { unsupportedVersionOf } from '../../datadir/data-version.ts';
import { divergenceOf } from '../../datadir/divergence.ts';
import { clusterOf } from '../../datadir/membership.ts';
import type { MemberState } from '../../datadir/member-state.ts';
import type { InputKind } from '../../datadir/paths.ts';
import { DEFAULT_QUOTA } from '../../datadir/start.ts';
import { type Obstacle, obstaclesAsIs, obstaclesInDatabase } from '../../datadir/upgrade.ts';
import { isProvisional, parseVersion, type Version, VERSIONS } from '../../store/versions.ts';
import { adviceOn, type Situation } from './advice.ts';
import { judgeData } from './data.ts';
import { readUpgradeInput, type UpgradeInput } from './input.ts';
import { judgeOlder, judgeOrder } from './order.ts';
import { judgeState } from './state.ts';

export interface UpgradeCheckOptions {
  to: Version;
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /** The server's `--quota-backend-bytes`. 0 selects etcd's default, and a negative value disables the quota. */
  quotaBytes: number;
  /** The server's `--max-learners`. */
  learnersMax: number;
  /** The release that the member runs, such as `3.6.5`, if it is known. */
  release?: string | undefined;
}

/** The result of `upgrade check`. */
export interface UpgradeReport {
  path: string;
  kind: InputKind;
  /** Whether a running etcd has locked the database. */
  isRunning: boolean;
  /** Newest version that wrote to the files, or undefined if this build does not know it. */
  from: Version | undefined;
  to: Version;
  /**
   * Problems found. The severity `fatal` means that the server would exit or never serve requests. The severity `lossy`
   * means that it would serve requests, but with lost data or a fault.
   */
  findings: Finding[];
  /** Names of the checks that ran. `unseen` lists those that could not run. */
  checked: string[];
  unseen: string[];
  facts: Record<string, string | number>;
}

const IN_DATABASE = ['storage version', 'cluster version', 'downgrade', 'alarms', 'size'];
const DATA = 'integrity';
const IN_FILES = ['start', 'v2 data', 'v2 requests', 'members'];

/** Returns a report of the upgrade obstacles. Throws only if the input is unreadable. */
export async function checkUpgrade(
  path: string,
  options: UpgradeCheckOptions,
  context: Context,
): Promise<UpgradeReport> {
  using input = await openInput(path, options, context);
  return await input.withDisplayPaths(checkOpened(input, options));
}

const levelObstacle = (path: string): Finding => ({
  code: 'upgrade.engine',
  severity: 'fatal',
  where: { file: path },
  message: 'the database is a LevelDB, which no etcd reads',
  hint: sh`etcdkit convert ${argument(path)} --to bolt -o NEW`,
});

async function checkOpened(
  opened: OpenedInput,
  { to, walDir, quotaBytes: quota, learnersMax, release }: UpgradeCheckOptions,
): Promise<UpgradeReport> {
  const { name: path, context } = opened;
  const known = [...opened.damage, ...(opened.level ? [levelObstacle(path)] : [])];
  const damage: Finding[] = [];
  const report = (finding: Finding): void =>
    void damage.push({ hint: sh`etcdkit verify ${argument(path)}`, ...finding });
  const read = await readUpgradeInput(opened, report);
  const data = await judgeData(read, context);
  const isSchemaRead = [...damage, ...data.findings].every(
    ({ severity, where }) => severity === 'note' || (where.bucket ?? 'key') === 'key',
  );
  // `judgeData` checks all pages. If it found damage, drop the findings from reading the metadata buckets, because they
  // would be duplicates.
  if (data.findings.length > 0) damage.length = 0;
  for (const finding of [...data.findings, ...known]) report(finding);
  const { input, isRunning, schema, member } = read;
  const whole = member instanceof ToolError ? undefined : member;
  const log = whole?.state.log ?? new ClusterLog();
  const older = unsupportedVersionOf(schema, { cluster: log });
  const from = older === undefined ? writerOf({ schema, log }) : undefined;
  const canFix = (version: Version): boolean =>
    !whole || divergenceOf(parseVersion(version)!, whole.state, { hasFix: true }).length === 0;
  const situation: Situation = { path, input, walDir, from: from ?? (older ? VERSIONS[0]! : to), to, canFix };
  const quotaBytes = quota === 0 ? DEFAULT_QUOTA : quota;
  const memberCount = whole && clusterOf(whole.state).members.length;
  const isAgreed = !whole || !isProvisional(parseVersion(clusterOf(whole.state).clusterVersion ?? ''));
  const ask = (other: Version): ShellText =>
    sh`etcdkit upgrade check ${argument(path)} --to ${argument(other)}`;
  const lasting = judgeState(read, data.alarms ?? schema.alarms, { to, quotaBytes });
  const isStopped = lasting.some(({ severity }) => severity === 'fatal');
  const faults = [...damage, ...(member instanceof ToolError ? [unreadable(member, situation)] : [])];
  const obstacles = [
    ...(isStopped ? [] : judgeOtherFiles(data.starts, whole?.state, situation)),
    ...judgeFiles(read, situation, learnersMax),
    ...lasting,
    ...(older === undefined ? [] : [judgeOlder(older, to)]),
    ...(from && memberCount !== undefined
      ? judgeOrder({ from, to, memberCount, release, isAgreed }, ask)
      : []),
  ];
  // The remedies for the obstacles refuse damaged data.
  const isDamaged = faults.some((fault) => countsAsDamage(fault) && fault.code !== 'upgrade.engine');
  const findings = [...faults, ...(isDamaged ? obstacles.map(withoutHint) : obstacles)];
  return {
    path,
    kind: input.kind,
    isRunning,
    from,
    to,
    findings: findings.map((finding) => ({ ...finding, where: { file: path, ...finding.where } })),
    checked: [
      ...(isSchemaRead ? IN_DATABASE : []),
      ...(data.isChecked ? [DATA] : []),
      ...(whole ? IN_FILES : []),
    ],
    unseen: [
      ...(isSchemaRead ? [] : IN_DATABASE),
      ...(data.isChecked ? [] : [DATA]),
      ...(whole ? [] : IN_FILES),
    ],
    facts: {
      ...stored(read),
      ...(memberCount === undefined ? {} : { members: memberCount }),
      size: read.sizeBytes,
      quota: quotaBytes,
    },
  };
}

const withoutHint = ({ code, severity, where, message }: Finding): Finding => ({
  code,
  severity,
  where,
  message,
});

function unreadable({ message, where = {}, hint }: ToolError, situation: Situation): Finding {
  return {
    code: 'upgrade.start',
    severity: 'fatal',
    where,
    message: `no server can start: ${message}`,
    hint: hint ?? adviceOn('start', situation),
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
  if (obstaclesAsIs(parseVersion(to)!, state).some(({ severity }) => severity === 'fatal')) return [];
  const [message, hint] = [`etcd ${to} cannot start: ${obstacle}`, sh`etcdkit verify ${argument(path)}`];
  return [{ code: 'upgrade.start', severity: 'fatal', where: {}, message, hint }];
}

/** Returns findings for everything that the target server would reject or misread. */
function judgeFiles({ schema, member }: UpgradeInput, situation: Situation, learnersMax: number): Finding[] {
  const target = parseVersion(situation.to)!;
  const obstacles: Obstacle[] =
    member === undefined || member instanceof ToolError
      ? obstaclesInDatabase(target, schema)
      : obstaclesAsIs(target, member.state, { learnersMax });
  const isMembershipWrong = obstacles.some(({ kind }) => kind === 'membership');
  return obstacles.map(({ kind, severity, message }) => {
    const cause = kind === 'learners' && isMembershipWrong ? 'membership' : kind;
    return { code: `upgrade.${kind}`, severity, where: {}, message, hint: adviceOn(cause, situation) };
  });
}

function stored({ schema }: UpgradeInput): Record<string, string | number> {
  const { clusterVersion, storageVersion, consistentIndex } = schema;
  return {
    ...(clusterVersion === undefined ? {} : { clusterVersion }),
    ...(storageVersion === undefined ? {} : { storageVersion }),
    ...(consistentIndex === undefined ? {} : { consistentIndex }),
  };
}

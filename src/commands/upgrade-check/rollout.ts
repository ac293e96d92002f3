/** Judges the restart of one member against its running cluster, and names the next step of a rolling upgrade. */
import { joinWithAnd, plural } from '../../base/text/humanize.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { hinted, type Step, step } from '../../base/text/step.ts';
import { withLogin } from '../../check/advice.ts';
import type { Finding } from '../../errors.ts';
import {
  agreedMinorOf,
  findMisfit,
  findMisfitAhead,
  minorOf,
  type Misfit,
} from '../../host/version-rules.ts';
import { flagText } from '../../ui/flags.ts';
import { type Addressee, ctlSteps, type ClusterRoute } from './ctl-step.ts';
import { oldPatchFinding } from './order.ts';
import type { Survey, SurveyedMember } from './survey.ts';
import { hasReached, type UpgradeTarget } from './target.ts';

/** The member whose files were checked. */
export interface OwnMember {
  id: string;
  isRunning: boolean;
  /** The release that its next start runs, if that is known. */
  installed: string | undefined;
  /** The step that installs a release, and starts it. */
  install(release: string): Step;
  backupDir: string;
}

export interface Rollout {
  survey: Survey;
  target: UpgradeTarget;
  own: OwnMember | undefined;
  /** Returns this check for another version. */
  ask(version: string): ShellText;
  /** The flags that lead another command to this cluster. */
  accessFlags: ShellText;
  route: ClusterRoute;
}

const serves = ({ status }: SurveyedMember): boolean => status?.reads === true;
/** Its peer port answers, but a firewall or a missing certificate hides its state. */
const isHidden = ({ status, release }: SurveyedMember): boolean => !status && release !== undefined;
const namesOf = (members: readonly SurveyedMember[]): string => joinWithAnd(members.map(({ name }) => name));
const releaseText = ({ to, release }: UpgradeTarget): string => release ?? to;

function findAddressee({ survey, own }: Rollout): Addressee {
  const isLearner = survey.members.some(({ id, isLearner }) => isLearner && id === own?.id);
  const voters = survey.members.filter((member) => isLearner && !member.isLearner && serves(member));
  return {
    isRunning: true,
    hasUsers: survey.hasUsers,
    voterUrls: voters.map(({ status }) => status!.clientUrl),
  };
}

/** Returns the findings about the order of versions. A note `upgrade.peers` means that it is unknown. */
export function judgeVersions(rollout: Rollout): Finding[] {
  const { survey, target } = rollout;
  const misfit = findMisfit(releaseText(target), survey);
  const obstacles = findObstacles(rollout, misfit);
  if (obstacles.length === 0 && survey.clusterVersion === undefined)
    return [unaskedPeers('none has reported the cluster version')];
  return misfit?.kind === 'patch' ? [...obstacles, oldPatchFinding(misfit)] : obstacles;
}

function findObstacles(rollout: Rollout, ofTarget: Misfit | undefined): Finding[] {
  const { survey, target, own } = rollout;
  const fatal = (code: Finding['code'], message: string, hint: Step): Finding[] => [
    { code, severity: 'fatal', where: {}, message, ...hinted(hint) },
  ];
  const ctl = ctlSteps(rollout.route, findAddressee(rollout));
  const others = survey.members.filter(({ id }) => id !== own?.id);
  const misfit = ofTarget && ofTarget.kind !== 'patch' ? ofTarget : findMisfitAhead(target.to, others);
  if (misfit?.kind === 'older') {
    const enable = ctl('start the downgrade first', sh`downgrade enable ${argument(misfit.next)}`);
    return fatal('upgrade.cluster-version', misfit.message, enable);
  }
  if (misfit) {
    const hint = step(`take every member to ${misfit.next} first`, rollout.ask(misfit.next));
    return fatal('upgrade.order', misfit.message, hint);
  }
  // The files of a member show the downgrade too, and have their own finding.
  if (!own && minorOf(survey.downgradeTo ?? '') < minorOf(target.to)) {
    const message = `a downgrade to ${survey.downgradeTo} is enabled, so the cluster version cannot rise`;
    const cancel = ctl('cancel it', sh`downgrade cancel`);
    return [{ code: 'upgrade.downgrade', severity: 'lossy', where: {}, message, ...hinted(cancel) }];
  }
  const isOther = own?.installed !== undefined && minorOf(own.installed) !== minorOf(target.to);
  const installed = isOther ? findMisfit(own.installed!, survey) : undefined;
  if (!installed || installed.kind === 'patch') return [];
  const message = `this host has etcd ${own!.installed} installed, which must not start: ${installed.message}`;
  return fatal(
    'upgrade.installed',
    message,
    step(`install etcd ${releaseText(target)} before etcd restarts`),
  );
}

/** Returns the findings about the quorum during a restart of this member. A note `upgrade.peers` means that it is unknown. */
export function judgeQuorum({ survey, own }: Rollout): Finding[] {
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  const others = voters.filter(({ id }) => id !== own?.id);
  if (!own?.isRunning || others.length === voters.length) return [];
  const quorum = Math.floor(voters.length / 2) + 1;
  if (others.length < quorum) {
    const message = `a cluster of ${plural(voters.length, 'voter')} serves no client while this member restarts`;
    const hint = 'choose a time at which that is acceptable';
    return [{ code: 'upgrade.quorum', severity: 'note', where: {}, message, hint }];
  }
  const servingCount = others.filter(serves).length;
  if (servingCount >= quorum) return [];
  const hidden = others.filter(isHidden);
  if (servingCount + hidden.length >= quorum)
    return [unaskedPeers(`no client port of ${namesOf(hidden)} answers this host`)];
  const down = others.filter((member) => !serves(member) && !isHidden(member));
  const message = `a restart of this member would end the quorum of ${quorum}, because ${namesOf(down)} cannot serve`;
  const hint = step(`first run this on the host of ${down[0]!.name}`, sh`etcdkit doctor`);
  return [{ code: 'upgrade.quorum', severity: 'fatal', where: {}, message, ...hinted(hint) }];
}

export const unaskedPeers = (reason: string, hint?: string): Finding => ({
  code: 'upgrade.peers',
  severity: 'note',
  where: {},
  message: `the other members were not checked: ${reason}`,
  hint: hint ?? `pass ${flagText('endpoints')} of this cluster, with its TLS files or login`,
});

/** Returns whether every member runs the target, and the cluster has adopted its version. */
export function isComplete({ survey, target }: Pick<Rollout, 'survey' | 'target'>): boolean {
  const isAdopted = agreedMinorOf(survey) === minorOf(target.to);
  const isDone = (member: SurveyedMember): boolean =>
    hasReached(member.release, target) && member.status?.role !== 'none';
  return isAdopted && survey.members.every(isDone);
}

/** Returns the steps after a check without obstacles. A member that is down comes first, and the leader last. */
export function planSteps(rollout: Rollout): Step[] {
  const { survey, target, own } = rollout;
  if (survey.clusterVersion === undefined) return [];
  const version = releaseText(target);
  const again = rollout.ask(version);
  const wanted = target.release === undefined ? version : `${version} or later`;
  if (isComplete(rollout)) return [step(`all members run etcd ${wanted}: the upgrade is complete`)];
  const isOwn = ({ id }: SurveyedMember): boolean => id === own?.id;
  const isDown = (member: SurveyedMember): boolean =>
    !serves(member) && !isHidden(member) && !(member.isLearner && member.status?.role === 'follower');
  const rank = (member: SurveyedMember): number => {
    if (isOwn(member) && !own!.isRunning) return 0;
    if (isDown(member)) return 1;
    if (member.status?.role === 'leader') return 4;
    return isOwn(member) ? 2 : 3;
  };
  const pending = survey.members.filter((member) => !hasReached(member.release, target) || isDown(member));
  const [next] = pending.toSorted((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
  if (!next) return [step('the cluster adopts the version within seconds; check again', again)];
  if (rank(next) === 1)
    return [step(`member ${next.name} cannot serve; on its host, run`, sh`etcdkit doctor`)];
  if (!isOwn(next)) {
    const isLeading = pending.some((member) => isOwn(member) && member.status?.role === 'leader');
    const reason = isLeading ? ', because the leader comes last' : '';
    const check = sh`etcdkit upgrade check --to ${argument(version)}`;
    return [step(`next is ${next.name}${reason}; on its host, run`, check)];
  }
  const isFirst = own!.isRunning && pending.length === survey.members.length;
  // A learner sends no backup.
  const [text, flags] = next.isLearner
    ? ['save a backup on the host of a voter', sh``]
    : ['save a backup', rollout.accessFlags];
  const backup = sh`etcdkit backup ${argument(own!.backupDir)}${flags}`;
  return [
    ...(isFirst ? [step(withLogin(text, survey.hasUsers), backup)] : []),
    own!.install(wanted),
    step('check again', again),
  ];
}

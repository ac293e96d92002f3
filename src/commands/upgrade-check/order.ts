/**
 * Checks the order of versions. A rolling upgrade runs two versions side by side, which etcd supports only for adjacent
 * minor versions. The rules were tested on three-member clusters.
 */
import type { Finding } from '../../errors.ts';
import { compareVersions, parseVersion, type Version, VERSIONS } from '../../store/versions.ts';
import type { ShellText } from '../../base/text/shell.ts';
import { hinted, step } from '../../base/text/step.ts';

interface UpgradeRules {
  /** Minimum patch release that etcd's upgrade guide requires on every member before the upgrade. */
  patchBefore: string | undefined;
  /** Failure of a cluster that skips a version, by the version that it comes from. */
  clashes: Partial<Record<Version, string>>;
}

const publishClash = (to: Version): string =>
  `3.4 members crash when the first ${to} member publishes its name (panic: not implemented)`;

/** Rules for an upgrade to each version. */
const UPGRADE_RULES: Record<Version, UpgradeRules> = {
  '3.4': { patchBefore: undefined, clashes: {} },
  '3.5': { patchBefore: undefined, clashes: {} },
  '3.6': { patchBefore: '3.5.32', clashes: { '3.4': publishClash('3.6') } },
  '3.7': {
    patchBefore: '3.6.11',
    clashes: {
      '3.4': publishClash('3.7'),
      '3.5': 'a 3.7 member crashes when a 3.5 member restarts, because it cannot read v2 requests',
    },
  },
};

/** Returns the versions from `from` to `to`, inclusive. */
export function pathBetween(from: Version, to: Version): Version[] {
  const [first, last] = [VERSIONS.indexOf(from), VERSIONS.indexOf(to)];
  const path = VERSIONS.slice(Math.min(first, last), Math.max(first, last) + 1);
  return first <= last ? path : path.reverse();
}

/** Returns findings about the upgrade path. `ask` builds the check command for another target version. */
export function judgeOrder(
  {
    from,
    to,
    memberCount,
    release,
    isAgreed = true,
  }: { from: Version; to: Version; memberCount: number; release?: string | undefined; isAgreed?: boolean },
  ask: (to: Version) => ShellText,
): Finding[] {
  const path = pathBetween(from, to);
  const findings: Finding[] = [];
  const isUpgrade = compareVersions(from, to) < 0;
  if (!isAgreed && isUpgrade && path.length > 2 && memberCount > 1) {
    const message = `the members have not agreed on a version yet, so they may run ${from} or a later one`;
    const hint = 'start all members, and check again';
    return [{ code: 'upgrade.order', severity: 'fatal', where: {}, message, hint }];
  }
  if (path.length > 2) {
    const clash = memberCount > 1 ? UPGRADE_RULES[to].clashes[from] : undefined;
    const way = `etcd must move one minor version at a time: ${path.join(' → ')}`;
    findings.push({
      code: 'upgrade.order',
      severity: clash === undefined ? 'note' : 'fatal',
      where: {},
      message: clash === undefined ? way : `${way}; ${clash}`,
      ...hinted(step('', ask(path[1]!))),
    });
  }
  const next = isUpgrade ? path[1]! : undefined;
  const patch = next && UPGRADE_RULES[next].patchBefore;
  const readPatch = (text: string): number => Number(text.split('.')[2]);
  if (patch !== undefined && release?.startsWith(`${from}.`) && readPatch(release) < readPatch(patch)) {
    findings.push({
      code: 'upgrade.patch',
      // The rule protects a cluster in which both versions run.
      severity: memberCount > 1 ? 'fatal' : 'note',
      where: {},
      message: `this host runs etcd ${release}, but a rolling upgrade to ${next} requires ${patch} or later`,
      hint: `upgrade every member to ${patch} or later first`,
    });
  } else if (patch !== undefined) {
    findings.push({
      code: 'upgrade.patch',
      severity: 'note',
      where: {},
      message: `the files do not record which patch release of ${from} wrote them: etcd ${next} requires ${patch} or later on every member first`,
    });
  }
  return findings;
}

/** Returns the finding for data of a version, such as `3.2`, that is older than all known ones. */
export function judgeOlder(from: string, to: Version): Finding {
  const first = parseVersion(from)!.minor;
  const path = Array.from({ length: parseVersion(to)!.minor - first + 1 }, (_, i) => `3.${first + i}`);
  return {
    code: 'upgrade.order',
    severity: 'fatal',
    where: {},
    message: `written by etcd ${from}, which is older than etcdkit supports; etcd must move one minor version at a time: ${path.join(' → ')}`,
    hint: `upgrade to etcd ${VERSIONS[0]} first, and check again`,
  };
}

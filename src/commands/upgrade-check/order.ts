/** Checks the order of versions from the files of one member. A running cluster shows more, see `rollout.ts`. */
import type { Finding } from '../../errors.ts';
import { compareVersions, parseVersion, type Version, VERSIONS } from '../../store/versions.ts';
import type { ShellText } from '../../base/text/shell.ts';
import { hinted, step } from '../../base/text/step.ts';
import { findMisfit, type Misfit, UPGRADE_RULES } from '../../host/version-rules.ts';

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
  const members = release?.startsWith(`${from}.`) ? [{ name: 'this host', release }] : [];
  const misfit = next && findMisfit(next, { clusterVersion: from, members });
  if (misfit) {
    findings.push(oldPatchFinding(misfit));
  } else if (patch !== undefined) {
    findings.push({
      code: 'upgrade.patch',
      severity: 'note',
      where: {},
      message: `etcd recommends ${patch} or later on every member before an upgrade to ${next}; the files do not show their patch release`,
    });
  }
  return findings;
}

/** Returns the warning about an old patch release. The files decide whether the upgrade fails. */
export const oldPatchFinding = ({ message }: Misfit): Finding => ({
  code: 'upgrade.patch',
  severity: 'note',
  where: {},
  message,
  hint: 'an older release can leave stale members or v2 data in its files, so check every member before you upgrade the first',
});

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

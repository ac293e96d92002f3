/** Suggests a remedy for each upgrade obstacle, for a running cluster and for a stopped member. */
import { dirname } from 'node:path';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { restoreCommand } from '../../check/advice.ts';
import type { InputPaths } from '../../datadir/paths.ts';
import type { ObstacleKind } from '../../datadir/upgrade.ts';
import { TRAITS, type Version } from '../../store/versions.ts';
import { FIRST_WITHOUT_V2, rebuildStep, snapshotSteps } from '../../check/cluster-rebuild.ts';
import { type Hint, type Sentence, step, toSteps } from '../../base/text/step.ts';
import type { CtlStep } from './ctl-step.ts';
import type { Host } from '../../host/host.ts';
import { describeImageChange } from './own-member.ts';
import { pathBetween } from './order.ts';

export interface Situation {
  /** Input path, for use in suggested commands. */
  path: string;
  input: InputPaths;
  walDir: string | undefined;
  from: Version;
  to: Version;
  ctl: CtlStep;
  host: Host | undefined;
  /** Returns whether a fix for this version keeps the member equal to its peers. `migrate` refuses any other fix. */
  canFix(version: Version): boolean;
}

/** Returns the remedies for an obstacle. `liftedIn` is the first patch release that starts despite it. */
export function adviceOn(kind: ObstacleKind, situation: Situation, liftedIn?: string): Hint {
  const { path, from, to, input } = situation;
  if (kind === 'non-utf8-name')
    return 'on etcd 3.6 or older, replace it with a UTF-8 name (role delete and user delete of etcdkit ctl), then check again';
  if (input.memberDir === undefined)
    return step('', sh`${restoreCommand(path)} --target-version ${argument(to)}`);
  if (kind === 'start') return step('', sh`etcdkit verify ${argument(path)}`);
  const isMigratable = TRAITS[from].storesTerm && kind !== 'learners';
  const running = whileItRuns(kind, situation);
  if (liftedIn !== undefined) {
    const others = toSteps(running).map((way) => ({ ...way, text: `or, ${way.text}` }));
    return [releaseStep(liftedIn, situation), ...others];
  }
  const ways = [running];
  // That fix corrects the member rows for later versions too.
  const versions: Version[] =
    kind === 'membership' || kind === 'marked-removed' ? [to, FIRST_WITHOUT_V2] : [to];
  const fixed = versions.find((version) => situation.canFix(version));
  if (isMigratable && fixed === undefined) ways.push(rebuildStep(to, ways[0] ? 'or ' : ''));
  else if (isMigratable) {
    const migrate = migrateCommand({ ...situation, to: fixed! });
    ways.push(
      kind === 'v2-content'
        ? step('when it is stopped (--force discards the v2 data)', sh`${migrate} --force`)
        : step('when it is stopped', migrate),
    );
  }
  // etcd 3.6 crashes when it removes a member that is not in its v2 store. It replays the removal at every start, so
  // the crash repeats.
  if (kind === 'membership' && !TRAITS[from].usesV2Store)
    ways.push('do not run etcdctl member remove: it can crash every 3.6 member permanently');
  return ways.filter((way) => way !== undefined);
}

function releaseStep(release: string, { path, walDir, host }: Situation): Sentence {
  const log = walDir === undefined ? '' : sh` --wal-dir ${argument(walDir)}`;
  return step(
    `upgrade to etcd ${release} or later${describeImageChange(host)}, and check for the release that you install`,
    sh`etcdkit upgrade check ${argument(path)}${log} --to ${argument(release)}`,
  );
}

function whileItRuns(kind: ObstacleKind, situation: Situation): Sentence | undefined {
  const { from, to, ctl } = situation;
  switch (kind) {
    case 'storage-version':
    case 'cluster-version': {
      const next = pathBetween(from, to)[1] ?? to;
      return ctl(
        `while the cluster runs, start the downgrade, and wait until its status shows ${next}.0`,
        sh`downgrade enable ${argument(next)}`,
      );
    }
    case 'downgrade':
      return ctl('while the cluster runs', sh`downgrade cancel`);
    case 'v2-request':
    case 'non-utf8-entry':
      return snapshotSteps(from);
    case 'v2-content':
      return 'save what is needed with an etcdctl of 3.5 and delete it, then start etcd 3.5 with --snapshot-count=1 and write a key';
    case 'learners':
      return `give each a vote with etcdkit member replace on its host, or start etcd ${to} with a higher --max-learners`;
    case 'membership':
      return TRAITS[from].usesV2Store
        ? `start etcd 3.5.32 or later on every member: it corrects them${describeImageChange(situation.host)}`
        : undefined;
    default:
      return undefined;
  }
}

/**
 * Returns the `etcdkit migrate` command to suggest. The command includes `--fix-cluster-version`, which takes a
 * snapshot so that the server does not replay the old WAL entries.
 */
function migrateCommand({ input, walDir, to }: Situation): ShellText {
  const log = walDir === undefined ? '' : sh` --wal-dir ${argument(walDir)}`;
  return sh`etcdkit migrate --data-dir ${argument(dirname(input.memberDir!))}${log} --target-version ${argument(to)} --fix-cluster-version`;
}

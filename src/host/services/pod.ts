/** Controls a static pod, by moving its manifest out of the kubelet's directory and back. */
import { dirname, join } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { StopRecord } from '../doctor/facts.ts';
import { CONTROL_PLANE, hiddenPathOf, PARKING_DIRECTORY, shownPathOf } from '../host.ts';
import { parkedPathOf, POD_MANIFEST_NAME } from '../readers/static-pod.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

/** The kubelet waits up to five minutes before it starts a failed container again, unless it is restarted. */
export const RESTART_KUBELET = sh`systemctl restart kubelet`;
/** A kubelet that is stopped stays so, and one that cannot be restarted does not prevent a stop. */
export const RESTART_RUNNING_KUBELET = sh`systemctl try-restart kubelet || true`;

const makeDirectory = (path: string): ShellText => sh`mkdir -p ${argument(path)}`;
const move = (paths: readonly string[], target: string): ShellText =>
  sh`mv ${paths.map(argument)} ${argument(target)}`;

/** Returns the manifests that a stop parks besides that of etcd. During a replacement, the control plane goes on. */
export const listOtherManifests = (purpose: StopRecord['purpose']): string[] =>
  purpose === 'replace' ? [] : CONTROL_PLANE;

function park(
  { isParked, manifest, parkedPath }: ControlOf<'pod'>,
  purpose: StopRecord['purpose'],
  targetOf: (name: string) => string,
): ShellText[] {
  return [
    ...listOtherManifests(purpose).map((name) => ({
      from: join(dirname(manifest), name),
      to: targetOf(name),
    })),
    { from: isParked ? parkedPath : manifest, to: targetOf(POD_MANIFEST_NAME) },
  ]
    .filter(({ from, to }) => from !== to && isThere(from))
    .map(({ from, to }) => move([from], to));
}

export const POD_SERVICE: ServiceKind<ControlOf<'pod'>> = {
  stop: ({ isParked, manifest, parkedPath }) =>
    isParked ? [] : [makeDirectory(dirname(parkedPath)), move([manifest], parkedPath)],

  hold(control, root, purpose) {
    const directory = root.resolve(PARKING_DIRECTORY);
    return [
      makeDirectory(directory),
      ...park(control, purpose, (name) => parkedPathOf(root, name)),
      sh`sync -f ${argument(directory)}`,
    ];
  },

  holdDirectory: dirname(PARKING_DIRECTORY),

  holdWithoutRoom(control, _, purpose) {
    const directory = dirname(control.manifest);
    return [
      ...park(control, purpose, (name) => hiddenPathOf(join(directory, name))),
      sh`sync -f ${argument(directory)}`,
    ];
  },

  start(control, { inactiveUnits, stop }) {
    const { manifest, parkedPath, isParked, heldManifests = [], outdatedManifests = [] } = control;
    const outdated = outdatedManifests.filter((path) => !isParked || path !== parkedPath);
    const units = inactiveUnits.map(({ name }) => argument(name));
    const commands: ShellText[] = [];
    if (outdated.length > 0) {
      const directory = join(outdated[0]!, '../../outdated');
      commands.push(makeDirectory(directory), move(outdated, directory));
    }
    if (!control.hasDirectory) commands.push(makeDirectory(dirname(manifest)));
    if (isParked) commands.push(move([parkedPath], manifest));
    const inFolder = heldManifests.filter((path) => shownPathOf(path) === path);
    if (inFolder.length > 0) commands.push(move(inFolder, dirname(manifest)));
    for (const path of heldManifests)
      if (!inFolder.includes(path)) commands.push(move([path], shownPathOf(path)));
    if (units.length > 0) commands.push(sh`systemctl start ${units}`);
    // After a restore, a kubelet would keep the pods that the backup lacks.
    if (commands.length === 0 || stop?.purpose === 'install') commands.push(RESTART_KUBELET);
    return commands;
  },
};

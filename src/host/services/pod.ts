/** Controls a static pod, by moving its manifest out of the kubelet's directory and back. */
import { dirname, join } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { CONTROL_PLANE, PARKING_DIRECTORY } from '../host.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

/** The kubelet waits up to five minutes before it starts a failed container again, unless it is restarted. */
export const RESTART_KUBELET = sh`systemctl restart kubelet`;

const makeDirectory = (path: string): ShellText => sh`mkdir -p ${argument(path)}`;
const move = (paths: readonly string[], target: string): ShellText =>
  sh`mv ${paths.map(argument)} ${argument(target)}`;

export const POD_SERVICE: ServiceKind<ControlOf<'pod'>> = {
  stop: ({ isParked, manifest, parkedPath }) =>
    isParked ? [] : [makeDirectory(dirname(parkedPath)), move([manifest], parkedPath)],

  hold({ isParked, manifest, parkedPath }, root, purpose) {
    const directory = root.resolve(PARKING_DIRECTORY);
    // During a replacement, the control plane can go on with the other members.
    const others = purpose === 'replace' ? [] : CONTROL_PLANE;
    const moves = [
      ...others.map((name) => ({ from: join(dirname(manifest), name), to: join(directory, name) })),
      { from: isParked ? parkedPath : manifest, to: join(directory, 'etcd.yaml') },
    ].filter(({ from, to }) => from !== to && isThere(from));
    return [
      makeDirectory(directory),
      ...moves.map(({ from, to }) => move([from], to)),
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
    if (heldManifests.length > 0) commands.push(move(heldManifests, dirname(manifest)));
    if (units.length > 0) commands.push(sh`systemctl start ${units}`);
    // After a restore, a kubelet would keep the pods that the backup lacks.
    if (commands.length === 0 || stop?.purpose === 'install') commands.push(RESTART_KUBELET);
    return commands;
  },
};

/** Controls a static pod, by moving its manifest out of the kubelet's directory and back. */
import { dirname, join } from 'node:path';
import { isThere } from '../../bytes/disk/directory.ts';
import { argument, sh, type ShellText } from '../../bytes/text/shell.ts';
import { CONTROL_PLANE, HOLD_DIRECTORY } from '../host.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

/** The kubelet waits up to five minutes before it starts a failed container again, unless it is restarted. */
export const RESTART_KUBELET = sh`systemctl restart kubelet`;

export const POD_SERVICE: ServiceKind<ControlOf<'pod'>> = {
  stop: ({ isParked, manifest, parkedPath }) =>
    isParked ? [] : [sh`mv ${argument(manifest)} ${argument(parkedPath)}`],

  hold({ isParked, manifest, parkedPath }, root) {
    const directory = root.resolve(HOLD_DIRECTORY);
    const moves = [
      ...CONTROL_PLANE.map((name) => ({ from: join(dirname(manifest), name), to: join(directory, name) })),
      { from: isParked ? parkedPath : manifest, to: join(directory, 'etcd.yaml') },
    ].filter(({ from, to }) => from !== to && isThere(from));
    return [
      sh`mkdir -p ${argument(directory)}`,
      ...moves.map(({ from, to }) => sh`mv ${argument(from)} ${argument(to)}`),
      sh`sync -f ${argument(directory)}`,
    ];
  },

  start({ manifest, parkedPath, isParked, hasDirectory, heldManifests = [] }, inactiveUnits) {
    const commands: ShellText[] = [];
    if (!hasDirectory) commands.push(sh`mkdir -p ${argument(dirname(manifest))}`);
    if (isParked) commands.push(sh`mv ${argument(parkedPath)} ${argument(manifest)}`);
    if (heldManifests.length > 0)
      commands.push(sh`mv ${heldManifests.map(argument)} ${argument(dirname(manifest))}`);
    if (inactiveUnits.length > 0) commands.push(sh`systemctl start ${inactiveUnits.map(argument)}`);
    return commands.length > 0 ? commands : [RESTART_KUBELET];
  },
};

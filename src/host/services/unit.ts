/** Controls a systemd unit. A drop-in holds it, whose assertion fails while that file exists. */
import { dirname } from 'node:path';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { HOLD_DROP_IN } from '../host.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

type Control = ControlOf<'unit' | 'rke2'>;

/** RKE2's script reads no configuration, and ends only the containers below the directory in its variable. */
function stop(control: Control): ShellText[] {
  const pods =
    control.kind === 'rke2' ? [sh`RKE2_DATA_DIR=${argument(control.rancherDir)} rke2-killall.sh`] : [];
  return [sh`systemctl stop ${argument(control.unit)}`, ...pods];
}

export const UNIT_SERVICE: ServiceKind<Control> = {
  stop,

  hold(control, root) {
    const inner = `/etc/systemd/system/${control.unit}.service.d/${HOLD_DROP_IN}`;
    const path = root.resolve(inner);
    return [
      sh`mkdir -p ${argument(dirname(path))}`,
      sh`printf '[Unit]\\nAssertPathExists=!%s\\n' ${argument(inner)} > ${argument(path)}`,
      sh`sync ${argument(path)} ${argument(dirname(path))}`,
      sh`systemctl daemon-reload`,
      ...stop(control),
    ];
  },

  start: ({ dropIn, unit }) => [
    ...(dropIn === undefined ? [] : [sh`rm ${argument(dropIn)}`]),
    sh`systemctl daemon-reload`,
    sh`systemctl start --no-block ${argument(unit)}`,
  ],
};

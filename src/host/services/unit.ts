/** Controls a systemd unit. A drop-in holds it, whose assertion fails while that file exists. */
import { dirname } from 'node:path';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { hiddenPathOf, HOLD_DROP_IN, shownPathOf } from '../host.ts';
import { listBootLinks } from '../readers/unit.ts';
import type { Root } from '../root.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

type Control = ControlOf<'unit' | 'rke2'>;

/** RKE2's script reads no configuration, and ends only the containers below the directory in its variable. */
function stop(control: Control): ShellText[] {
  const pods =
    control.kind === 'rke2' ? [sh`RKE2_DATA_DIR=${argument(control.rancherDir)} rke2-killall.sh`] : [];
  return [sh`systemctl stop ${argument(control.unit)}`, ...pods];
}

const dropInOf = ({ unit }: Control, top: '/etc' | '/run'): string =>
  `${top}/systemd/system/${unit}.service.d/${HOLD_DROP_IN}`;

/** Writes the drop-in below one directory, removes that below the other one, and stops the unit. */
function holdWith(control: Control, root: Root, top: '/etc' | '/run'): ShellText[] {
  const inner = dropInOf(control, top);
  const path = root.resolve(inner);
  return [
    sh`mkdir -p ${argument(dirname(path))}`,
    sh`printf '[Unit]\\nAssertPathExists=!%s\\n' ${argument(inner)} > ${argument(path)}`,
    sh`sync ${argument(path)} ${argument(dirname(path))}`,
    sh`rm -f ${argument(root.resolve(dropInOf(control, top === '/etc' ? '/run' : '/etc')))}`,
    sh`systemctl daemon-reload`,
    ...stop(control),
  ];
}

export const UNIT_SERVICE: ServiceKind<Control> = {
  stop,

  hold: (control, root) => holdWith(control, root, '/etc'),

  holdDirectory: '/etc/systemd/system',

  // A reboot loses the drop-in in /run, so the unit also loses the links that start it then.
  holdWithoutRoom: (control, root) => [
    ...listBootLinks(root, control.unit).flatMap((path) => [
      sh`mv -T ${argument(path)} ${argument(hiddenPathOf(path))}`,
      sh`sync ${argument(dirname(path))}`,
    ]),
    ...holdWith(control, root, '/run'),
  ],

  start(control) {
    const { dropIn, unit } = control;
    const hiddenLinks = (control.kind === 'unit' && control.hiddenLinks) || [];
    return [
      ...hiddenLinks.map((path) => sh`mv -T ${argument(path)} ${argument(shownPathOf(path))}`),
      ...(dropIn === undefined ? [] : [sh`rm ${argument(dropIn)}`]),
      sh`systemctl daemon-reload`,
      sh`systemctl start --no-block ${argument(unit)}`,
    ];
  },
};

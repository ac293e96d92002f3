/** Controls a container of Docker. A hold saves its restart policy in a file, and turns that policy off. */
import { dirname } from 'node:path';
import { argument, sh, type ShellText } from '../../bytes/text/shell.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

type Control = ControlOf<'container'>;

const stop = ({ name }: Control): ShellText[] => [sh`docker stop ${argument(name)}`];

export const CONTAINER_SERVICE: ServiceKind<Control> = {
  stop,

  hold(control) {
    const { name, policy, holdPath, heldBy } = control;
    const [file, directory] = [argument(holdPath), argument(dirname(holdPath))];
    const save = [sh`mkdir -p ${directory}`, sh`echo ${argument(policy)} > ${file}`, sh`sync -f ${file}`];
    return [
      ...(heldBy === undefined ? save : []),
      sh`docker update --restart no ${argument(name)}`,
      ...stop(control),
    ];
  },

  start({ name, policy, heldBy }) {
    const start = sh`docker start ${argument(name)}`;
    if (heldBy === undefined) return [start];
    return [
      sh`docker update --restart ${argument(policy)} ${argument(name)}`,
      start,
      sh`rm ${argument(heldBy)}`,
    ];
  },
};

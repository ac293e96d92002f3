/** Controls a container of Docker. A hold turns its restart policy off, and the record of the stop keeps that policy. */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

type Control = ControlOf<'container'>;

const stop = ({ name }: Control): ShellText[] => [sh`docker stop ${argument(name)}`];

export const CONTAINER_SERVICE: ServiceKind<Control> = {
  stop,

  hold: (control) => [sh`docker update --restart no ${argument(control.name)}`, ...stop(control)],

  start({ name, policy }, service) {
    // A container that was created again during the stop has a policy of its own.
    const saved = policy === 'no' ? service.stop?.policy : undefined;
    return [
      ...(saved === undefined ? [] : [sh`docker update --restart ${argument(saved)} ${argument(name)}`]),
      sh`docker start ${argument(name)}`,
    ];
  },
};

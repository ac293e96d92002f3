/**
 * Controls a container. A hold turns Docker's restart policy off, and the record of the stop keeps that policy. podman has
 * no daemon that would restart a stopped container, and cannot change a policy before version 5.1.
 */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { ControlOf, ServiceKind } from './service-kind.ts';

type Control = ControlOf<'container'>;

const run = ({ engine = 'docker', name }: Control, words: ShellText): ShellText =>
  sh`${argument(engine)} ${words} ${argument(name)}`;

const setPolicy = (control: Control, policy: string | undefined): ShellText[] =>
  policy === undefined || control.engine === 'podman'
    ? []
    : [run(control, sh`update --restart ${argument(policy)}`)];

export const CONTAINER_SERVICE: ServiceKind<Control> = {
  stop: (control) => [run(control, sh`stop`)],

  hold: (control) => [...setPolicy(control, 'no'), run(control, sh`stop`)],

  holdDirectory: '/var/lib/docker',

  // At its exit, etcd deletes its spare WAL segment. Docker then has room to save the policy.
  holdWithoutRoom: (control) => [run(control, sh`stop`), ...setPolicy(control, 'no')],

  start(control, service) {
    // A container that was created again during the stop has a policy of its own.
    const saved = control.policy === 'no' ? service.stop?.policy : undefined;
    return [...setPolicy(control, saved), run(control, sh`start`)];
  },
};

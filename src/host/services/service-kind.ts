/** The interface of each kind of installation. */
import type { ShellText } from '../../base/text/shell.ts';
import type { DoctorFacts, StopRecord } from '../doctor/facts.ts';
import type { ServiceControl } from '../host.ts';
import type { Root } from '../root.ts';

export type ControlOf<Kind> = Extract<ServiceControl, { kind: Kind }>;

/** The state of a service that is to start. */
export type StoppedService = Pick<DoctorFacts['host'], 'inactiveUnits' | 'stop'>;

/** The commands that control one kind of service. */
export interface ServiceKind<Control = ServiceControl> {
  /** Returns the commands that stop etcd. The process can outlast them by some seconds. */
  stop(control: Control): ShellText[];
  /** Returns the commands that stop etcd so that no reboot starts it. They are idempotent. */
  hold(control: Control, root: Root, purpose: StopRecord['purpose']): ShellText[];
  /** The directory in which {@link hold} needs free space. */
  holdDirectory: string;
  /** Like {@link hold}, after that has failed on a full disk. */
  holdWithoutRoom(control: Control, root: Root, purpose: StopRecord['purpose']): ShellText[];
  /** Returns the commands that undo these. They do not wait, because etcd becomes ready only with a quorum. */
  start(control: Control, service: StoppedService): ShellText[];
}

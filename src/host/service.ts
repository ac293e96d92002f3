/** Stops and starts etcd, for each kind of installation. The commands that are printed are also those that are run. */
import { execFile } from 'node:child_process';
import type { ShellText } from '../base/text/shell.ts';
import { ToolError } from '../errors.ts';
import { dockerEnvironment } from './docker.ts';
import type { DoctorFacts, StopRecord } from './doctor/facts.ts';
import type { ServiceControl } from './host.ts';
import type { Root } from './root.ts';
import { CONTAINER_SERVICE } from './services/container.ts';
import { POD_SERVICE } from './services/pod.ts';
import type { ServiceKind, StoppedService } from './services/service-kind.ts';
import { UNIT_SERVICE } from './services/unit.ts';

const KINDS: Record<ServiceControl['kind'], ServiceKind> = {
  unit: UNIT_SERVICE,
  rke2: UNIT_SERVICE,
  pod: POD_SERVICE,
  container: CONTAINER_SERVICE,
};

export const stopCommands = (control: ServiceControl): ShellText[] => KINDS[control.kind].stop(control);

export const holdCommands = (
  control: ServiceControl,
  root: Root,
  purpose: StopRecord['purpose'],
): ShellText[] => KINDS[control.kind].hold(control, root, purpose);

export const startCommands = (control: ServiceControl, service: StoppedService): ShellText[] =>
  KINDS[control.kind].start(control, service);

/** Returns the files of an earlier stop that the next start removes. */
export function listLeftovers({ control, stop }: DoctorFacts['host']): string[] {
  const manifests = control?.kind === 'pod' ? [control.heldManifests, control.outdatedManifests] : [];
  const dropIn = control?.kind === 'unit' ? control.dropIn : undefined;
  return [...new Set([stop?.path, dropIn, ...manifests].flatMap((paths) => paths ?? []))];
}

/** Runs the commands in order. They ignore a hangup, but not Ctrl-C. Throws `host.service` at the first that fails. */
export async function runServiceCommands(commands: readonly ShellText[]): Promise<void> {
  const run = (command: ShellText): Promise<string | undefined> =>
    new Promise((resolve) =>
      execFile(
        '/bin/sh',
        ['-c', `trap '' HUP; ${command}`],
        { env: dockerEnvironment() },
        (error, _, stderr) => {
          // A hangup can end the shell only before its trap, when the command has not begun.
          if (error?.signal === 'SIGHUP') resolve(run(command));
          else resolve(error ? stderr.trim() || `exit code ${error.code}` : undefined);
        },
      ),
    );
  for (const command of commands) {
    const failure = await run(command);
    if (failure !== undefined) throw new ToolError('host.service', `${command} has failed: ${failure}`);
  }
}

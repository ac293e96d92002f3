/** Stops and starts etcd, for each kind of installation. The commands that are printed are also those that are run. */
import { execFile } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { isThere } from '../base/fs/directory.ts';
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

/** A disk with less free space than this may be the reason for a failed hold. */
const ROOM_BYTES = 1 << 20;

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

function isFull(path: string): boolean {
  if (!isThere(path)) return false;
  const { bavail, bsize, files, ffree } = statfsSync(path);
  return bavail * bsize < ROOM_BYTES || (files > 0 && ffree === 0);
}

/** Stops etcd so that no reboot starts it, also on a full disk. Throws `host.service`. */
export async function holdService(
  control: ServiceControl,
  root: Root,
  purpose: StopRecord['purpose'],
): Promise<void> {
  const kind = KINDS[control.kind];
  try {
    await runServiceCommands(holdCommands(control, root, purpose));
  } catch (error) {
    if (!isFull(root.resolve(kind.holdDirectory))) throw error;
    await runServiceCommands(kind.holdWithoutRoom(control, root, purpose));
  }
}

export const startCommands = (control: ServiceControl, service: StoppedService): ShellText[] =>
  KINDS[control.kind].start(control, service);

/** Returns the files of an earlier stop that the next start removes. */
export function listLeftovers({ control, stop }: DoctorFacts['host']): string[] {
  const manifests = control?.kind === 'pod' ? [control.heldManifests, control.outdatedManifests] : [];
  const ofUnit = control?.kind === 'unit' ? [control.dropIn, control.hiddenLinks] : [];
  return [...new Set([stop?.path, ...ofUnit, ...manifests].flatMap((paths) => paths ?? []))];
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
    if (failure !== undefined)
      throw new ToolError('host.service', `${command} has failed: ${failure.replaceAll(/\s*\n\s*/g, ' ')}`);
  }
}

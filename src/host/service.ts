/** Stops and starts etcd, for each kind of installation. The commands that are printed are also those that are run. */
import { execFile } from 'node:child_process';
import { sh, type ShellText } from '../bytes/text/shell.ts';
import { ToolError } from '../errors.ts';
import { dockerEnvironment } from './docker.ts';
import type { ServiceControl } from './host.ts';
import { listPids, readProcessFile, readProcessLink } from './processes.ts';
import type { Root } from './root.ts';
import { CONTAINER_SERVICE } from './services/container.ts';
import { POD_SERVICE, RESTART_KUBELET } from './services/pod.ts';
import type { ServiceKind } from './services/service-kind.ts';
import { UNIT_SERVICE } from './services/unit.ts';

const KINDS: Record<ServiceControl['kind'], ServiceKind> = {
  unit: UNIT_SERVICE,
  rke2: UNIT_SERVICE,
  pod: POD_SERVICE,
  container: CONTAINER_SERVICE,
};

export const stopCommands = (control: ServiceControl): ShellText[] => KINDS[control.kind].stop(control);

export const holdCommands = (control: ServiceControl, root: Root): ShellText[] =>
  KINDS[control.kind].hold(control, root);

export const startCommands = (control: ServiceControl, inactiveUnits: readonly string[] = []): ShellText[] =>
  KINDS[control.kind].start(control, inactiveUnits);

/** Runs the commands in order. Throws `host.service` at the first that fails. */
export async function runServiceCommands(commands: readonly ShellText[]): Promise<void> {
  for (const command of commands) {
    const failure = await new Promise<string | undefined>((resolve) =>
      execFile('/bin/sh', ['-c', command], { env: dockerEnvironment() }, (error, _, stderr) =>
        resolve(error ? stderr.trim() || `exit code ${error.code}` : undefined),
      ),
    );
    if (failure !== undefined) throw new ToolError('host.service', `${command} has failed: ${failure}`);
  }
}

export const restartKubelet = (): Promise<void> => runServiceCommands([RESTART_KUBELET]);

/** Returns the processes of this host's API server. A cluster in containers has further ones, with networks of their own. */
export function listApiServers(): number[] {
  const networkOf = (pid: number): string | undefined => readProcessLink(`/proc/${pid}/ns/net`);
  return listPids()
    .filter((pid) => readProcessFile(`/proc/${pid}/comm`) === 'kube-apiserver\n')
    .filter((pid) => networkOf(pid) === networkOf(process.pid));
}

/** Ends the API server of this host, which keeps no state. The kubelet starts it again. */
export async function restartApiServer(): Promise<void> {
  // After SIGTERM, it would wait a minute for its watchers. It can also have ended by itself.
  const kills = listApiServers().map((pid) => sh`kill -KILL ${pid} || true`);
  await runServiceCommands([...kills, RESTART_KUBELET]);
}

/** Stops and starts etcd, for each kind of installation. The commands that are printed are also those that are run. */
import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { argument, sh, type ShellText } from '../bytes/text/shell.ts';
import { ToolError } from '../errors.ts';
import type { ServiceControl } from './host.ts';
import { listPids, readProcessFile, readProcessLink } from './processes.ts';

/** Returns the commands that stop etcd. The kubelet ends a pod some seconds after them. */
export function stopCommands(control: ServiceControl): ShellText[] {
  if (control.kind === 'pod')
    return control.isParked ? [] : [sh`mv ${argument(control.manifest)} ${argument(control.parkedPath)}`];
  const stop = sh`systemctl stop ${argument(control.unit)}`;
  return control.kind === 'rke2' ? [stop, sh`rke2-killall.sh`] : [stop];
}

/** Returns the control as it is after {@link stopCommands}. */
export const afterStop = (control: ServiceControl): ServiceControl =>
  control.kind === 'pod' ? { ...control, isParked: true } : control;

/** The kubelet waits up to five minutes before it starts a failed container again, unless it is restarted. */
const RESTART_KUBELET = sh`systemctl restart kubelet`;

/** Returns the commands that start etcd. They do not wait, because etcd becomes ready only with a quorum. */
export function startCommands(control: ServiceControl, inactiveUnits: readonly string[] = []): ShellText[] {
  if (control.kind !== 'pod')
    return [sh`systemctl daemon-reload`, sh`systemctl start --no-block ${argument(control.unit)}`];
  const { manifest, parkedPath, isParked, hasDirectory } = control;
  const commands: ShellText[] = [];
  if (!hasDirectory) commands.push(sh`mkdir -p ${argument(dirname(manifest))}`);
  if (isParked) commands.push(sh`mv ${argument(parkedPath)} ${argument(manifest)}`);
  if (inactiveUnits.length > 0) commands.push(sh`systemctl start ${inactiveUnits.map(argument)}`);
  return commands.length > 0 ? commands : [RESTART_KUBELET];
}

/** Runs the commands in order. Throws `host.service` at the first that fails. */
export async function runServiceCommands(commands: readonly ShellText[]): Promise<void> {
  for (const command of commands) {
    const failure = await new Promise<string | undefined>((resolve) =>
      execFile('/bin/sh', ['-c', command], (error, _, stderr) =>
        resolve(error ? stderr.trim() || `exit code ${error.code}` : undefined),
      ),
    );
    if (failure !== undefined) throw new ToolError('host.service', `${command} has failed: ${failure}`);
  }
}

/** Ends the API server of this host, which keeps no state. The kubelet starts it again. */
export async function restartApiServer(): Promise<void> {
  // A cluster in containers has API servers with networks of their own.
  const networkOf = (pid: number): string | undefined => readProcessLink(`/proc/${pid}/ns/net`);
  const pids = listPids()
    .filter((pid) => readProcessFile(`/proc/${pid}/comm`) === 'kube-apiserver\n')
    .filter((pid) => networkOf(pid) === networkOf(process.pid));
  // After SIGTERM, it would wait a minute for its watchers. It can also have ended by itself.
  const kills = pids.map((pid) => sh`kill -KILL ${pid} || true`);
  await runServiceCommands([...kills, RESTART_KUBELET]);
}

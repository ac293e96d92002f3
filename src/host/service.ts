/** Stops and starts etcd, for each kind of installation. The commands that are printed are also those that are run. */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { isThere } from '../bytes/disk/directory.ts';
import { argument, sh, type ShellText } from '../bytes/text/shell.ts';
import { ToolError } from '../errors.ts';
import { HOLD_DIRECTORY, HOLD_DROP_IN, type ServiceControl } from './host.ts';
import { listPids, readProcessFile, readProcessLink } from './processes.ts';
import type { Root } from './root.ts';

/** The static pods besides etcd, whose caches must not outlast a restore. */
const CONTROL_PLANE = ['kube-apiserver.yaml', 'kube-controller-manager.yaml', 'kube-scheduler.yaml'];

/** Returns the commands that stop etcd. The kubelet ends a pod some seconds after them. */
export function stopCommands(control: ServiceControl): ShellText[] {
  if (control.kind === 'pod')
    return control.isParked ? [] : [sh`mv ${argument(control.manifest)} ${argument(control.parkedPath)}`];
  const stop = sh`systemctl stop ${argument(control.unit)}`;
  return control.kind === 'rke2' ? [stop, sh`rke2-killall.sh`] : [stop];
}

/** Returns the commands that stop etcd and its control plane, so that no reboot starts them. A start undoes that. */
export function holdCommands(control: ServiceControl, root: Root): ShellText[] {
  if (control.kind !== 'pod') {
    const inner = `/etc/systemd/system/${control.unit}.service.d/${HOLD_DROP_IN}`;
    const path = root.resolve(inner);
    return [
      sh`mkdir -p ${argument(dirname(path))}`,
      sh`printf '[Unit]\\nAssertPathExists=!%s\\n' ${argument(inner)} > ${argument(path)}`,
      sh`sync ${argument(path)} ${argument(dirname(path))}`,
      sh`systemctl daemon-reload`,
      ...stopCommands(control),
    ];
  }
  const directory = root.resolve(HOLD_DIRECTORY);
  const manifests = dirname(control.manifest);
  const moves = [
    ...CONTROL_PLANE.map((name) => ({ from: join(manifests, name), to: join(directory, name) })),
    { from: control.isParked ? control.parkedPath : control.manifest, to: join(directory, 'etcd.yaml') },
  ].filter(({ from, to }) => from !== to && isThere(from));
  return [
    sh`mkdir -p ${argument(directory)}`,
    ...moves.map(({ from, to }) => sh`mv ${argument(from)} ${argument(to)}`),
    sh`sync -f ${argument(directory)}`,
  ];
}

/** Returns the control as it is after {@link stopCommands}. */
export const afterStop = (control: ServiceControl): ServiceControl =>
  control.kind === 'pod' ? { ...control, isParked: true } : control;

/** The kubelet waits up to five minutes before it starts a failed container again, unless it is restarted. */
const RESTART_KUBELET = sh`systemctl restart kubelet`;

/** Returns the commands that start etcd. They do not wait, because etcd becomes ready only with a quorum. */
export function startCommands(control: ServiceControl, inactiveUnits: readonly string[] = []): ShellText[] {
  const { heldBy } = control;
  if (control.kind !== 'pod') {
    const release = heldBy === undefined ? [] : [sh`rm ${argument(heldBy)}`];
    return [
      ...release,
      sh`systemctl daemon-reload`,
      sh`systemctl start --no-block ${argument(control.unit)}`,
    ];
  }
  const { manifest, parkedPath, isParked, hasDirectory } = control;
  const commands: ShellText[] = [];
  if (!hasDirectory) commands.push(sh`mkdir -p ${argument(dirname(manifest))}`);
  if (isParked && dirname(parkedPath) !== heldBy)
    commands.push(sh`mv ${argument(parkedPath)} ${argument(manifest)}`);
  if (heldBy !== undefined) commands.push(sh`mv ${argument(heldBy)}/* ${argument(dirname(manifest))}`);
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

/** Observes and restarts the API server of a kubeadm host. */
import { execFile } from 'node:child_process';
import { isControlledByRoot } from '../base/fs/resolution.ts';
import { sh } from '../base/text/shell.ts';
import { listPids, readProcessFile, readProcessLink } from './processes.ts';
import { findProgram } from './program.ts';
import { apiServerOf } from './readers/static-pod.ts';
import type { Root } from './root.ts';
import { runServiceCommands } from './service.ts';
import { RESTART_KUBELET } from './services/pod.ts';

const ADMIN_CONFIG = '/etc/kubernetes/admin.conf';
/** Every user may read `/readyz`, so only the second path shows that the authorizer has loaded its roles. */
const PROBED_PATHS = ['/readyz', '/api/v1/namespaces/kube-system'];

/** Returns the processes of this host's API server. A cluster in containers has further ones, with networks of their own. */
export function listApiServers(): number[] {
  const networkOf = (pid: number): string | undefined => readProcessLink(`/proc/${pid}/ns/net`);
  return listPids()
    .filter((pid) => readProcessFile(`/proc/${pid}/comm`) === 'kube-apiserver\n')
    .filter((pid) => networkOf(pid) === networkOf(process.pid));
}

/** Ends the API server of this host, which keeps no state. The kubelet starts it again at once. */
export async function restartApiServer(): Promise<void> {
  // After SIGTERM, it would wait a minute for its watchers. It can also have ended by itself.
  const kills = listApiServers().map((pid) => sh`kill -KILL ${pid} || true`);
  await runServiceCommands([...kills, RESTART_KUBELET]);
}

/** Returns the path of kubectl, if root alone controls it and `admin.conf`. That file can name a program to run. */
export function findKubectl(root: Root): string | undefined {
  const kubectl = findProgram(root, 'kubectl');
  return kubectl !== undefined && [kubectl, ADMIN_CONFIG].every(isControlledByRoot) ? kubectl : undefined;
}

/**
 * Returns the error of kubectl at the API server of this host, or undefined if it works. With `includesEndpoint`, it also
 * calls the endpoint in `admin.conf`, which can lead to another host.
 */
export async function probeApiServer(
  root: Root,
  kubectl: string,
  { includesEndpoint }: { includesEndpoint: boolean },
): Promise<string | undefined> {
  const servers = [apiServerOf(root)!.url, ...(includesEndpoint ? [''] : [])];
  for (const server of servers)
    for (const path of PROBED_PATHS) {
      const flags = [`--kubeconfig=${ADMIN_CONFIG}`, `--server=${server}`, '--request-timeout=5s'];
      const failure = await new Promise<string | undefined>((resolve) =>
        execFile(kubectl, [...flags, 'get', '--raw', path], (error, _, stderr) =>
          resolve(error ? summarizeFailure(stderr) : undefined),
        ),
      );
      if (failure !== undefined) return `kubectl fails: ${failure}`;
    }
  return undefined;
}

/** `/readyz` lists all its checks, and marks those that fail with `[-]`. */
function summarizeFailure(stderr: string): string {
  const [, check] = /\[-\](\S+)/.exec(stderr) ?? [];
  return check === undefined ? stderr.trim().split('\n').at(-1)! : `the API server is not ready (${check})`;
}

/**
 * Ends the pods whose manifests a stop has parked. A kubelet that has not reached the API server since its start removes
 * no pod. It also starts no changed manifest beside a pod of the same name, until it is restarted.
 */
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { describeProcess } from '../../host/processes.ts';
import type { Root } from '../../host/root.ts';
import { findPodTraces, isKeptByKubelet, listPodProcesses } from '../../host/static-pods.ts';

const POLL_MS = 500;
/** The time for the kubelet, and then for each signal. */
const PATIENCE_MS = 10_000;
/** The kubelet can still start a container just after its manifest has left. */
export const POD_SETTLE_MS = 3000;
const ROUNDS_MAX = 3;

/** The effects of {@link endPods} on a host. */
export interface ParkedPods {
  listPids(): number[];
  /** Returns whether the kubelet has yet to remove the pod of etcd. */
  isEtcdKept(): boolean;
  restartKubelet(): Promise<void>;
  kill(pid: number, signal: NodeJS.Signals): void;
  /** Throws if the command is interrupted, or its time is up. */
  sleep(durationMs: number): Promise<void>;
}

/** Returns the pods of this machine for the parked manifests. */
export function openParkedPods(
  root: Root,
  { etcd, others }: { etcd: string; others: readonly string[] },
  { restartKubelet, sleep }: Pick<ParkedPods, 'restartKubelet' | 'sleep'>,
): ParkedPods {
  return {
    listPids: () => listPodProcesses(root, findPodTraces(root, [etcd, ...others])),
    isEtcdKept: () => findPodTraces(root, [etcd]).some((trace) => isKeptByKubelet(root, trace)),
    restartKubelet,
    kill(pid, name) {
      try {
        process.kill(pid, name);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ESRCH') return;
        throw new ToolError('host.service', `cannot end ${describeProcess(pid)}`, { cause: error });
      }
    },
    sleep,
  };
}

/** Returns once the pods have no process, and have stayed so for a moment. Throws `host.service` if they do not. */
export async function endPods(pods: ParkedPods, notice: Context['notice']): Promise<void> {
  const isDown = (): boolean => pods.listPids().length === 0;
  const waitUntil = async (isDone: () => boolean): Promise<void> => {
    for (let waitedMs = 0; waitedMs < PATIENCE_MS && !isDone(); waitedMs += POLL_MS)
      await pods.sleep(POLL_MS);
  };
  await waitUntil(() => isDown() && !pods.isEtcdKept());
  // A new kubelet does not know the pods, so it neither restarts their containers nor waits for their end.
  if (pods.isEtcdKept()) await pods.restartKubelet();
  for (let round = 0; round < ROUNDS_MAX; round++) {
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      const pids = pods.listPids();
      for (const pid of pids) pods.kill(pid, signal);
      if (pids.length > 0)
        notice?.(`  the kubelet has not removed the pods: sent ${signal} to ${pids.join(', ')}`);
      await waitUntil(isDown);
    }
    await pods.sleep(POD_SETTLE_MS);
    if (isDown()) return;
  }
  throw new ToolError(
    'host.service',
    `the parked pods do not stay down: ${describeProcess(pods.listPids()[0])} runs`,
    {
      hint: 'look for a disk that hangs, and read the log of the kubelet; then run the same command again',
    },
  );
}

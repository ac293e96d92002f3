/** The `k8s serve` command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { argument, sh } from '../../base/text/shell.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { callFromLibrary, throwingOnDamage } from '../../ui/call.ts';
import { type CommandCall, defineCommand, type Ending } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { iterate } from '../../ui/iterate.ts';
import { startCommand } from '../../ui/operation.ts';
import { endOutput, writeError, writeReport } from '../../ui/output.ts';
import { wrapped } from '../../ui/print/text.ts';
import { REGISTRY_FLAGS, REVISION_FLAGS } from './flags.ts';
import type { K8sEndpoint, K8sServeOptions } from './serve.ts';

const FLAGS = { ...REVISION_FLAGS, ...REGISTRY_FLAGS } as const satisfies Flags;

/** A shell reports a program that a signal has ended with this code plus the number of the signal. */
const SIGNAL_EXIT_BASE = 128;

const DEFINITION = {
  name: 'k8s serve',
  summary: 'Let kubectl, helm or k9s read a backup, through a read-only API',
  detail: [
    'Listens on loopback, with TLS and a random token. Only a private kubeconfig holds the token, and it is removed at the end.',
    'With a command, runs it with KUBECONFIG set, and exits with its code, or with 3 if it has succeeded on a damaged input. Without one, prints the line to paste into another shell, and serves until Ctrl-C.',
    'Objects are served in their stored version, and writes and impersonation (--as) are refused. Damage, and an object that cannot be decoded or decrypted, are warnings that kubectl shows.',
  ],
  operands: { usage: '<file|dir> [-- command…]', min: 1, max: Infinity, upstream: 'own' },
  flags: FLAGS,
  formats: [],
  examples: [
    ['k8s serve backup.db -- kubectl describe pod web-1', 'describe a pod in a backup'],
    ['k8s serve backup.db -- helm list -A', 'list the releases of Helm'],
    ['k8s serve /var/lib/etcd --until "3m ago" -- k9s', 'browse a member as it was three minutes ago'],
    ['k8s serve backup.db', 'serve until Ctrl-C'],
  ],
  load: async () => (await import('./serve.ts')).serveObjects,
  skipsDamage: true,
} as const;

export const k8sServeCommand = defineCommand({ ...DEFINITION, run });

/** A read-only Kubernetes API that accepts requests. Disposing of it stops it. */
export interface K8sServer extends K8sEndpoint, AsyncDisposable {
  /** Closes the connections and the input, and removes the kubeconfig. Without `onFinding`, it then throws any damage. */
  stop(): Promise<void>;
}

/** Serves an input to kubectl and other clients of Kubernetes. The caller must stop the server. Throws like `k8sGet`. */
export async function k8sServe(input: string, options?: K8sServeOptions): Promise<K8sServer> {
  const definition = { ...DEFINITION, operands: { ...DEFINITION.operands, max: 1 } };
  const call = iterate<K8sEndpoint>((onItem) =>
    throwingOnDamage((onFinding) => callFromLibrary(definition, [input, options], { onItem, onFinding })),
  );
  const endpoint = (await call.next()).value!;
  const stop = async (): Promise<void> => void (await call.return());
  options?.signal?.addEventListener('abort', () => void stop().catch(() => {}), { once: true });
  return { ...endpoint, stop, [Symbol.asyncDispose]: stop };
}

async function run(call: CommandCall<typeof FLAGS>): Promise<Ending> {
  if (call.given.has('write-out'))
    throw new UsageError('usage', `k8s serve prints no report and does not accept ${flagText('write-out')}`);
  const { perform, finish } = startCommand(DEFINITION, call);
  const { signal } = await call.context();
  const [, program, ...args] = call.operands;
  let exitCode: number | undefined;
  await perform({
    async onItem(endpoint: K8sEndpoint) {
      endOutput();
      if (program === undefined) await announce(endpoint, signal!);
      else
        exitCode = await runClient(
          [program, args],
          { ...call.environment, ...clientVariables(endpoint) },
          signal!,
        );
    },
  });
  const status = finish();
  // A failure of the command keeps its code. Its success does not hide damage.
  return exitCode || status;
}

/** kubectl's cache goes beside the kubeconfig, so that it is removed too. */
function clientVariables({ kubeconfig }: K8sEndpoint): Record<string, string> {
  return { KUBECONFIG: kubeconfig, KUBECACHEDIR: join(dirname(kubeconfig), 'cache') };
}

/** Prints the line to paste, and waits for the signal. */
async function announce({ path, revision, kubeconfig }: K8sEndpoint, signal: AbortSignal): Promise<void> {
  writeError(wrapped('', `Serving ${path} at revision ${revision} until Ctrl-C. In another shell, run:`));
  writeReport(`${sh`export KUBECONFIG=${argument(kubeconfig)}`}\n`);
  if (!signal.aborted) await once(signal, 'abort');
}

/** Returns the exit code of the program. The signal asks it to end. Throws `io.failed` if it does not start. */
async function runClient(
  [program, args]: readonly [string, readonly string[]],
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit', env });
  signal.addEventListener('abort', () => child.kill());
  try {
    const [code, signalName] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    return code ?? SIGNAL_EXIT_BASE + constants.signals[signalName];
  } catch (error) {
    const isAbsent = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw new ToolError(
      'io.failed',
      `cannot run ${program}: ${isAbsent ? 'it was not found' : (error as Error).message}`,
      {
        hint: 'name a program after --; etcdkit k8s get reads objects without kubectl',
        cause: error,
      },
    );
  }
}

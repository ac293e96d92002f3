/** Selects the keys of `du` and `diff` by prefix and by Kubernetes namespace. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import { knownPrefixOf, parseRegistryKey, registryRoot } from '../../format/kube/registry.ts';
import { findRegistryPrefix } from '../api-servers.ts';
import type { State } from '../../state/state.ts';
import type { KeyDirectory } from '../../store/mvcc/key-directory.ts';

/** The options that select keys. A key must match all of them. */
export interface KeySelectionOptions {
  /** Selects only the keys with this prefix. */
  under?: string | undefined;
  /** Selects only the Kubernetes objects in this namespace, and the Namespace itself. */
  namespace?: string | undefined;
  /** The API server's `--etcd-prefix`. It is detected by default. */
  registryPrefix?: string | undefined;
}

const toKey = (text: string): string => latin1(Buffer.from(text));

/** Returns a predicate for keys. `registryPrefix` must come from {@link chooseRegistryPrefix}. */
export function selectKeys({
  under = '',
  namespace,
  registryPrefix,
}: KeySelectionOptions): (key: string) => boolean {
  const prefix = toKey(under);
  return (key) => {
    if (!key.startsWith(prefix)) return false;
    if (!namespace) return true;
    const object = parseRegistryKey(key, registryPrefix);
    return (object?.kind === 'Namespace' ? object.name : object?.namespace) === namespace;
  };
}

/**
 * Returns the prefix for `parseRegistryKey`. Undefined stands for all known ones, because OpenShift uses two. Throws
 * `usage` for several API servers, and `kube.registry` if a namespace is selected and there are no objects.
 */
export async function chooseRegistryPrefix(
  state: State,
  directory: KeyDirectory,
  { namespace, registryPrefix: given }: KeySelectionOptions,
  pacer: Pacer,
): Promise<string | undefined> {
  const prefix = given ?? (await findRegistryPrefix(state, directory, pacer));
  if (namespace && (prefix === undefined || !hasKeyUnder(directory, registryRoot(prefix)))) {
    const below = given === undefined ? '' : ` under ${registryRoot(given)}`;
    throw new ToolError('kube.registry', `${state.path} has no Kubernetes objects${below}`, {
      where: { file: state.path },
      hint: 'set --registry-prefix to the --etcd-prefix of the API server, or select keys with --under',
    });
  }
  if (prefix === undefined) return undefined;
  return given === undefined && knownPrefixOf(`${prefix}/`) === prefix ? undefined : toKey(prefix);
}

function hasKeyUnder(directory: KeyDirectory, root: string): boolean {
  const [first] = directory.entries({ from: Buffer.from(root) });
  return first?.key.startsWith(toKey(root)) ?? false;
}

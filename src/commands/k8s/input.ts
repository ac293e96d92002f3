/** Opens the input of a `k8s` command. */
import type { Context } from '../../context.ts';
import { Keyring } from '../../format/kube/encryption.ts';
import { type KubeObjects, readKubeObjects } from '../../inspect/kube/objects.ts';
import {
  type DecryptionOptions,
  type KeyReadOptions,
  type RevisionOptions,
  toStateOptions,
} from '../../ui/state-options.ts';
import type { StateOptions } from '../../state/state.ts';
import { assertPointFor } from '../../ui/until.ts';

/** The options of the functions that read Kubernetes objects. */
export interface KubeOptions extends KeyReadOptions, DecryptionOptions {
  /** The API server's `--etcd-prefix`. By default it is found in the keys. Several API servers in one input need it. */
  registryPrefix?: string | undefined;
}

/** Opens the state that the options select, and passes its objects to `read`. Throws like `readKubeObjects`. */
export async function readObjects<T>(
  path: string,
  options: KubeOptions & RevisionOptions & Pick<StateOptions, 'history' | 'includedKeys'>,
  context: Context,
  read: (objects: KubeObjects) => Promise<T>,
): Promise<T> {
  const { registryPrefix, history, includedKeys = new Keyring() } = options;
  if (!history) assertPointFor(options);
  return await readKubeObjects(
    path,
    { ...toStateOptions(options, context), registryPrefix, history, includedKeys },
    context,
    read,
  );
}

/** `k8s serve`: serves one state of an input as a read-only Kubernetes API. */
import { basename } from 'node:path';
import type { Context } from '../../context.ts';
import type { ItemOptions } from '../../ui/options.ts';
import type { RevisionOptions } from '../../ui/state-options.ts';
import { listenForApi } from './api/listener.ts';
import { KubeApi } from './api/router.ts';
import { readCatalog } from './catalog.ts';
import { type KubeOptions, readObjects } from './input.ts';

/** The options of `k8sServe`. `onFinding` applies until the server is stopped. */
export interface K8sServeOptions extends KubeOptions, RevisionOptions {}

/** The address of a served state. */
export interface K8sEndpoint {
  /** The input that is served. For a folder, this is its newest backup. */
  path: string;
  /** Revision of the state. */
  revision: number;
  /** The URL, on loopback. */
  url: string;
  /** Path of the kubeconfig, which holds the only copy of the token. */
  kubeconfig: string;
}

/** Serves until `onItem` has finished. The SHA-256 of a backup is checked meanwhile, and the call waits for that. */
export async function serveObjects(
  path: string,
  options: K8sServeOptions & ItemOptions<K8sEndpoint>,
  context: Context,
): Promise<void> {
  let isServing = false;
  // The requests of a client have no progress line, which would draw over its output.
  const progress: Context['progress'] = (...phase) => {
    const sink = context.progress?.(...phase);
    return (...report) => {
      if (!isServing) sink?.(...report);
    };
  };
  await readObjects(path, options, { ...context, progress }, async (objects) => {
    const { state } = objects;
    const api = new KubeApi(objects, await readCatalog(objects));
    const name = `etcdkit-${basename(state.path).replaceAll(/[^\w.-]/g, '_')}`;
    await using listener = await listenForApi(api, { name, disk: context.disk });
    state.settle();
    isServing = true;
    const endpoint = {
      path: state.path,
      revision: state.revision,
      url: listener.url,
      kubeconfig: listener.kubeconfig,
    };
    const [checked, served] = await Promise.allSettled([objects.checkFile(), options.onItem(endpoint)]);
    // k9s does not show warnings.
    if (api.firstWarning)
      context.notice?.(`Warning: not every object was served in full: ${api.firstWarning}`);
    for (const outcome of [served, checked]) if (outcome.status === 'rejected') throw outcome.reason;
  });
}

/** Reads the Kubernetes objects of a state in key order. Only the keys are in memory; a value is read on request. */
import { fromLatin1, latin1, prefixEnd } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { checkSize } from '../../check/database.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import {
  parseRegistryKey,
  REGISTRY_PREFIX,
  type RegistryKey,
  registryRoot,
} from '../../format/kube/registry.ts';
import type { KeptPart } from '../../format/kube/object.ts';
import { decodeKubeValue, type KubeValue } from '../../format/kube/value.ts';
import { findRegistryPrefix } from '../api-servers.ts';
import { readState, type State, type StateOptions } from '../../state/state.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { unreadableFinding } from './unreadable.ts';

/** An object's key and location, without its value. */
export interface StoredObject {
  key: string;
  place: RegistryKey;
  entry: KeyEntry;
  /** Set if the value is not in the state, because it was written after its revision. */
  bytes?: Uint8Array;
}

const OPENSHIFT_NOTE = "; OpenShift's own objects, such as routes, need --registry-prefix /openshift.io";

/** Opens the state and passes its objects to `read`. Throws `kube.registry` if no key begins with the prefix. */
export async function readKubeObjects<T>(
  path: string,
  options: StateOptions & { registryPrefix?: string | undefined },
  context: Context,
  read: (objects: KubeObjects) => Promise<T>,
): Promise<T> {
  return await readState(path, options, context, (state) => listKubeObjects(state, options, context, read));
}

/** Like {@link readKubeObjects}, for a state that is open. */
export async function listKubeObjects<T>(
  state: State,
  options: { registryPrefix?: string | undefined },
  context: Context,
  read: (objects: KubeObjects) => Promise<T>,
): Promise<T> {
  const { disk, signal, notice, progress } = context;
  const pacer = new Pacer({ signal, progress: progress?.('reading') });
  const from = Buffer.from(registryRoot(options.registryPrefix ?? ''));
  const range = { from, to: prefixEnd(from) };
  using directory = await KeyDirectory.read(state.rows, { disk, pacer, range, report: state.report });
  const prefix =
    options.registryPrefix ?? (await findRegistryPrefix(state, directory, pacer)) ?? REGISTRY_PREFIX;
  if (options.registryPrefix === undefined && prefix !== REGISTRY_PREFIX)
    notice?.(
      `reading the objects under ${prefix}${prefix === '/kubernetes.io' ? OPENSHIFT_NOTE : ''}`,
      'routine',
    );
  return await read(new KubeObjects(state, directory, prefix, pacer));
}

/** The objects of one API server. A *path* is a key without the registry prefix, in `latin1`, such as `pods/shop/web`. */
export class KubeObjects {
  readonly state: State;
  readonly registryPrefix: string;
  readonly pacer: Pacer;
  readonly #directory: KeyDirectory;
  readonly #root: string;

  constructor(state: State, directory: KeyDirectory, registryPrefix: string, pacer: Pacer) {
    this.state = state;
    this.registryPrefix = registryPrefix;
    this.pacer = pacer;
    this.#directory = directory;
    const root = registryRoot(registryPrefix);
    this.#root = latin1(Buffer.from(root));
    const [first] = directory.entries({ from: Buffer.from(root) });
    if (first?.key.startsWith(this.#root)) return;
    throw new ToolError('kube.registry', `no key begins with ${root}`, {
      where: { file: state.path },
      hint: 'set --registry-prefix to the --etcd-prefix of the API server',
    });
  }

  /** Yields the objects whose path begins with `folder`, including deleted ones. `from` is the first path. */
  *entries(folder = '', from = folder): Generator<StoredObject, void> {
    for (const entry of this.#directory.entries({ from: fromLatin1(this.#root + from) })) {
      if (!entry.key.startsWith(this.#root + folder)) return;
      const stored = this.locate(entry);
      if (stored) yield stored;
    }
  }

  /** Like {@link entries}, but without the deleted objects. */
  *live(folder = '', from = folder): Generator<StoredObject, void> {
    for (const stored of this.entries(folder, from)) if (!stored.entry.isDeleted) yield stored;
  }

  /** Returns the live object at a path. */
  find(path: string): StoredObject | undefined {
    const [first] = this.entries(path);
    return first && !first.entry.isDeleted && this.path(first) === path ? first : undefined;
  }

  /** Returns undefined if the key of the entry does not name an object. */
  locate(entry: KeyEntry): StoredObject | undefined {
    const key = fromLatin1(entry.key).toString();
    const place = parseRegistryKey(key, this.registryPrefix);
    return place && { key, place, entry };
  }

  path({ entry }: StoredObject): string {
    return entry.key.slice(this.#root.length);
  }

  /** Returns the key of a path, in `latin1`. */
  toKey(path: string): string {
    return this.#root + path;
  }

  /** Decodes a value. If the result has no `object`, the caller must pass it to {@link reportUnreadable} or list it. */
  decode({ entry, bytes }: StoredObject, kept?: KeptPart): KubeValue {
    return decodeKubeValue(bytes ?? this.state.readValue(entry), kept);
  }

  /** Waits for the SHA-256 of a backup, and reports a mismatch or a damaged end of the file. */
  async checkFile(): Promise<void> {
    checkSize(this.state.database, this.state.report);
    await this.state.checkDigest();
  }

  /** Reports a finding for a value without an object. */
  reportUnreadable(key: string, value: KubeValue): void {
    this.state.report(unreadableFinding(this.state.path, key, value));
  }
}

/** Reads the Kubernetes objects of a state in key order. */
import { prefixEnd } from '../../base/bytes/order.ts';
import { escapeControls } from '../../base/text/go-text.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import { membersOf } from '../../format/kube/members.ts';
import {
  parseRegistryKey,
  REGISTRY_PREFIX,
  type RegistryKey,
  registryRoot,
} from '../../format/kube/registry.ts';
import type { Resource } from '../../format/kube/resources.ts';
import { parseSelector } from '../../format/kube/selector.ts';
import { decodeKubeHead, decodeKubeValue, type KubeHead, type KubeValue } from '../../format/kube/value.ts';
import type { JsonObject, JsonValue } from '../../format/proto/json-ids.ts';
import type { Context } from '../../context.ts';
import { type Deletion, findDeletion } from '../../replay/deletion.ts';
import type { State } from '../../replay/state.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { type DecryptionOptions, type KeyReadOptions, readInput, type RevisionOptions } from '../kv/read.ts';
import { type DeletedKey, findDeletedKeys } from './deleted-keys.ts';
import { findRegistryPrefixes } from './prefix.ts';
import { type IsMeant, matchResources } from './resource-words.ts';

/** The options of the functions that read Kubernetes objects. */
export interface KubeOptions extends KeyReadOptions, DecryptionOptions {
  /** The API server's `--etcd-prefix`. By default it is found in the keys. */
  registryPrefix?: string | undefined;
  /** Namespace to select. Defaults to all namespaces and the cluster-scoped objects. */
  namespace?: string | undefined;
}

/** The same, for functions that can select some kinds. */
export interface KindOptions extends KubeOptions {
  /** Kinds as kubectl takes them, such as `pods` or `deploy,svc`. Defaults to all. */
  kind?: string | undefined;
}

export interface ObjectsOptions extends KindOptions, RevisionOptions {
  /** Whether to include the Namespace object itself. */
  withNamespace?: boolean;
  name?: string | undefined;
  /** Label selector, as for `kubectl -l`. */
  selector?: string | undefined;
  /** Selects the objects that were deleted after the revision, each as it was just before its deletion. */
  deleted?: boolean | undefined;
}

/** An object's key and location, without its value. */
export interface StoredObject {
  key: string;
  place: RegistryKey;
  entry: KeyEntry;
  /** Set if the value is not in the state, because it was written after its revision. */
  bytes?: Uint8Array;
}

/** Summary of the matching objects that were deleted. */
export interface Deletions {
  /** Number of deleted objects. */
  objectCount: number;
  /** Revision of the last deletion. */
  revision: number;
  /** Revision at which the deletion of the namespace began, if the last of the objects was deleted with it. */
  namespaceRevision: number | null;
  /** Time of the request to delete that namespace. */
  namespaceDeletedAt: string | null;
  /** Last revision before the deletion of the namespace, or of the only object. Null if it is compacted. */
  lastRevision: number | null;
  /** Whether all of the objects existed at that revision. */
  complete: boolean;
}

/**
 * Opens the state and passes its Kubernetes objects to `read`. Iterating over the objects throws `kube.registry` if no
 * key begins with the registry prefix.
 */
export async function readObjects<T>(
  path: string,
  options: ObjectsOptions,
  context: Context,
  read: (objects: KubeObjects) => Promise<T>,
): Promise<T> {
  const matches = options.selector === undefined ? undefined : parseSelector(options.selector);
  return readInput(path, options, context, async (state) => {
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading') });
    const registryPrefix = options.registryPrefix ?? (await choosePrefix(state, pacer, context));
    const root = Buffer.from(registryRoot(registryPrefix));
    const range = { from: root, to: prefixEnd(root) };
    using directory = await KeyDirectory.read(state.rows, {
      disk: context.disk,
      pacer,
      range,
      report: state.report,
    });
    const deletedKeys = options.deleted ? await findDeletedKeys(state, pacer) : undefined;
    return await read(
      new KubeObjects(state, directory, pacer, { ...options, registryPrefix, matches, deletedKeys }),
    );
  });
}

const OPENSHIFT_NOTE = "; OpenShift's own objects, such as routes, need --registry-prefix /openshift.io";

const PREFIXES_SHOWN = 3;

/** Several clusters can share one etcd, so the notice names the prefixes that are not read. */
async function choosePrefix({ rows }: State, pacer: Pacer, { notice }: Context): Promise<string> {
  const [prefix, ...others] = await findRegistryPrefixes(rows, pacer);
  const shown =
    escapeControls(others.slice(0, PREFIXES_SHOWN).join(', ')) +
    (others.length > PREFIXES_SHOWN ? ', …' : '');
  const rest = others.length > 0 ? `; those under ${shown} need --registry-prefix` : '';
  if (prefix !== REGISTRY_PREFIX || rest)
    notice?.(
      `reading the objects under ${prefix}${rest}${prefix === '/kubernetes.io' ? OPENSHIFT_NOTE : ''}`,
      'routine',
    );
  return prefix;
}

interface Selection extends ObjectsOptions {
  registryPrefix: string;
  matches: ((object: JsonObject) => boolean) | undefined;
  deletedKeys: ReadonlyMap<string, DeletedKey> | undefined;
}

export class KubeObjects {
  readonly state: State;
  readonly #directory: KeyDirectory;
  readonly #pacer: Pacer;
  readonly #options: Selection;
  readonly #isMeant: IsMeant;
  /** A kind name that was requested but has no definition. The name is accepted only if a stored key uses it. */
  #unknownWord: string | undefined;
  #hasUnreadableDefinition = false;
  /** With the option `deleted`, the selected objects that were deleted, but exist again. {@link chosen} fills it. */
  readonly recreated: StoredObject[] = [];
  readonly #deletions = { count: 0, firstRevision: Infinity, revision: 0, key: '' };

  constructor(state: State, directory: KeyDirectory, pacer: Pacer, options: Selection) {
    this.state = state;
    this.#directory = directory;
    this.#pacer = pacer;
    this.#options = options;
    const { kind } = options;
    const onUnknown = (word: string): void => void (this.#unknownWord = word);
    this.#isMeant =
      kind === undefined ? () => true : matchResources(kind, () => this.#customResources(), onUnknown);
  }

  /** Yields all live objects of a built-in kind, ignoring the selection. */
  async *ofKind(kind: string): AsyncGenerator<StoredObject, void> {
    for await (const object of this.#all())
      if (object.place.kind === kind && !object.entry.isDeleted) yield object;
  }

  /** Yields the selected objects in key order. Throws `kube.kind` for an unknown kind. */
  async *chosen(): AsyncGenerator<StoredObject, void> {
    let isAnyMeant = false;
    for await (const object of this.#options.deletedKeys ? this.#deleted() : this.#all()) {
      isAnyMeant ||= this.#isMeant(object.place);
      if (!this.isChosen(object.place)) continue;
      if (object.entry.isDeleted) this.#noteDeletion(object.entry);
      else if (!this.#passesSelector(object)) continue;
      else if (this.#options.deletedKeys?.get(object.entry.key)?.existsAgain) this.recreated.push(object);
      else yield object;
    }
    if (!isAnyMeant && this.#unknownWord !== undefined) {
      if (this.#hasUnreadableDefinition)
        throw new CorruptError(
          'kube.kind',
          `cannot resolve ${JSON.stringify(this.#unknownWord)}: a custom resource definition is unreadable`,
          {
            hint: 'if it is encrypted, pass --encryption-config',
          },
        );
      throw new ToolError('kube.kind', `unknown resource type ${JSON.stringify(this.#unknownWord)}`, {
        hint: `to list the stored types: ${sh`etcdkit k8s kinds ${argument(this.state.path)}`}`,
      });
    }
  }

  /** Yields the last intact version of each object that was deleted after the revision. Later versions come last. */
  async *#deleted(): AsyncGenerator<StoredObject, void> {
    const { deletedKeys, registryPrefix } = this.#options;
    for await (const object of this.#all()) {
      const deleted = deletedKeys!.get(object.entry.key);
      if (deleted && !deleted.later) yield object;
    }
    for (const [name, { later }] of deletedKeys!) {
      const key = Buffer.from(name, 'latin1').toString();
      const place = parseRegistryKey(key, registryPrefix);
      if (place && later) yield { key, place, ...later };
    }
  }

  /** Yields all objects, including deleted ones. */
  async *#all(): AsyncGenerator<StoredObject, void> {
    const { registryPrefix } = this.#options;
    let hasKeys = false;
    for (const entry of this.#directory.entries()) {
      hasKeys = true;
      if (this.#pacer.isDue()) await this.#pacer.yieldIfDue();
      const key = Buffer.from(entry.key, 'latin1').toString();
      const place = parseRegistryKey(key, registryPrefix);
      if (place) yield { key, place, entry };
    }
    if (!hasKeys) throw this.#noRegistry();
  }

  /**
   * Returns a summary of the selected objects that were deleted. The caller must first iterate over {@link chosen} to
   * the end.
   */
  async deletions(): Promise<Deletions | null> {
    const { count, firstRevision, revision, key } = this.#deletions;
    if (count === 0) return null;
    const { namespace: name, registryPrefix } = this.#options;
    const find = (deletedKey: string): Promise<Deletion | undefined> =>
      findDeletion(this.state.rows, deletedKey, this.#pacer);
    const whole =
      name === undefined ? undefined : await find(`${registryRoot(registryPrefix)}namespaces/${name}`);
    const isWithin = whole && whole.revision <= revision && revision <= (whole.endRevision ?? Infinity);
    const namespace = isWithin ? whole : undefined;
    const first = (namespace ?? (count === 1 ? await find(key) : undefined))?.revision ?? 0;
    const lastRevision = first > Math.max(this.state.compactRevision, 0) ? first - 1 : null;
    return {
      objectCount: count,
      revision,
      namespaceRevision: namespace?.revision ?? null,
      namespaceDeletedAt: namespace?.requestedAt ?? null,
      lastRevision,
      complete: (lastRevision ?? Infinity) < firstRevision,
    };
  }

  get registryPrefix(): string {
    return this.#options.registryPrefix;
  }

  #passesSelector(stored: StoredObject): boolean {
    const { matches } = this.#options;
    const object = matches && this.decodeReadable(stored)?.object;
    return !matches || (object !== undefined && matches(object));
  }

  /** Decodes the whole object. If that fails, reports a finding and returns undefined. */
  decodeReadable(stored: StoredObject): (KubeValue & { object: JsonObject }) | undefined {
    const { object, ...value } = this.decode(stored);
    if (object) return { ...value, object };
    if (value.problem !== undefined) return undefined;
    const isEncrypted = value.encoding === 'encrypted';
    this.state.report({
      code: isEncrypted ? 'kube.encrypted' : 'kube.kind',
      severity: 'lossy',
      where: { file: this.state.path },
      message: `${stored.key} is left out: ${isEncrypted ? 'it is encrypted; pass --encryption-config' : 'its type is unknown'}`,
    });
    return undefined;
  }

  /** Whether only the objects that were deleted after the revision are selected. */
  get isOnlyDeleted(): boolean {
    return this.#options.deletedKeys !== undefined;
  }

  /** Returns whether the object was deleted more than once after the revision. Only the option `deleted` finds that. */
  wasDeletedAgain({ entry }: StoredObject): boolean {
    return this.#options.deletedKeys?.get(entry.key)?.isRepeated === true;
  }

  /** Returns whether the namespace, kind and name of an object are selected. */
  isChosen(place: RegistryKey): boolean {
    const { namespace = place.namespace, withNamespace, name = place.name } = this.#options;
    if (withNamespace && place.kind === 'Namespace' && place.name === namespace) return true;
    return place.namespace === namespace && place.name === name && this.#isMeant(place);
  }

  #noteDeletion({ key, modRevision }: KeyEntry): void {
    const deletions = this.#deletions;
    deletions.count++;
    deletions.key = key;
    deletions.firstRevision = Math.min(deletions.firstRevision, modRevision);
    deletions.revision = Math.max(deletions.revision, modRevision);
  }

  #noRegistry(): ToolError {
    const root = registryRoot(this.#options.registryPrefix);
    return new ToolError('kube.registry', `no key begins with ${root}`, {
      where: { file: this.state.path },
      hint: 'set --registry-prefix to the --etcd-prefix of the API server',
    });
  }

  /** Returns the custom resources whose definitions are stored. */
  #customResources(): Resource[] {
    const found: Resource[] = [];
    for (const entry of this.#directory.live()) {
      const place = parseRegistryKey(entry.key, this.#options.registryPrefix);
      if (place?.kind !== 'CustomResourceDefinition') continue;
      const { object } = decodeKubeValue(this.state.readValue(entry));
      this.#hasUnreadableDefinition ||= !object;
      const { group, names } = membersOf(object?.['spec']);
      const { plural, kind, shortNames, categories } = membersOf(names);
      if (typeof group !== 'string' || typeof plural !== 'string' || typeof kind !== 'string') continue;
      const aliases = { shortNames: textsIn(shortNames), categories: textsIn(categories) };
      found.push({ group, resource: plural, kind, ...aliases });
    }
    return found;
  }

  /** Decodes the name and kind of an object. */
  decodeHead(object: StoredObject): KubeHead {
    return this.#judged(object, decodeKubeHead(object.bytes ?? this.state.readValue(object.entry)));
  }

  /** Decodes the whole object. */
  decode(object: StoredObject): KubeValue {
    return this.#judged(object, decodeKubeValue(object.bytes ?? this.state.readValue(object.entry)));
  }

  /** Reports a finding if the value failed to decode, and returns the value. */
  #judged<T extends KubeHead>({ key, entry }: StoredObject, value: T): T {
    if (value.problem === undefined) return value;
    const { path } = this.state.database;
    this.state.report({
      code: 'proto.malformed',
      severity: 'lossy',
      where: { file: path, field: key, ...(entry.valueAt < 0 ? {} : { offset: entry.valueAt }) },
      message: value.problem,
      // A client can have stored these bytes, so `verify` does not object to them.
      affects: 'call',
    });
    return value;
  }
}

function textsIn(value: JsonValue | undefined): string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}

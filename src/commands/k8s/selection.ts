/** The one selector of the `k8s` commands: kind, name, namespace and labels. */
import { fromLatin1 } from '../../base/bytes/order.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { CorruptError, ToolError, UsageError } from '../../errors.ts';
import { parseRegistryKey, REGISTRY_PREFIX, type RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import { parseSelector } from '../../format/kube/selector.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { Catalog } from './catalog.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';
import { step } from '../../base/text/step.ts';
import type { KubeOptions } from './input.ts';
import { resolveResources } from './resource-words.ts';

/** The options that select Kubernetes objects. */
export interface SelectionOptions extends KubeOptions {
  /** Kinds as kubectl takes them, such as `pods`, `deploy,svc` or `secret/a,cm/b`. Defaults to all. */
  kind?: string | undefined;
  /** Name of the objects. */
  name?: string | undefined;
  /**
   * Namespace to select. Without `kind`, that includes the Namespace itself. As in kubectl, it does not apply to a
   * cluster-wide kind. Defaults to all namespaces and the cluster-wide objects.
   */
  namespace?: string | undefined;
  /** Ignores `namespace`. */
  allNamespaces?: boolean | undefined;
  /** Label selector, such as `app=web,tier!=cache`. */
  selector?: string | undefined;
}

/** One item of the list of kinds. */
interface Term {
  word: string;
  name: string | undefined;
}

/** A name can have commas, but no slash. So after a name, only a comma before another `KIND/` separates. */
function splitTerms(kinds: string): string[] {
  const slash = kinds.indexOf('/');
  if (slash === -1) return kinds.split(',');
  const firstNamed = kinds.lastIndexOf(',', slash) + 1;
  const unnamed = kinds.slice(0, firstNamed).split(',').slice(0, -1);
  return [...unnamed, ...kinds.slice(firstNamed).split(/,(?=[^,/]*\/)/)];
}

export class Selection {
  readonly namespace: string | undefined;
  readonly #options: SelectionOptions;
  readonly #terms: readonly Term[];
  readonly #matchesLabels: ((object: JsonObject) => boolean) | undefined;
  /** The selected names of each resource. Undefined stands for all names. */
  readonly #names = new Map<string, Array<string | undefined>>();

  /** Throws `usage` for invalid options, so that they fail before the input is opened. */
  constructor(options: SelectionOptions) {
    const { kind, name, selector } = options;
    if (kind?.includes('/') && name !== undefined)
      throw new UsageError(
        'usage.arguments',
        'give a kind and a name: pod web, or pod/web, or pod/web,svc/web',
      );
    this.namespace = options.allNamespaces ? undefined : options.namespace;
    this.#options = options;
    this.#matchesLabels = selector === undefined ? undefined : parseSelector(selector);
    this.#terms = (kind === undefined ? [] : splitTerms(kind)).map((term) => {
      const [word = '', ownName = name] = term.split(/\/(.*)/s);
      return { word, name: ownName };
    });
  }

  /** The kind and the name, if the selection names one object. */
  get single(): { word: string; name: string } | undefined {
    const [first, ...others] = this.#terms;
    return first?.name === undefined || others.length > 0
      ? undefined
      : { word: first.word, name: first.name };
  }

  /** Whether the kinds stand for more than one resource. */
  get isMixed(): boolean {
    return this.#names.size > 1;
  }

  /** Whether a name or labels narrow the selection. */
  get isNarrowed(): boolean {
    const names = [this.#options.name, ...this.#terms.map(({ name }) => name)];
    return this.hasLabels || names.some((name) => name !== undefined);
  }

  get hasLabels(): boolean {
    return this.#matchesLabels !== undefined;
  }

  /** Looks the kinds up. Call it before {@link matchesKey}. Throws `kube.kind` for an unknown one. */
  resolve(
    {
      state,
      registryPrefix = REGISTRY_PREFIX,
    }: Pick<KubeObjects, 'state'> & { registryPrefix: string | undefined },
    { resources, unreadable }: Catalog,
  ): void {
    state.shown.narrow((key) => {
      const place = parseRegistryKey(fromLatin1(key).toString(), registryPrefix);
      return place !== undefined && this.matchesKey(place);
    });
    for (const { word, name } of this.#terms) {
      const found = resolveResources(word, [...resources.values()]);
      for (const key of found.map(qualifiedName)) this.#names.getOrInsert(key, []).push(name);
      if (found.length > 0) continue;
      if (unreadable.size > 0)
        throw new CorruptError('kube.kind', `cannot resolve ${JSON.stringify(word)}: a CRD is unreadable`, {
          hint: 'if it is encrypted, pass --encryption-config',
        });
      const input = [argument(state.path), formatFlags({ 'registry-prefix': this.#options.registryPrefix })];
      throw new ToolError('kube.kind', `unknown resource type ${JSON.stringify(word)}`, {
        hint: step('to list the stored types', sh`etcdkit du ${input} --by kind`),
      });
    }
  }

  /** Returns whether a kind stands for the resource with this qualified name. */
  namesResource(resource: string): boolean {
    return this.#names.has(resource);
  }

  /** Returns whether the kind, the name and the namespace of an object are selected. */
  matchesKey(place: RegistryKey): boolean {
    const hasKinds = this.#terms.length > 0;
    const names = hasKinds ? (this.#names.get(qualifiedName(place)) ?? []) : [this.#options.name];
    if (!names.includes(undefined) && !names.includes(place.name)) return false;
    if (this.namespace === undefined || place.namespace === this.namespace) return true;
    if (place.namespace !== undefined) return false;
    return hasKinds || (place.kind === 'Namespace' && place.name === this.namespace);
  }

  matchesLabels(object: JsonObject): boolean {
    return this.#matchesLabels?.(object) ?? true;
  }

  /** Returns the selection as the words of a command, optionally with another namespace. */
  toWords(namespace: string | null | undefined = this.namespace): ShellText {
    const { kind, name, selector } = this.#options;
    // A word that begins with a dash would be read as a flag.
    const words = name?.startsWith('-')
      ? [this.#terms.map(({ word }) => `${word}/${name}`).join(',')]
      : [kind, name];
    const operands = words.flatMap((word) => (word === undefined ? [] : argument(word)));
    return sh`${[operands, namespaceFlag(namespace), formatFlags({ selector })]}`;
  }
}

export const namespaceFlag = (namespace: string | null | undefined): ShellText =>
  namespace === undefined || namespace === null ? sh`` : sh`-n ${argument(namespace)}`;

export function formatFlags(values: Readonly<Record<string, string | undefined>>): ShellText[] {
  return Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : option(name, value)));
}

/** Returns the flags that a suggested command needs to find and decode the same objects. */
export function decodingFlags({ registryPrefix, encryptionConfig }: KubeOptions): ShellText[] {
  return formatFlags({ 'registry-prefix': registryPrefix, 'encryption-config': encryptionConfig });
}

/**
 * Decides which text from the input may appear in a report. Damage can make a key or a bucket name extend into a value,
 * so names are filtered even if keys are shown. Messages and hints can quote stored bytes, so a report has none.
 */
import { describeCode, describeWhere, type Finding } from '../../errors.ts';
import { parseRegistryKey } from '../../format/kube/registry.ts';
import { RESOURCES } from '../../format/kube/resources.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import { CLUSTER_WIDE, NO_OBJECT } from '../../inspect/keys/grouping.ts';
import type { Figures } from './figures.ts';

export type NameType = 'key' | 'prefix' | 'kind' | 'namespace' | 'user' | 'role' | 'member';

/** The names that a report shows. `common` stands for members, Kubernetes objects, and the prefixes that many keys share. */
export type ShownNames = 'all' | 'common' | 'none';

const NAME_LENGTH_MAX = 160;
const KINDS = new Set(RESOURCES.map(({ kind }) => kind));

const shorten = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text;

function toLabel(name: string): string {
  const text = Buffer.from(name, 'latin1').toString();
  // In a record, the byte after the key is 0x10. A name that ends at a control character cannot reach the value.
  const end = text.search(/\p{Cc}/u);
  const shown = shorten(end < 0 ? text : text.slice(0, end), NAME_LENGTH_MAX);
  return end < 0 ? shown : `${shown}… (binary, ${name.length} bytes)`;
}

export class Redaction {
  readonly shown: ShownNames;
  readonly #registryPrefix: string | undefined;
  readonly #isKubernetes: boolean;
  readonly #sharedPrefixes: ReadonlySet<string>;
  readonly #numbers = new Map<NameType, Map<string, number>>();

  constructor(
    { space, other }: Figures,
    { shown, registryPrefix }: { shown: ShownNames; registryPrefix: string | undefined },
  ) {
    this.shown = shown;
    this.#registryPrefix = registryPrefix;
    this.#isKubernetes = typeof space === 'object' && space.hasNamespaces;
    const sections = shown === 'common' ? [space, other?.diff] : [];
    this.#sharedPrefixes = new Set(
      sections.flatMap((section) => (typeof section === 'object' ? section.sharedPrefixes : [])),
    );
  }

  /** Returns the label for `name`, a `latin1` string. A hidden name gets the same number throughout the report. */
  name(type: NameType, name: string): string {
    if (name === '') return `(no ${type})`;
    if (name === CLUSTER_WIDE || name === NO_OBJECT || (type === 'kind' && KINDS.has(name))) return name;
    if (this.#isShown(type, name)) return toLabel(name);
    const numbers = this.#numbers.getOrInsert(type, new Map<string, number>());
    const number = `${type} ${numbers.getOrInsert(name, numbers.size + 1)}`;
    const prefix = type === 'key' || type === 'prefix' ? this.#findSharedPrefix(name) : '';
    return prefix === '' ? number : `${toLabel(prefix)}… (${number})`;
  }

  #isShown(type: NameType, name: string): boolean {
    if (this.shown !== 'common') return this.shown === 'all';
    if (type === 'member') return true;
    const isObject = (key: string): boolean =>
      this.#isKubernetes && parseRegistryKey(key, this.#registryPrefix) !== undefined;
    if (type === 'key') return isObject(name);
    // The prefix of an object lacks its name, and can lack its folder too.
    if (type === 'prefix')
      return this.#sharedPrefixes.has(name) || isObject(`${name}a`) || isObject(`${name}a/a`);
    return this.#isKubernetes && (type === 'kind' || type === 'namespace');
  }

  /** Returns the longest shared prefix that is shorter than the name, or the empty string. */
  #findSharedPrefix(name: string): string {
    let longest = '';
    for (let end = name.indexOf('/', 1); end > 0 && end < name.length - 1; end = name.indexOf('/', end + 1)) {
      const prefix = name.slice(0, end + 1);
      if (!this.#sharedPrefixes.has(prefix)) break;
      longest = prefix;
    }
    return longest;
  }

  /** Returns the texts of a finding, from its code and its location alone. */
  finding({ code, where }: Finding): { message: string; place: string } {
    const { bucket, field: _, key, ...position } = where;
    const isKnown = BUCKETS.some((name) => name === bucket);
    const label = key === undefined ? '' : this.name('key', key);
    const subject = key === undefined ? '' : `: ${this.#isShown('key', key) ? `key "${label}"` : label}`;
    return {
      message: describeCode(code) + subject,
      place: describeWhere(isKnown ? { ...position, bucket: bucket! } : position),
    };
  }
}

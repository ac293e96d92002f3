/**
 * Decides which text from the input may appear in a report. Damage can make a key or a bucket name extend into a value,
 * so names are filtered even if keys are shown. Messages and hints can quote stored bytes, so a report has none.
 */
import { describeCode, describeWhere, type Finding } from '../../errors.ts';
import { RESOURCES } from '../../format/kube/resources.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import { CLUSTER_WIDE, NO_OBJECT } from '../du/grouping.ts';

export type NameType = 'key' | 'prefix' | 'kind' | 'namespace';

const NAME_LENGTH_MAX = 160;
const KINDS = new Set(RESOURCES.map(({ kind }) => kind));

const shorten = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text;

export class Redaction {
  readonly hideKeys: boolean;
  readonly #numbers: Record<NameType, Map<string, number>> = {
    key: new Map(),
    prefix: new Map(),
    kind: new Map(),
    namespace: new Map(),
  };

  constructor({ hideKeys }: { hideKeys: boolean }) {
    this.hideKeys = hideKeys;
  }

  /** Returns the label for `name`, a `latin1` string. A hidden name gets the same number throughout the report. */
  name(type: NameType, name: string): string {
    if (name === '') return `(no ${type})`;
    if (name === CLUSTER_WIDE || name === NO_OBJECT || (type === 'kind' && KINDS.has(name))) return name;
    if (this.hideKeys) {
      const numbers = this.#numbers[type];
      if (!numbers.has(name)) numbers.set(name, numbers.size + 1);
      return `${type} ${numbers.get(name)}`;
    }
    const text = Buffer.from(name, 'latin1').toString();
    // In a record, the byte after the key is 0x10. A name that ends at a control character cannot reach the value.
    const end = text.search(/\p{Cc}/u);
    const shown = shorten(end < 0 ? text : text.slice(0, end), NAME_LENGTH_MAX);
    return end < 0 ? shown : `${shown}… (binary, ${name.length} bytes)`;
  }

  /** Returns the texts of a finding, from its code and its location alone. */
  finding({ code, where }: Finding): { message: string; place: string } {
    const { bucket, field: _, key, ...position } = where;
    const isKnown = BUCKETS.some((name) => name === bucket);
    const subject =
      key === undefined
        ? ''
        : `: ${this.hideKeys ? this.name('key', key) : `key "${this.name('key', key)}"`}`;
    return {
      message: describeCode(code) + subject,
      place: describeWhere(isKnown ? { ...position, bucket: bucket! } : position),
    };
  }
}

/**
 * Decides which text from the input may appear in a report. Damage can make a key or a bucket name extend into a value,
 * so names and findings are filtered even if keys are shown.
 */
import { CODES, describeWhere, type Finding } from '../../errors.ts';
import { RESOURCES } from '../../format/kube/resources.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import { CLUSTER_WIDE, NO_OBJECT } from '../inspect/space/grouping.ts';

export type NameType = 'key' | 'prefix' | 'kind' | 'namespace';

const NAME_LENGTH_MAX = 160;
const MESSAGE_LENGTH_MAX = 400;
const KINDS = new Set(RESOURCES.map(({ kind }) => kind));
const BUCKET_FIELDS = new Set(BUCKETS.map((name) => `bucket ${name}`));
/** Stored bytes as messages show them: a JSON string, or hexadecimal digits beyond the size of a CRC. */
const STORED_BYTES = /"(?:[^"\\]|\\.)*"|0x[\da-f]{9,}/g;
/** Codes whose messages quote only the keys of records that were decoded. */
const QUOTES_KEYS = /^(?:mvcc\.(?:history|tombstone|lease)|agreement\.(?!entry).*)$/;

const shorten = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text;

export class Redaction {
  readonly hidesKeys: boolean;
  readonly #numbers: Record<NameType, Map<string, number>> = {
    key: new Map(),
    prefix: new Map(),
    kind: new Map(),
    namespace: new Map(),
  };

  constructor({ hidesKeys }: { hidesKeys: boolean }) {
    this.hidesKeys = hidesKeys;
  }

  /** Returns the label for `name`, a `latin1` string. A hidden name gets the same number throughout the report. */
  name(type: NameType, name: string): string {
    if (name === '') return `(no ${type})`;
    if (name === CLUSTER_WIDE || name === NO_OBJECT || (type === 'kind' && KINDS.has(name))) return name;
    if (this.hidesKeys) {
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

  /** Returns the texts of a finding. If keys are hidden, the description of its code replaces the message. */
  finding({ code, message, hint = '', where }: Finding): { message: string; hint: string; place: string } {
    const { field = '', ...position } = where;
    const place = describeWhere(BUCKET_FIELDS.has(field) ? where : position);
    // The messages of `bolt.bucket` hold the name of a damaged bucket without quotes.
    if (this.hidesKeys || code === 'bolt.bucket') return { message: CODES[code], hint: '', place };
    const filter = (text: string): string =>
      text.replaceAll(STORED_BYTES, (bytes) =>
        QUOTES_KEYS.test(code) && bytes.startsWith('"') && !bytes.includes('\\u00') ? bytes : '…',
      );
    return { message: shorten(filter(message), MESSAGE_LENGTH_MAX), hint: filter(hint), place };
  }

  /** Returns the advice of `verify` without its account of the losses, which repeats the message of a finding. */
  advice(next: string): string {
    return next.replace(/ in part \(.*\): etcdkit recover /s, ' in part: etcdkit recover ');
  }
}

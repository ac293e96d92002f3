/** Streams the bucket tree as JSON, as `bbolt inspect` prints it. */
import { pathOf } from '../../../format/bolt/bucket-walk.ts';
import type { InspectedBucket } from '../../../ops/inspect/db/inspect.ts';
import { writeBuffered } from '../../output.ts';
import { encodeJson } from '../../print/json.ts';
import type { ReportEntry } from '../../print/report.ts';

const INDENT = '    ';

export class BucketTreePrinter {
  readonly #isIndented: boolean;
  /** Depth of the most recently printed bucket, or −1 if none has been printed. */
  #depth = -1;

  constructor(options: { isIndented: boolean }) {
    this.#isIndented = options.isIndented;
  }

  add({ place, keyCount }: InspectedBucket): boolean {
    const { depth, bucket } = place;
    let text = '';
    if (depth > this.#depth)
      text += depth === 0 ? '' : `,${this.#line(2 * depth - 1)}${this.#key('buckets')}[`;
    else text += `${this.#closeTo(depth)},`;
    text += depth === 0 ? '{' : `${this.#line(2 * depth)}{`;
    this.#depth = depth;
    const name = encodeJson(depth === 0 ? 'root' : bucket.label);
    text += `${this.#line(2 * depth + 1)}${this.#key('name')}${name},`;
    return writeBuffered(`${text}${this.#line(2 * depth + 1)}${this.#key('keyN')}${keyCount}`);
  }

  end(): void {
    if (this.#depth >= 0) writeBuffered(`${this.#closeTo(0)}\n`);
  }

  /** Closes the last bucket and its ancestors up to `depth`. */
  #closeTo(depth: number): string {
    let text = `${this.#line(2 * this.#depth)}}`;
    for (let at = this.#depth; at > depth; at--)
      text += `${this.#line(2 * at - 1)}]${this.#line(2 * at - 2)}}`;
    return text;
  }

  #line(level: number): string {
    return this.#isIndented ? `\n${INDENT.repeat(level)}` : '';
  }

  #key(name: string): string {
    return this.#isIndented ? `"${name}": ` : `"${name}":`;
  }
}

export function inspectedEntry({ place, keyCount, bucketCount }: InspectedBucket): ReportEntry {
  return [
    { json: 'path', value: pathOf(place) },
    { field: 'Bucket', column: 'bucket', value: pathOf(place).join(' / ') || 'root' },
    { json: 'keyN', field: 'Keys', column: 'keys', value: keyCount },
    { json: 'bucketN', field: 'Buckets', column: 'buckets', value: bucketCount },
  ];
}

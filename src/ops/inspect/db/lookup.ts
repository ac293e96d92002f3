/** Looks up a bucket by its path and a key in a bucket. */
import { quote } from '../../../bytes/text/go-text.ts';
import { CorruptError, ToolError, type Where } from '../../../errors.ts';
import { type BoltFile, type Bucket, describeBucket } from '../../../format/bolt/file.ts';
import { ELEMENT_BUCKET } from '../../../format/bolt/layout.ts';
import type { Page } from '../../../format/bolt/page.ts';

/** An element of a leaf; valid until the next page is loaded. */
export interface Found {
  leaf: Page;
  index: number;
}

/** Returns the bucket at `path`, which lists names outermost first. Throws `bolt.not-found`. */
export function findBucket(bolt: BoltFile, path: readonly string[]): Bucket {
  let bucket = bolt.root;
  for (const name of path) {
    const { leaf, index } = find(bolt, bucket, { key: Buffer.from(name), isBucket: true });
    const inner = describeBucket(leaf, index, bolt.checker);
    if (!inner) throw new CorruptError('bolt.bucket', `the header of bucket ${name} is damaged`, at(bolt));
    bucket = inner;
  }
  return bucket;
}

/**
 * Finds `key` in `bucket`. Throws `bolt.not-found` if the key is not found. The error is a `CorruptError` if the key
 * may be on a damaged page.
 */
export function findKey(bolt: BoltFile, bucket: Bucket, key: Uint8Array): Found {
  return find(bolt, bucket, { key, isBucket: false });
}

interface Wanted {
  key: Uint8Array;
  isBucket: boolean;
}

function find(bolt: BoltFile, bucket: Bucket, { key, isBucket }: Wanted): Found {
  const leaves = bolt.leaves(bucket, { from: key });
  const leaf = leaves.next();
  const index = leaf?.find(key) ?? -1;
  const hasFlags = (found: Page): boolean => (found.elementFlags(index) === ELEMENT_BUCKET) === isBucket;
  if (leaf && index >= 0 && hasFlags(leaf)) return { leaf, index };

  const place = bucket.label === '' ? '' : ` in bucket ${bucket.label}`;
  const what = `no ${isBucket ? 'bucket' : 'key'} ${quote(key)}${place}`;
  if (leaf && index >= 0) {
    const message = `there is ${what}, but a ${isBucket ? 'key' : 'bucket'} of that name`;
    throw new ToolError('bolt.not-found', message, at(bolt));
  }
  if (leaves.lostPageCount === 0) throw new ToolError('bolt.not-found', `there is ${what}`, at(bolt));
  const message = `${what} was found, but a page where it may be is damaged`;
  throw new CorruptError('bolt.not-found', message, at(bolt));
}

const at = ({ source }: BoltFile): { where: Where } => ({ where: { file: source.name } });

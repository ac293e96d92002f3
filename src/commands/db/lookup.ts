/** Looks up a bucket by its path. */
import { quote } from '../../base/text/go-text.ts';
import { CorruptError, ToolError, type Where } from '../../errors.ts';
import { type BoltFile, type Bucket, describeBucket } from '../../format/bolt/file.ts';
import { ELEMENT_BUCKET } from '../../format/bolt/layout.ts';
import type { Page } from '../../format/bolt/page.ts';

/** Returns the bucket at `path`, which lists names outermost first. Throws `bolt.not-found`. */
export function findBucket(bolt: BoltFile, path: readonly string[]): Bucket {
  let bucket = bolt.root;
  for (const name of path) {
    const { leaf, index } = findElement(bolt, bucket, Buffer.from(name));
    const inner = describeBucket(leaf, index, bolt.checker);
    if (!inner) throw new CorruptError('bolt.bucket', `the header of bucket ${name} is damaged`, at(bolt));
    bucket = inner;
  }
  return bucket;
}

/** Finds the element of a nested bucket. The error is a `CorruptError` if the element may be on a damaged page. */
function findElement(bolt: BoltFile, bucket: Bucket, key: Uint8Array): { leaf: Page; index: number } {
  const leaves = bolt.leaves(bucket, { from: key });
  const leaf = leaves.next();
  const index = leaf?.find(key) ?? -1;
  if (leaf && index >= 0 && leaf.elementFlags(index) === ELEMENT_BUCKET) return { leaf, index };

  const place = bucket.label === '' ? '' : ` in bucket ${bucket.label}`;
  const what = `no bucket ${quote(key)}${place}`;
  if (leaf && index >= 0) {
    const message = `there is ${what}, but a key of that name`;
    throw new ToolError('bolt.not-found', message, at(bolt));
  }
  if (leaves.lostPageCount === 0) throw new ToolError('bolt.not-found', `there is ${what}`, at(bolt));
  const message = `${what} was found, but a page where it may be is damaged`;
  throw new CorruptError('bolt.not-found', message, at(bolt));
}

const at = ({ source }: BoltFile): { where: Where } => ({ where: { file: source.name } });

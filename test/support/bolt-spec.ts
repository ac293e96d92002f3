/** Builds small bbolt files from literals, and reads any bbolt file in full. */
import type { Source } from '../../src/base/fs/source.ts';
import type { Finding } from '../../src/errors.ts';
import { BoltFile, type Bucket } from '../../src/format/bolt/file.ts';
import { checkFreelist } from '../../src/format/bolt/freelist.ts';
import {
  BRANCH_ELEMENT,
  BUCKET_HEADER,
  ELEMENT_BUCKET,
  ELEMENT_SIZE,
  HEADER_SIZE,
  LEAF_ELEMENT,
  PAGE_BRANCH,
  PAGE_FREELIST,
  PAGE_HEADER,
  PAGE_LEAF,
} from '../../src/format/bolt/layout.ts';
import { checkMetas, encodeMetaPage, type Meta } from '../../src/format/bolt/meta.ts';

type Text = string | Uint8Array;

/** A key-value pair, or a bucket with its root page or inline pairs. */
export type LeafSpec = readonly [key: Text, value: Text] | BucketSpec;

export interface BucketSpec {
  bucket: Text;
  sequence?: bigint;
  root?: number;
  inline?: ReadonlyArray<readonly [key: Text, value: Text]>;
}

type Content =
  | { leaf: readonly LeafSpec[] }
  | { branch: ReadonlyArray<readonly [key: Text, child: number]> }
  | { freelist: readonly number[] };

/** Content of a page. Header fields default to their correct values. */
export type PageSpec = Content & { id?: number; flags?: number; count?: number; overflow?: number };

export interface BoltFileSpec {
  /** Defaults to 1024. */
  pageSize?: number;
  /** Page of the root bucket. */
  root: number;
  /** Page of the freelist. By default no freelist is stored. */
  freelist?: number;
  /** High-water mark. Defaults to the end of the last page. */
  highWaterMark?: number;
  /** Transaction id of meta page 1 (default 1). Meta page 0 has the previous id. */
  txid?: bigint;
  /** Field overrides for meta pages 0 and 1. */
  metas?: [Partial<Meta>, Partial<Meta>];
  /** Pages by id. Gaps are filled with zeros. */
  pages: Record<number, PageSpec>;
}

const bytesOf = (text: Text): Uint8Array => (typeof text === 'string' ? Buffer.from(text) : text);

/** Returns the bytes of the described file. */
export function boltFile(spec: BoltFileSpec): Uint8Array {
  const { pageSize = 1024, txid = 1n } = spec;
  const pages = Object.entries(spec.pages).map(([id, page]) => ({
    id: Number(id),
    bytes: encodePage(page, Number(id)),
  }));
  const end = Math.max(...pages.map(({ id, bytes }) => id + Math.ceil(bytes.length / pageSize)));
  const highWaterMark = spec.highWaterMark ?? end;
  const file = new Uint8Array(Math.max(end, highWaterMark) * pageSize);
  for (const page of [0, 1]) {
    const meta: Meta = {
      page,
      pageSize,
      root: spec.root,
      sequence: 0n,
      freelist: spec.freelist,
      highWaterMark,
      txid: page === 0 ? txid - 1n : txid,
      ...spec.metas?.[page],
    };
    file.set(encodeMetaPage(meta), page * pageSize);
  }
  for (const { id, bytes } of pages) {
    const { overflow = Math.ceil(bytes.length / pageSize) - 1 } = spec.pages[id]!;
    new DataView(bytes.buffer).setUint32(PAGE_HEADER.fields.overflow.offset, overflow, true);
    file.set(bytes, id * pageSize);
  }
  return file;
}

function encodePage(page: PageSpec, id: number): Uint8Array {
  if ('freelist' in page) {
    const bytes = new Uint8Array(HEADER_SIZE + 8 * page.freelist.length);
    header(bytes, { id, flags: PAGE_FREELIST, count: page.freelist.length, ...page });
    const view = new DataView(bytes.buffer);
    for (const [i, free] of page.freelist.entries())
      view.setBigUint64(HEADER_SIZE + 8 * i, BigInt(free), true);
    return bytes;
  }
  if ('branch' in page) {
    const elements = page.branch.map(([key, child]) => ({
      key: bytesOf(key),
      value: new Uint8Array(),
      flags: 0,
      child,
    }));
    return encodeNode(elements, { id, flags: PAGE_BRANCH, count: elements.length, ...page });
  }
  return encodeNode(page.leaf.map(leafElement), { id, flags: PAGE_LEAF, count: page.leaf.length, ...page });
}

interface ElementSpec {
  key: Uint8Array;
  value: Uint8Array;
  flags: number;
  child: number;
}

function leafElement(spec: LeafSpec): ElementSpec {
  if (!('bucket' in spec)) return { key: bytesOf(spec[0]), value: bytesOf(spec[1]), flags: 0, child: 0 };
  const inline = spec.inline?.map(leafElement);
  const page = inline && encodeNode(inline, { id: 0, flags: PAGE_LEAF, count: inline.length });
  const value = new Uint8Array(BUCKET_HEADER.size + (page?.length ?? 0));
  BUCKET_HEADER.encode({ root: BigInt(spec.root ?? 0), sequence: spec.sequence ?? 0n }, value);
  if (page) value.set(page, BUCKET_HEADER.size);
  return { key: bytesOf(spec.bucket), value, flags: ELEMENT_BUCKET, child: 0 };
}

interface HeaderSpec {
  id: number;
  flags: number;
  count: number;
}

function header(bytes: Uint8Array, { id, flags, count }: HeaderSpec): void {
  PAGE_HEADER.encode({ id: BigInt(id), flags, count, overflow: 0 }, bytes);
}

function encodeNode(elements: readonly ElementSpec[], spec: HeaderSpec): Uint8Array {
  const dataSize = elements.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  const bytes = new Uint8Array(HEADER_SIZE + ELEMENT_SIZE * elements.length + dataSize);
  header(bytes, spec);
  let dataAt = HEADER_SIZE + ELEMENT_SIZE * elements.length;
  for (const [i, { key, value, flags, child }] of elements.entries()) {
    const at = HEADER_SIZE + ELEMENT_SIZE * i;
    const position = dataAt - at;
    if (spec.flags === PAGE_BRANCH)
      BRANCH_ELEMENT.encode({ position, keySize: key.length, page: BigInt(child) }, bytes, at);
    else LEAF_ELEMENT.encode({ flags, position, keySize: key.length, valueSize: value.length }, bytes, at);
    bytes.set(key, dataAt);
    bytes.set(value, dataAt + key.length);
    dataAt += key.length + value.length;
  }
  return bytes;
}

/** A bucket and its content. Names, keys and values are `latin1` strings. */
export interface BucketContent {
  sequence: bigint;
  pairs: Map<string, string>;
  buckets: Map<string, BucketContent>;
}

export interface BoltReading {
  file: BoltFile;
  findings: Finding[];
  buckets: Map<string, BucketContent>;
}

/** Reads and checks the whole file: meta pages, all nested buckets and the freelist. */
export function readBolt(source: Source): BoltReading {
  const findings: Finding[] = [];
  const file = new BoltFile(source, { report: (finding) => findings.push(finding) });
  checkMetas(source, file.metas, (finding) => findings.push(finding));
  const buckets = new Map<string, BucketContent>();
  for (const bucket of file.buckets()) buckets.set(latin1(bucket.name), readBucket(file, bucket));
  checkFreelist(file);
  return { file, findings, buckets };
}

function readBucket(file: BoltFile, bucket: Bucket): BucketContent {
  const content: BucketContent = { sequence: bucket.sequence, pairs: new Map(), buckets: new Map() };
  const inner: Bucket[] = [];
  const leaves = file.leaves(bucket);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
    for (let i = 0; i < leaf.count; i++) {
      const nested = leaf.elementFlags(i) === ELEMENT_BUCKET ? file.describe(leaf, i) : undefined;
      if (nested) inner.push(nested);
      else content.pairs.set(latin1(leaf.key(i)), latin1(leaf.value(i)));
    }
  }
  for (const nested of inner) content.buckets.set(latin1(nested.name), readBucket(file, nested));
  return content;
}

/** Returns a string with one character per byte, which compares and prints faster than an array. */
export const latin1 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');

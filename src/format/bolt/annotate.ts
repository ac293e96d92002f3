/**
 * Annotates every byte of a page: fields, keys, values and unused space. Accepts damaged pages. Fields of an element
 * are named like `[3] keySize`, and fields inside an inline bucket like `[3][0] keySize`.
 */
import { fnv64 } from '../../base/hash/fnv64.ts';
import { type LayoutField, type FieldAt, fieldsAt, type Layout } from '../../base/bytes/layout.ts';
import { isPrintable, readable, startOfText } from '../../base/text/go-text.ts';
import { inlinePage } from './file.ts';
import {
  BRANCH_ELEMENT,
  BUCKET_HEADER,
  ELEMENT_BUCKET,
  HEADER_SIZE,
  LEAF_ELEMENT,
  MAGIC,
  META_LAYOUT,
  NO_FREELIST,
  PAGE_FREELIST,
  PAGE_HEADER,
  PAGE_META,
  pageTypeName,
  FORMAT_VERSION,
} from './layout.ts';
import type { Page } from './page.ts';
import { elementsOf, freelistOf, type RawElement } from './raw-pages.ts';

/** Annotation of one byte range. */
export interface Note {
  /** File offset. */
  offset: number;
  size: number;
  /** The bytes, truncated if the range is long. */
  bytes: Uint8Array;
  /** Field name, indented by nesting depth. */
  field: string;
  value: string;
  meaning: string;
}

/** Describes the keys and values of a bucket. The functions return an empty string if they have no description. */
export interface RowMeaning {
  ofKey: (key: Uint8Array) => string;
  ofValue: (key: Uint8Array, value: Uint8Array) => string;
}

export interface AnnotatePageOptions {
  /** Descriptions for the bucket that the page belongs to. */
  meaningOf?: RowMeaning | undefined;
  /** Returns descriptions for the inline bucket `name`. */
  meaningIn?: ((name: string) => RowMeaning | undefined) | undefined;
}

/** Maximum number of bytes shown of a key, a value or unused space. */
const SHOWN_MAX = 32;
/** Maximum number of bytes of a printable key or value shown as text. */
const TEXT_MAX = 48;

/** Maps each field of a layout to its description, or to a function that describes the field's value. */
type Meanings<F> = Readonly<Record<keyof F, string | ((value: bigint, page: Page) => string)>>;

const PAGE_HEADER_MEANINGS: Meanings<typeof PAGE_HEADER.fields> = {
  id: (value, page) =>
    page.isInline
      ? value === 0n
        ? 'inline'
        : 'expected 0'
      : value === BigInt(page.id)
        ? 'its own number'
        : `expected ${page.id}`,
  flags: (value) => pageTypeName(Number(value)),
  count: (_, page) => (page.flags === PAGE_FREELIST ? 'free pages' : 'elements'),
  overflow: 'further pages that belong to it',
};

const META_MEANINGS: Meanings<typeof META_LAYOUT.fields> = {
  magic: (value) => (value === BigInt(MAGIC) ? 'a bbolt database' : 'not the magic of bbolt'),
  version: (value) => (value === BigInt(FORMAT_VERSION) ? 'of the format' : `expected ${FORMAT_VERSION}`),
  pageSize: 'bytes',
  flags: 'not used',
  root: 'page of the root bucket',
  sequence: 'of the root bucket',
  freelist: (value) => (value === NO_FREELIST ? 'not stored' : 'page of the freelist'),
  highWaterMark: 'high-water mark: the first page never allocated',
  txid: 'transaction that wrote it',
  checksum: (value, page) => {
    const start = page.start + HEADER_SIZE;
    const computed = fnv64(page.bytes, start, start + META_LAYOUT.fields.checksum.offset);
    return value === computed ? 'matches the content' : `the content hashes to 0x${computed.toString(16)}`;
  },
};

const BRANCH_ELEMENT_MEANINGS: Meanings<typeof BRANCH_ELEMENT.fields> = {
  position: 'from here to the key',
  keySize: 'bytes',
  page: 'the child',
};

const LEAF_ELEMENT_MEANINGS: Meanings<typeof LEAF_ELEMENT.fields> = {
  flags: (value) => (value === BigInt(ELEMENT_BUCKET) ? 'a bucket' : value === 0n ? 'a value' : 'unknown'),
  position: 'from here to the key',
  keySize: 'bytes',
  valueSize: 'bytes',
};

const BUCKET_HEADER_MEANINGS: Meanings<typeof BUCKET_HEADER.fields> = {
  root: (value) => (value === 0n ? 'inline: its page follows' : 'page of its root'),
  sequence: 'sequence counter of the bucket',
};

/** Fields shown in hex. */
const HEX_FIELDS = ['magic', 'checksum', 'flags'];

/** Yields notes for all bytes of a page and its overflow: header, elements, then keys and values. */
export function* annotatePage(page: Page, options: AnnotatePageOptions = {}, prefix = ''): Generator<Note> {
  yield* structure(page, PAGE_HEADER, PAGE_HEADER_MEANINGS, { at: page.start, prefix });
  let end = page.start + HEADER_SIZE;
  if (page.isLeaf || page.isBranch) end = yield* annotateNode(page, options, prefix);
  else if (page.flags === PAGE_META) {
    yield* structure(page, META_LAYOUT, META_MEANINGS, { at: end, prefix });
    end += META_LAYOUT.size;
  } else if (page.flags === PAGE_FREELIST) end = yield* annotateFreelist(page);
  yield* rest(page, { start: end, end: page.start + page.size, prefix });
}

/** Annotates a branch or leaf. Returns the index after its last used byte. */
function* annotateNode(page: Page, options: AnnotatePageOptions, prefix: string): Generator<Note, number> {
  let end = page.start + HEADER_SIZE;
  for (const { index, at } of elementsOf(page)) {
    const place = { at, prefix: `${prefix}[${index}]` };
    if (page.isBranch) yield* structure(page, BRANCH_ELEMENT, BRANCH_ELEMENT_MEANINGS, place);
    else yield* structure(page, LEAF_ELEMENT, LEAF_ELEMENT_MEANINGS, place);
    end = at + LEAF_ELEMENT.size;
  }
  for (const element of elementsOf(page)) {
    const own = `${prefix}[${element.index}]`;
    if (element.isOutside) {
      const note = { offset: page.fileOffset(element.at), size: 0, bytes: new Uint8Array(), value: '' };
      yield { ...note, field: name(own, 'key'), meaning: 'lies outside the page: the element is damaged' };
      continue;
    }
    yield* rest(page, { start: end, end: element.keyStart, prefix });
    yield* annotateElement(page, element, options, own);
    end = Math.max(end, element.keyStart + element.key.length + element.value.length);
  }
  return end;
}

function* annotateElement(
  page: Page,
  { key, keyStart, value, child, isBucket }: RawElement,
  options: AnnotatePageOptions,
  prefix: string,
): Generator<Note> {
  const { meaningOf } = options;
  const keyNote = (meaning: string): Note =>
    data(page, { start: keyStart, bytes: key, field: name(prefix, 'key'), meaning });
  const valueStart = keyStart + key.length;
  if (child !== undefined) {
    const own = meaningOf?.ofKey(key) ?? '';
    yield keyNote(`${own}${own === '' ? '' : ': '}the first key of page ${child}`);
  } else if (isBucket) {
    yield keyNote('name of the bucket');
    yield* annotateBucket(page, { start: valueStart, value, label: readable(key) }, options, prefix);
  } else {
    yield keyNote(meaningOf?.ofKey(key) ?? '');
    if (value.length === 0) return;
    const meaning = meaningOf?.ofValue(key, value) ?? '';
    yield data(page, { start: valueStart, bytes: value, field: name(prefix, 'value'), meaning });
  }
}

function* annotateBucket(
  page: Page,
  { start, value, label }: { start: number; value: Uint8Array; label: string },
  options: AnnotatePageOptions,
  prefix: string,
): Generator<Note> {
  if (value.length < BUCKET_HEADER.size) {
    const meaning = 'too short for a bucket';
    yield data(page, { start, bytes: value, field: name(prefix, 'value'), meaning });
    return;
  }
  yield* structure(page, BUCKET_HEADER, BUCKET_HEADER_MEANINGS, { at: start, prefix: `${prefix} bucket` });
  const content = value.subarray(BUCKET_HEADER.size);
  if (content.length < HEADER_SIZE) return;
  const offset = page.fileOffset(start + BUCKET_HEADER.size);
  const inline = inlinePage(content, { id: page.id, offset });
  yield* annotatePage(inline, { ...options, meaningOf: options.meaningIn?.(label) }, prefix);
}

function* annotateFreelist(page: Page): Generator<Note, number> {
  const { count, start, ids } = freelistOf(page);
  let at = page.start + HEADER_SIZE;
  const note = (field: string, value: bigint | number, meaning: string): Note => ({
    offset: page.fileOffset(at),
    size: 8,
    bytes: page.bytes.subarray(at, at + 8),
    field,
    value: String(value),
    meaning,
  });
  if (start > HEADER_SIZE) {
    yield note('count', count, 'free pages, too many for the header');
    at += 8;
  }
  let index = 0;
  for (const id of ids()) {
    yield note(`[${index++}]`, id, 'a free page');
    at += 8;
  }
  return at;
}

function* structure<F extends Record<string, LayoutField>>(
  page: Page,
  layout: Layout<F>,
  meanings: Meanings<F>,
  { at, prefix }: { at: number; prefix: string },
): Generator<Note> {
  for (const field of fieldsAt(layout, page.bytes, at)) {
    const meaning = meanings[field.name];
    yield {
      offset: page.fileOffset(field.at),
      size: field.size,
      bytes: page.bytes.subarray(field.at, field.at + field.size),
      field: name(prefix, field.name),
      value: valueText(field),
      meaning: typeof meaning === 'string' ? meaning : meaning(BigInt(field.value), page),
    };
  }
}

const valueText = ({ name: field, value }: FieldAt): string =>
  HEX_FIELDS.includes(field) ? `0x${value.toString(16)}` : String(value);

const name = (prefix: string, field: string): string => (prefix === '' ? field : `${prefix} ${field}`);

interface Data {
  /** Index into the page's bytes. */
  start: number;
  bytes: Uint8Array;
  field: string;
  meaning: string;
}

function data(page: Page, { start, bytes, field, meaning }: Data): Note {
  const shown = startOfText(bytes, TEXT_MAX);
  const rest = shown.length < bytes.length ? '…' : '';
  return {
    offset: page.fileOffset(start),
    size: bytes.length,
    bytes: bytes.subarray(0, SHOWN_MAX),
    field,
    value: isPrintable(shown) ? `${readable(shown)}${rest}` : '',
    meaning,
  };
}

/** Yields a note for the bytes that belong to no structure, if there are any. */
function* rest(
  page: Page,
  { start, end, prefix }: { start: number; end: number; prefix: string },
): Generator<Note> {
  if (start >= end) return;
  const bytes = page.bytes.subarray(start, end);
  const isZero = bytes.every((byte) => byte === 0);
  const meaning = isZero ? 'zeros' : 'left over from what the page was before, or damage';
  yield {
    offset: page.fileOffset(start),
    size: bytes.length,
    bytes: bytes.subarray(0, isZero ? 8 : SHOWN_MAX),
    field: name(prefix, 'unused'),
    value: '',
    meaning,
  };
}

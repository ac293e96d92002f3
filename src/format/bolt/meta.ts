/**
 * Reads the two meta pages. Only this module determines the live meta and the page size. The live meta is the valid one
 * with the higher transaction id.
 */
import { readAt, type Source } from '../../base/fs/source.ts';
import { fnv64 } from '../../base/hash/fnv64.ts';
import { textStart } from '../../base/text/text-start.ts';
import { CorruptError, type ErrorCode, type Finding, UnsupportedError } from '../../errors.ts';
import {
  FIRST_DATA_PAGE,
  HEADER_SIZE,
  MAGIC,
  MAGIC_SWAPPED,
  META_LAYOUT,
  NO_FREELIST,
  PAGE_HEADER,
  PAGE_META,
  PAGE_SIZE_MAX,
  PAGE_SIZE_MIN,
  FORMAT_VERSION,
} from './layout.ts';

const CHECKSUM_OFFSET = META_LAYOUT.fields.checksum.offset;
const SQLITE_MAGIC = Buffer.from('SQLite format 3\0');
/** Size of the longest output that is looked for before a database. */
const PREFIX_SIZE_MAX = 16 << 10;
const LF = 0x0a;
const META_END = HEADER_SIZE + META_LAYOUT.size;

/** A decoded, valid meta page. */
export interface Meta {
  /** Id of the page that holds this meta: 0 or 1. */
  page: number;
  pageSize: number;
  root: number;
  sequence: bigint;
  /** Page id of the freelist, or undefined if it is not stored. */
  freelist: number | undefined;
  /** High-water mark, in pages. */
  highWaterMark: number;
  txid: bigint;
}

/** Content of page 0 or 1: a meta, or the reason why it is invalid. */
export type MetaSlot = { meta: Meta } | { meta?: undefined; problem: Problem };

interface Problem {
  code: ErrorCode;
  message: string;
  offset: number;
}

export interface Metas {
  pageSize: number;
  live: Meta;
  slots: [MetaSlot, MetaSlot];
}

/** Decodes a meta page. `at` is its index in `bytes`, and `offset` is its file offset. */
function decodeSlot(bytes: Uint8Array, at: number, page: number, offset: number): MetaSlot {
  const start = at + HEADER_SIZE;
  const raw = META_LAYOUT.decode(bytes, start);
  const problem = (code: ErrorCode, message: string, field: keyof typeof META_LAYOUT.fields): MetaSlot => ({
    problem: {
      code,
      message: `meta page ${page}: ${message}`,
      offset: offset + HEADER_SIZE + META_LAYOUT.fields[field].offset,
    },
  });

  if (raw.magic !== MAGIC) {
    return problem('bolt.meta.invalid', `magic is ${hex(raw.magic)}, expected ${hex(MAGIC)}`, 'magic');
  }
  if (raw.version !== FORMAT_VERSION) {
    return problem('bolt.meta.version', `version is ${raw.version}, expected ${FORMAT_VERSION}`, 'version');
  }
  const computed = fnv64(bytes, start, start + CHECKSUM_OFFSET);
  if (computed !== raw.checksum) {
    return problem(
      'bolt.meta.checksum',
      `checksum is ${hex(raw.checksum)}, but its contents hash to ${hex(computed)}`,
      'checksum',
    );
  }
  if (!isPageSize(raw.pageSize)) {
    return problem('bolt.page-size', `page size is ${raw.pageSize}`, 'pageSize');
  }
  const highWaterMark = Number(raw.highWaterMark);
  if (!Number.isSafeInteger(highWaterMark * raw.pageSize) || highWaterMark <= FIRST_DATA_PAGE) {
    return problem('bolt.meta.field', `high-water mark is ${raw.highWaterMark}`, 'highWaterMark');
  }
  if (raw.root < BigInt(FIRST_DATA_PAGE) || raw.root >= raw.highWaterMark) {
    return problem('bolt.meta.field', `root page is ${raw.root} of ${raw.highWaterMark}`, 'root');
  }
  if (
    raw.freelist !== NO_FREELIST &&
    (raw.freelist < BigInt(FIRST_DATA_PAGE) || raw.freelist >= raw.highWaterMark)
  ) {
    return problem('bolt.meta.field', `freelist page is ${raw.freelist} of ${raw.highWaterMark}`, 'freelist');
  }
  return {
    meta: {
      page,
      pageSize: raw.pageSize,
      root: Number(raw.root),
      sequence: raw.sequence,
      freelist: raw.freelist === NO_FREELIST ? undefined : Number(raw.freelist),
      highWaterMark,
      txid: raw.txid,
    },
  };
}

const hex = (value: number | bigint): string => `0x${value.toString(16)}`;

/** Returns whether bbolt can use pages of this size. */
export function isPageSize(size: number): boolean {
  return (
    Number.isInteger(size) && size >= PAGE_SIZE_MIN && size <= PAGE_SIZE_MAX && (size & (size - 1)) === 0
  );
}

function slotAt(source: Source, offset: number, page: number): MetaSlot {
  if (offset + META_END > source.size) {
    const message = `meta page ${page}: the file ends before it, at ${source.size} bytes`;
    return { problem: { code: 'bytes.truncated', message, offset } };
  }
  return decodeSlot(readAt(source, offset, META_END), 0, page, offset);
}

/**
 * Reads both meta pages. If page 0 is invalid, finds the page size by probing for page 1, as bbolt does. Throws
 * `CorruptError` if neither is valid, and `UnsupportedError` for a big-endian file.
 */
export function readMetas(source: Source): Metas {
  const first = slotAt(source, 0, 0);
  let second: MetaSlot | undefined;
  if (first.meta) {
    second = slotAt(source, first.meta.pageSize, 1);
  } else {
    for (let size = PAGE_SIZE_MIN; size <= PAGE_SIZE_MAX && !second?.meta; size *= 2) {
      const probed = slotAt(source, size, 1);
      if (probed.meta?.pageSize === size) second = probed;
    }
  }
  const live = newer(first.meta, second?.meta);
  if (!live) throw noMeta(source, first);
  return { pageSize: live.pageSize, live, slots: [first, second ?? slotAt(source, live.pageSize, 1)] };
}

function newer(a: Meta | undefined, b: Meta | undefined): Meta | undefined {
  if (!a || !b) return a ?? b;
  return b.txid > a.txid ? b : a;
}

/** Returns whether the first page carries bbolt's magic number. */
export function hasMagic(source: Source): boolean {
  return (
    source.size >= META_END &&
    META_LAYOUT.decode(readAt(source, HEADER_SIZE, META_LAYOUT.size)).magic === MAGIC
  );
}

/** Returns the size of the lines that precede a database in the file, or 0. A redirection can add messages to a backup. */
export function prefixSizeOf(source: Source): number {
  const start = readAt(source, 0, Math.min(PREFIX_SIZE_MAX, source.size));
  // The first page begins with its id, which is 0, and text has no zero byte.
  const size = start.indexOf(0);
  if (size <= 0 || start[size - 1] !== LF || size + META_END > source.size) return 0;
  return META_LAYOUT.decode(readAt(source, size + HEADER_SIZE, META_LAYOUT.size)).magic === MAGIC ? size : 0;
}

function noMeta(source: Source, first: MetaSlot): CorruptError | UnsupportedError {
  if (source.size >= META_END) {
    const bytes = readAt(source, HEADER_SIZE, META_LAYOUT.size);
    const { magic, version, checksum } = META_LAYOUT.decode(bytes);
    if (magic === MAGIC && version !== FORMAT_VERSION && checksum === fnv64(bytes, 0, CHECKSUM_OFFSET)) {
      const message = `${source.name} has bbolt format ${version}, but etcdkit reads only format ${FORMAT_VERSION}`;
      return new UnsupportedError('bolt.meta.version', message, {
        where: { file: source.name, offset: HEADER_SIZE },
        affects: 'format',
        upstream: 'version mismatch',
      });
    }
    if (magic === MAGIC_SWAPPED) {
      return new UnsupportedError('bolt.big-endian', `${source.name} was written on a big-endian machine`, {
        where: { file: source.name, offset: HEADER_SIZE },
        hint: 'take a new snapshot over the API from a little-endian member',
      });
    }
  }
  const problem = first.meta ? undefined : first.problem;
  const upstream =
    problem?.code === 'bolt.meta.version'
      ? 'version mismatch'
      : problem?.code === 'bolt.meta.checksum'
        ? 'checksum error'
        : 'invalid database';
  if (source.size >= SQLITE_MAGIC.length && SQLITE_MAGIC.equals(readAt(source, 0, SQLITE_MAGIC.length))) {
    return new CorruptError('bolt.meta.none', `${source.name} is an SQLite database, not a bbolt database`, {
      where: { file: source.name, offset: 0 },
      hint: 'k3s uses SQLite instead of etcd by default; to restore it, stop k3s and copy the database to server/db/state.db',
      affects: 'format',
      upstream,
    });
  }
  const prefixSize = prefixSizeOf(source);
  if (prefixSize > 0) {
    const message = `${prefixSize} bytes of text precede the database; remove them with tail -c +${prefixSize + 1}`;
    return new CorruptError('bolt.meta.none', message, { where: { file: source.name, offset: 0 }, upstream });
  }
  const text = textStart(source);
  const what = text ? `but ${text}` : 'or its start is destroyed';
  return new CorruptError(
    'bolt.meta.none',
    `neither meta page is valid (${problem?.message ?? 'no meta'}): not a bbolt database, ${what}`,
    { where: { file: source.name, offset: problem?.offset ?? 0 }, upstream },
  );
}

/** Reports damage to the meta pages of a file that can still be opened. */
export function checkMetas(source: Source, metas: Metas, report: (finding: Finding) => void): void {
  for (const [page, slot] of metas.slots.entries()) {
    const offset = page * metas.pageSize;
    const add = (code: ErrorCode, message: string, at: number): void =>
      report({
        code,
        severity: 'lossy',
        where: { file: source.name, offset: at, page },
        message,
      });
    if (!slot.meta) {
      add(slot.problem.code, slot.problem.message, slot.problem.offset);
      continue;
    }
    const header = PAGE_HEADER.decode(readAt(source, offset, HEADER_SIZE));
    if (header.id !== BigInt(page))
      add('bolt.page.id', `meta page ${page} has a header with id ${header.id}`, offset);
    if (header.flags !== PAGE_META) {
      add(
        'bolt.page.flags',
        `meta page ${page} has flags ${hex(header.flags)}, expected ${hex(PAGE_META)}`,
        offset + 8,
      );
    }
    if (header.count !== 0 || header.overflow !== 0) {
      add(
        'bolt.page.element',
        `meta page ${page} counts ${header.count} elements, ${header.overflow} overflow pages`,
        offset + 10,
      );
    }
    if (slot.meta.pageSize !== metas.pageSize) {
      add(
        'bolt.page-size',
        `meta page ${page} names page size ${slot.meta.pageSize}, the other ${metas.pageSize}`,
        offset + HEADER_SIZE + 8,
      );
    }
  }
}

/** Throws the first damage to a meta page. A copy of the live tree would hide that a later commit may be lost. */
export function assertMetas(source: Source, metas: Metas): void {
  checkMetas(source, metas, ({ code, message, where }) => {
    throw new CorruptError(code, message, { where });
  });
}

/** Encodes a meta page: 80 bytes of page header and meta, including the checksum, padded to the page size. */
export function encodeMetaPage(meta: Meta): Uint8Array {
  const bytes = new Uint8Array(meta.pageSize);
  PAGE_HEADER.encode({ id: BigInt(meta.page), flags: PAGE_META, count: 0, overflow: 0 }, bytes);
  META_LAYOUT.encode(
    {
      magic: MAGIC,
      version: FORMAT_VERSION,
      pageSize: meta.pageSize,
      flags: 0,
      root: BigInt(meta.root),
      sequence: meta.sequence,
      freelist: meta.freelist === undefined ? NO_FREELIST : BigInt(meta.freelist),
      highWaterMark: BigInt(meta.highWaterMark),
      txid: meta.txid,
      checksum: 0n,
    },
    bytes,
    HEADER_SIZE,
  );
  new DataView(bytes.buffer).setBigUint64(
    HEADER_SIZE + CHECKSUM_OFFSET,
    fnv64(bytes, HEADER_SIZE, HEADER_SIZE + CHECKSUM_OFFSET),
    true,
  );
  return bytes;
}

/**
 * Returns a view of the file in which the older meta page is the live one. Returns undefined unless both meta pages are
 * valid. Closing the view does not close `source`.
 */
export function withOlderMeta(source: Source, { live, slots, pageSize }: Metas): Source | undefined {
  const older = slots[1 - live.page]!.meta;
  return older?.pageSize === pageSize ? withMeta(source, older) : undefined;
}

/** Returns a view of the file in which both meta pages hold `meta`. Closing the view does not close `source`. */
export function withMeta(source: Source, meta: Omit<Meta, 'page'>): Source {
  const metaPages = Buffer.concat([0, 1].map((page) => encodeMetaPage({ ...meta, page })));
  return {
    name: source.name,
    size: source.size,
    readInto(offset, into) {
      const start = metaPages.subarray(offset, offset + into.length);
      into.set(start);
      if (start.length < into.length) source.readInto(offset + start.length, into.subarray(start.length));
    },
    close() {},
  };
}

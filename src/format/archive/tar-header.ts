/**
 * Reads the header of a tar entry with its PAX records and GNU long names. The tar-stream package decodes names and
 * applies the records. This module checks block boundaries and sizes itself, because tar-stream drops malformed PAX
 * records, continues into a concatenated archive, and loses its position at a hard link that has a size.
 */
import { extract, type Header } from 'tar-stream';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';

export const TAR_BLOCK_SIZE = 512;
/** Limit on the PAX records and long names of one entry. Real ones take a few hundred bytes. */
const EXTENSION_SIZE_MAX = 1 << 20;

const SIZE_AT = 124;
const SIZE_LENGTH = 12;
const CHECKSUM_AT = 148;
const CHECKSUM_LENGTH = 8;
const TYPE_AT = 156;
const MAGIC_AT = 257;

/** Header types that extend the following entry. */
const EXTENSIONS = new Set(['x', 'L', 'K', 'N']);
const GLOBAL_EXTENSION = 'g';
const HARD_LINK = '1';
/** A GNU sparse file. Its map of holes starts in the header and continues in further blocks while a flag is set. */
const SPARSE = 'S';
const MORE_HOLES_AT = 482;
const HOLES_MORE_AT = 504;
/** GNU entries that hold no file: the listing of a directory in an incremental archive, and the label of a volume. */
const METADATA = new Set(['D', 'V']);

export interface TarEntry {
  /** The name as stored, not normalized. */
  name: string;
  /** `file`, `directory`, `metadata` or another tar type. Undefined if tar-stream does not know the type. */
  type: string | undefined;
  /** The name of the entry that a link refers to. */
  linkName: string | undefined;
  /** Size of the content after the header. */
  sizeBytes: number;
  /** Whether the stored content omits the file's holes. */
  isSparse: boolean;
}

/** Returns whether `bytes` starts with a tar header. The V7 format has no magic, so its checksum is used. */
export function isTarStart(bytes: Uint8Array): boolean {
  if (bytes.length < TAR_BLOCK_SIZE) return false;
  const magic = Buffer.from(bytes.subarray(MAGIC_AT, MAGIC_AT + 5)).toString('latin1');
  return magic === 'ustar' || (bytes[0] !== 0 && isChecksumRight(bytes));
}

/** The checksum is the sum of all bytes, with its own field read as spaces. Some old writers sum signed bytes. */
function isChecksumRight(block: Uint8Array): boolean {
  let unsigned = 0;
  let signed = 0;
  for (let at = 0; at < TAR_BLOCK_SIZE; at++) {
    const byte = at >= CHECKSUM_AT && at < CHECKSUM_AT + CHECKSUM_LENGTH ? 0x20 : block[at]!;
    unsigned += byte;
    signed += byte > 127 ? byte - 256 : byte;
  }
  const stored = decodeNumber(block.subarray(CHECKSUM_AT, CHECKSUM_AT + CHECKSUM_LENGTH));
  return stored === unsigned || stored === signed;
}

/** Decodes octal digits padded with spaces or NULs, or base 256 after a byte 0x80. Returns undefined if malformed. */
function decodeNumber(field: Uint8Array): number | undefined {
  if (field[0] === 0x80) {
    const value = field.subarray(1).reduce((sum, byte) => sum * 256 + byte, 0);
    return Number.isSafeInteger(value) ? value : undefined;
  }
  const text = Buffer.from(field).toString('latin1');
  const digits = /^ *([0-7]*)[ \0]*$/.exec(text)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits || '0', 8);
}

/**
 * Reads the headers of the next entry and leaves `input` at the start of its content. Returns undefined after the zero
 * block that ends the archive.
 */
export async function readTarEntry(input: ChunkReader, archive: Archive): Promise<TarEntry | undefined> {
  const began = input.position;
  const where = archive.at(began);
  const corrupt: Corrupt = (what, cause) =>
    archive.corrupt('bundle.tar', `${what} at ${began} of the archive`, { where, cause });
  const blocks: Uint8Array[] = [];
  const extensions = new Set<string>();
  let extensionBytes = 0;
  for (;;) {
    const block = (await takeBlocks(input, archive, TAR_BLOCK_SIZE)).slice();
    if (block.every((byte) => byte === 0)) {
      if (blocks.length > 0) throw corrupt('the archive ends after the extension headers of an entry');
      return undefined;
    }
    if (!isChecksumRight(block)) throw corrupt('the header of an entry does not match its checksum');
    const sizeBytes = decodeNumber(block.subarray(SIZE_AT, SIZE_AT + SIZE_LENGTH));
    if (sizeBytes === undefined) throw corrupt('the header of an entry has an impossible size');
    const type = String.fromCharCode(block[TYPE_AT]!);
    if (!EXTENSIONS.has(type) && type !== GLOBAL_EXTENSION) {
      blocks.push(block);
      if (type === SPARSE) await passHoles(input, archive, block[MORE_HOLES_AT]!);
      return decodeEntry(blocks, { sizeBytes, type, corrupt });
    }
    extensionBytes += TAR_BLOCK_SIZE + sizeBytes;
    if (extensionBytes > EXTENSION_SIZE_MAX) throw corrupt('an entry has too many records');
    if (extensions.has(type)) throw corrupt('an entry has two sets of records');
    if (type !== GLOBAL_EXTENSION) extensions.add(type);
    const content = (await takeBlocks(input, archive, sizeBytes)).slice();
    if (type === 'x' || type === GLOBAL_EXTENSION) {
      const problem = problemOfRecords(content.subarray(0, sizeBytes), type === GLOBAL_EXTENSION);
      if (problem) throw corrupt(problem);
    }
    // Global records are ignored. Git stores a comment there; records that affect entries were rejected above.
    if (type !== GLOBAL_EXTENSION) blocks.push(block, content);
  }
}

/** Skips the continuation blocks of a sparse map, which the entry's size does not include. */
async function passHoles(input: ChunkReader, archive: Archive, hasMore: number): Promise<void> {
  for (let more = hasMore; more !== 0;)
    more = (await takeBlocks(input, archive, TAR_BLOCK_SIZE))[HOLES_MORE_AT]!;
}

/** Reads `size` bytes and the padding of their last block. */
async function takeBlocks(input: ChunkReader, archive: Archive, size: number): Promise<Uint8Array> {
  const length = Math.ceil(size / TAR_BLOCK_SIZE) * TAR_BLOCK_SIZE;
  const bytes = await input.take(length);
  if (bytes.length === length) return bytes;
  const { offset } = archive.at(input.position);
  throw archive.truncated(
    input.position % TAR_BLOCK_SIZE === 0 && bytes.length === 0
      ? 'without the blocks that end a tar archive'
      : 'within the header of an entry',
    offset!,
  );
}

/**
 * Returns the reason why PAX records are invalid, or undefined if they are valid. Each record must have the form
 * `LENGTH KEY=VALUE\n`. Gaps between records and repeated keys are not allowed.
 */
function problemOfRecords(bytes: Uint8Array, isGlobal: boolean): string | undefined {
  const keys = new Set<string>();
  for (let at = 0; at < bytes.length;) {
    const head = /^([1-9]\d{0,6}) ([^=\n\0]+)=/.exec(
      Buffer.from(bytes.subarray(at, at + 300)).toString('latin1'),
    );
    const length = Number(head?.[1]);
    if (!head || length < head[0].length + 1 || bytes[at + length - 1] !== 0x0a)
      return 'a PAX record is malformed';
    const key = head[2]!;
    if (keys.has(key)) return `the PAX record ${JSON.stringify(key)} comes twice`;
    keys.add(key);
    if (isGlobal && (key === 'path' || key === 'size' || key === 'linkpath' || key.startsWith('GNU.sparse')))
      return `a PAX record gives all entries one ${JSON.stringify(key)}`;
    at += length;
  }
  return undefined;
}

type Corrupt = (what: string, cause?: unknown) => Error;

const PAX_SIZE = /^\d{1,16}$/;

async function decodeEntry(
  blocks: readonly Uint8Array[],
  { sizeBytes, type, corrupt }: { sizeBytes: number; type: string; corrupt: Corrupt },
): Promise<TarEntry> {
  let headers: Header;
  try {
    headers = await decodeHeaders(Buffer.concat(blocks));
  } catch (error) {
    throw corrupt(`a header does not decode (${(error as Error).message})`, error);
  }
  const records = (headers.pax ?? {}) as Record<string, string>;
  if (records['size'] !== undefined && !PAX_SIZE.test(records['size']))
    throw corrupt('a PAX record gives an impossible size');
  const size = records['size'] === undefined ? sizeBytes : Number(records['size']);
  if (size !== headers.size) throw corrupt('the size of an entry can be read in two ways');
  // The V7 format marks a directory only by a trailing slash.
  const isOldDirectory = headers.type === 'file' && headers.name.endsWith('/');
  const typeName = isOldDirectory ? 'directory' : (headers.type ?? undefined);
  return {
    name: headers.name,
    type: METADATA.has(type) ? 'metadata' : typeName,
    linkName: headers.linkname ?? undefined,
    // A hard link has no content, but some writers store the size of the link's target in its header.
    sizeBytes: type === HARD_LINK ? 0 : size,
    isSparse: type === SPARSE || Object.keys(records).some((key) => key.startsWith('GNU.sparse')),
  };
}

/** Accepts the V7 format, which has no magic. The option is missing from tar-stream's type declarations. */
const ANY_FORMAT: object = { allowUnknownFormat: true };

/** Decodes the header blocks of one entry with tar-stream. */
function decodeHeaders(blocks: Uint8Array): Promise<Header> {
  return new Promise((resolve, reject) => {
    const decoder = extract(ANY_FORMAT);
    decoder.on('entry', (headers) => {
      resolve(headers);
      decoder.destroy();
    });
    decoder.on('error', reject);
    decoder.write(blocks);
  });
}

/**
 * Reads the header of a tar entry with its PAX records and GNU long names. The tar-stream package decodes names and
 * applies the records. This module checks block boundaries and sizes itself, because tar-stream drops malformed PAX
 * records, continues into a concatenated archive, and loses its position at a hard link that has a size.
 */
import { extract, type Header } from 'tar-stream';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';

export const TAR_BLOCK_SIZE = 512;
/** Limit on the PAX records, long names and map of holes of one entry. Real ones take a few hundred bytes. */
export const EXTENSION_SIZE_MAX = 4 << 20;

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
const HEADER_MAP = { start: 386, flagAt: 482 };
const BLOCK_MAP = { start: 0, flagAt: 504 };
const SPARSE_SIZE_AT = 483;
/** PAX records that decide which bytes belong to which file. */
const FRAMING_KEYS = new Set(['path', 'size', 'linkpath']);
/** Room for the length and the key of a PAX record. A key can hold the escaped name of an extended attribute. */
const RECORD_HEAD_SIZE = 1024;
/** GNU entries that hold no file: the listing of a directory in an incremental archive, and the label of a volume. */
const METADATA = new Set(['D', 'V']);

/** The layout of a file that is stored without its holes. A number that is missing or malformed is NaN. */
export interface SparseHeader {
  /** Size of the file with its holes. */
  sizeBytes: number;
  /** Offset and size of each stored region, in turn. Undefined if the map is at the start of the content. */
  map: number[] | undefined;
}

type PaxRecord = [key: string, value: string];

export interface TarEntry {
  /** The name as stored, not normalized. */
  name: string;
  /** `file`, `directory`, `metadata` or another tar type. Undefined if tar-stream does not know the type. */
  type: string | undefined;
  /** The name of the entry that a link refers to. */
  linkName: string | undefined;
  /** Size of the content after the header. */
  sizeBytes: number;
  /** Set if the stored content omits the file's holes. */
  sparse: SparseHeader | undefined;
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
  let records: PaxRecord[] = [];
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
      const sparse = type === SPARSE ? await readGnuMap(input, archive, block) : decodePaxMap(records);
      return { ...(await decodeEntry(blocks, { sizeBytes, type, corrupt })), sparse };
    }
    extensionBytes += TAR_BLOCK_SIZE + sizeBytes;
    if (extensionBytes > EXTENSION_SIZE_MAX) throw tooManyRecords(archive);
    if (extensions.has(type)) throw corrupt('an entry has two sets of records');
    if (type !== GLOBAL_EXTENSION) extensions.add(type);
    const content = (await takeBlocks(input, archive, sizeBytes)).slice();
    if (type === 'x' || type === GLOBAL_EXTENSION) {
      const decoded = decodeRecords(content.subarray(0, sizeBytes), corrupt);
      checkRecords(decoded, type === GLOBAL_EXTENSION, corrupt);
      if (type === 'x') records = decoded;
    }
    // Global records are ignored. Git stores a comment there; records that affect entries were rejected above.
    if (type !== GLOBAL_EXTENSION) blocks.push(block, content);
  }
}

/** Returns the error for an entry that exceeds {@link EXTENSION_SIZE_MAX}. */
export function tooManyRecords(archive: Archive): Error {
  return archive.bomb(`the records or the map of holes of an entry exceed ${EXTENSION_SIZE_MAX >> 20} MiB`);
}

/** Reads the map of an old GNU sparse file. The entry's size does not include its continuation blocks. */
async function readGnuMap(input: ChunkReader, archive: Archive, header: Uint8Array): Promise<SparseHeader> {
  const numberAt = (block: Uint8Array, at: number): number =>
    decodeNumber(block.subarray(at, at + SIZE_LENGTH)) ?? Number.NaN;
  const began = input.position;
  const map: number[] = [];
  let block = header;
  for (let layout = HEADER_MAP; ; layout = BLOCK_MAP) {
    for (let at = layout.start; at < layout.flagAt && block[at] !== 0; at += 2 * SIZE_LENGTH)
      map.push(numberAt(block, at), numberAt(block, at + SIZE_LENGTH));
    if (block[layout.flagAt] === 0) return { sizeBytes: numberAt(header, SPARSE_SIZE_AT), map };
    if (input.position - began >= EXTENSION_SIZE_MAX) throw tooManyRecords(archive);
    block = await takeBlocks(input, archive, TAR_BLOCK_SIZE);
  }
}

/** Returns the layout that PAX records give a sparse file. Version 0.0 repeats two records, and 0.1 has one list. */
function decodePaxMap(records: readonly PaxRecord[]): SparseHeader | undefined {
  const sparse = records.filter(([key]) => key.startsWith('GNU.sparse.'));
  if (sparse.length === 0) return undefined;
  const values = new Map(sparse);
  const sizeBytes = Number(values.get('GNU.sparse.realsize') ?? values.get('GNU.sparse.size'));
  const version = `${values.get('GNU.sparse.major')}.${values.get('GNU.sparse.minor')}`;
  if (version === '1.0') return { sizeBytes, map: undefined };
  const lists = sparse.filter(([key]) => /\.(?:offset|numbytes|map)$/.test(key));
  return { sizeBytes, map: lists.flatMap(([, value]) => value.split(',').map(Number)) };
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

/** Decodes PAX records. Each must have the form `LENGTH KEY=VALUE\n`, with no gap before the next. */
function decodeRecords(bytes: Uint8Array, corrupt: Corrupt): PaxRecord[] {
  const text = Buffer.from(bytes).toString('latin1');
  const records: PaxRecord[] = [];
  for (let at = 0; at < text.length;) {
    const head = /^([1-9]\d{0,6}) ([^=\n\0]+)=/.exec(text.slice(at, at + RECORD_HEAD_SIZE));
    const length = Number(head?.[1]);
    if (!head || length < head[0].length + 1 || text[at + length - 1] !== '\n')
      throw corrupt('a PAX record is malformed');
    records.push([head[2]!, text.slice(at + head[0].length, at + length - 1)]);
    at += length;
  }
  return records;
}

/** Rejects records that give an entry two names or sizes, or give all entries the same. */
function checkRecords(records: readonly PaxRecord[], isGlobal: boolean, corrupt: Corrupt): void {
  const keys = new Set<string>();
  for (const [key] of records) {
    const isFraming = FRAMING_KEYS.has(key);
    if (isFraming && keys.has(key)) throw corrupt(`the PAX record ${JSON.stringify(key)} comes twice`);
    if (isGlobal && (isFraming || key.startsWith('GNU.sparse')))
      throw corrupt(`a PAX record gives all entries one ${JSON.stringify(key)}`);
    keys.add(key);
  }
}

type Corrupt = (what: string, cause?: unknown) => Error;

const PAX_SIZE = /^\d{1,16}$/;

async function decodeEntry(
  blocks: readonly Uint8Array[],
  { sizeBytes, type, corrupt }: { sizeBytes: number; type: string; corrupt: Corrupt },
): Promise<Omit<TarEntry, 'sparse'>> {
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
  const storedType = type === SPARSE ? 'file' : (headers.type ?? undefined);
  const typeName = isOldDirectory ? 'directory' : storedType;
  return {
    name: records['GNU.sparse.name'] ?? headers.name,
    type: METADATA.has(type) ? 'metadata' : typeName,
    linkName: headers.linkname ?? undefined,
    // A hard link has no content, but some writers store the size of the link's target in its header.
    sizeBytes: type === HARD_LINK ? 0 : size,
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

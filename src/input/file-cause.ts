/** Detects problems that explain all findings in a file: added text, converted line endings, truncation, or a wrong file type. */
import { createHash } from 'node:crypto';
import { openFile, readAt, type Source } from '../base/fs/source.ts';
import { argument, sh, type ShellText } from '../base/text/shell.ts';
import { textStart } from '../base/text/text-start.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, type ErrorCode, ToolError } from '../errors.ts';
import { containerOfName } from '../format/archive/container.ts';
import { hasTrailer, TRAILER_SIZE } from '../format/backup/trailer.ts';
import type { BoltFile } from '../format/bolt/file.ts';
import {
  HEADER_SIZE,
  PAGE_BRANCH,
  PAGE_HEADER,
  PAGE_LEAF,
  PAGE_META,
  PAGE_SIZE_MIN,
} from '../format/bolt/layout.ts';
import { hasMagic, isPageSize, prefixSizeOf } from '../format/bolt/meta.ts';
import { SECTOR_SIZE } from '../format/wal/layout.ts';
import { openDatabase } from '../store/database.ts';
import { BUCKETS } from '../store/schema/buckets.ts';
import { step, type Step } from '../base/text/step.ts';

const CR = 0x0d;
const LF = 0x0a;
const CHUNK_SIZE = 64 << 10;

interface SuspectFile {
  path: string;
  /** Whether the file was unpacked from an archive. Hints cannot suggest a shell command for such a file. */
  isUnpacked: boolean;
  /** Whether the file lies in a member directory. It is then data of etcd, whatever it holds. */
  isOfMember?: boolean;
}

/**
 * Throws `backup.prefix` if lines of text precede the database, and `backup.crlf` if a CR was inserted before every LF.
 * Reading stops at the first LF without a CR.
 */
export async function assertBinaryCopy({ path, isUnpacked }: SuspectFile, pacer: Pacer): Promise<void> {
  using source = openFile(path);
  const hintFor = (what: string, command: ShellText): Step =>
    isUnpacked
      ? step(`remove ${what} from the extracted file`, sh`${command} < FILE > NEW`)
      : step(`remove ${what}`, sh`${command} < ${argument(path)} > NEW`);
  const prefixSize = prefixSizeOf(source);
  if (prefixSize > 0)
    throw new CorruptError(
      'backup.prefix',
      `${path} has ${prefixSize} bytes of text before the database: a redirection (2>&1) has probably added a message`,
      { where: { file: path, offset: 0 }, hint: hintFor('the text', sh`tail -c +${prefixSize + 1}`) },
    );
  if (!hasMagic(source)) return;
  const count = await countCrlf(source, pacer);
  const size = source.size - count;
  if (count === 0 || !(hasTrailer(size) || size % PAGE_SIZE_MIN === 0)) return;
  const isConfirmed = hasTrailer(size) && (await matchesDigestWithoutCr(source, size, pacer));
  const remove = sh`perl -pe 's/\\r\\n/\\n/'`;
  throw new CorruptError(
    'backup.crlf',
    `${path} has a CR before each of its ${count} LF bytes: a terminal (kubectl exec -t, ssh -t) or a text transfer converted it${isConfirmed ? '; without them its SHA-256 matches' : ''}`,
    {
      where: { file: path },
      hint: hintFor('the CR bytes', remove),
    },
  );
}

/** Returns whether the first sector is zero. No compression or encryption begins like that. */
export function beginsWithZeros(path: string): boolean {
  using source = openFile(path);
  return readAt(source, 0, Math.min(SECTOR_SIZE, source.size)).every((byte) => byte === 0);
}

/** Yields the file in chunks that never split a CRLF pair. */
async function* readChunks(source: Source, pacer: Pacer): AsyncGenerator<Buffer> {
  for (let at = 0; at < source.size;) {
    const chunk = Buffer.from(readAt(source, at, Math.min(CHUNK_SIZE, source.size - at)));
    const length = chunk.length > 1 && chunk.at(-1) === CR ? chunk.length - 1 : chunk.length;
    yield chunk.subarray(0, length);
    at += length;
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
}

/** Returns the number of CRLF pairs, or 0 if any LF has no CR. */
async function countCrlf(source: Source, pacer: Pacer): Promise<number> {
  let count = 0;
  for await (const chunk of readChunks(source, pacer)) {
    for (let at = chunk.indexOf(LF); at >= 0; at = chunk.indexOf(LF, at + 1)) {
      if (chunk[at - 1] !== CR) return 0;
      count++;
    }
  }
  return count;
}

/**
 * Returns whether the SHA-256 trailer matches once each CRLF is converted back to LF. `size` is the size of the file
 * after that conversion.
 */
async function matchesDigestWithoutCr(source: Source, size: number, pacer: Pacer): Promise<boolean> {
  const hash = createHash('sha256');
  let remaining = size - TRAILER_SIZE;
  let stored = '';
  for await (const chunk of readChunks(source, pacer)) {
    const original = chunk.toString('latin1').replaceAll('\r\n', '\n');
    hash.update(original.slice(0, remaining), 'latin1');
    stored += original.slice(remaining);
    remaining = Math.max(0, remaining - original.length);
  }
  return hash.digest().toString('latin1') === stored;
}

/** Page size of bbolt on almost every host. */
const USUAL_PAGE_SIZE = 4096;
const PAGE_TYPES = [PAGE_BRANCH, PAGE_LEAF, PAGE_META];

/**
 * Returns whether a file without a valid meta page was a database: it begins with zeros or with the header of a meta
 * page, or has a page that carries its own number.
 */
export async function hasDatabaseRemains(path: string, pacer: Pacer): Promise<boolean> {
  using source = openFile(path);
  const start = readAt(source, 0, Math.min(source.size, 2 * USUAL_PAGE_SIZE));
  if (hasMagic(source) || start.every((byte) => byte === 0)) return true;
  for (let at = 0; at + HEADER_SIZE <= source.size; at += USUAL_PAGE_SIZE) {
    const { id, flags } = PAGE_HEADER.decode(readAt(source, at, HEADER_SIZE));
    const isPlaced = at === 0 ? id === 0n : id > 0n && isPageSize(at / Number(id));
    if (isPlaced && PAGE_TYPES.includes(flags)) return true;
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return false;
}

/** Number of etcd's bucket names, such as `meta`, that another program may use by chance. */
const SHARED_NAMES_MAX = 2;

/** Throws `kind.unknown` for the bbolt database of another program. */
export function assertEtcdBuckets(bolt: BoltFile): void {
  const labels = bolt.buckets().map(({ label }) => label);
  const foreign = labels.filter((label) => !(BUCKETS as readonly string[]).includes(label));
  if (labels.includes('key') || foreign.length === 0 || labels.length - foreign.length > SHARED_NAMES_MAX)
    return;
  const file = bolt.source.name;
  const message = `${file} is a bbolt database of another program, with bucket ${JSON.stringify(foreign[0])}`;
  throw new ToolError('kind.unknown', message, {
    where: { file },
    hint: 'pass a backup of etcd, or its database member/snap/db',
  });
}

/** Returns the error for a file that holds no remains of a database. */
export function foreignFile(path: string): ToolError {
  using source = openFile(path);
  const text = textStart(source);
  const named = containerOfName(path)?.what;
  const message = named
    ? `${path} is named like ${named}, but its start is damaged or encrypted`
    : `${path} is not a backup or a database of etcd${text ? `, but ${text}` : ''}`;
  return new ToolError('kind.unknown', message, {
    where: { file: path },
    hint: 'use another backup, and check whether the job that creates it has failed, or encrypts it',
    affects: 'format',
  });
}

/** Returns the error for a file that ends before the high-water mark of its database. Sizes are in bytes. */
export function truncatedFile(file: string, sizes: { found: number; expected: number }): CorruptError {
  const { found, expected } = sizes;
  const message = `${file} is truncated: ${expected - found} of the database's ${expected} bytes are missing`;
  return new CorruptError('backup.size', message, {
    where: { file, offset: found },
    hint: 'if it is a copy, fetch it again',
  });
}

/**
 * Returns a fault of the file as a whole, which explains any failure to read it. Reads only the start of a database.
 * Returns undefined if there is no such fault, or if the file cannot be read.
 */
export async function findFileCause(file: SuspectFile, pacer: Pacer): Promise<ToolError | undefined> {
  const { path, isOfMember } = file;
  try {
    await assertBinaryCopy(file, pacer);
    using database = openDatabase(path);
    const { source, bolt, endDamage } = database;
    if (source.size < bolt.sizeBytes)
      return truncatedFile(path, { found: source.size, expected: bolt.sizeBytes });
    if (isOfMember) return undefined;
    assertEtcdBuckets(bolt);
    return endDamage && new CorruptError(endDamage.code, endDamage.message, endDamage);
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    if (error.code !== 'bolt.meta.none') return WHOLE_FILE_CODES.includes(error.code) ? error : undefined;
    // The reader has recognised another format.
    if (error.affects === 'format') return new ToolError('kind.unknown', error.message, error);
    return isOfMember || (await hasDatabaseRemains(path, pacer)) ? error : foreignFile(path);
  }
}

const WHOLE_FILE_CODES: readonly ErrorCode[] = ['backup.prefix', 'backup.crlf', 'kind.empty', 'kind.unknown'];

/**
 * Expands tar entries that are stored without their holes. The forms are those of "Sparse Formats" in the manual of GNU
 * tar: old GNU, and PAX 0.0, 0.1 and 1.0. bsdtar writes the last one.
 */
import type { Archive } from './archive.ts';
import { ChunkReader } from './chunk-reader.ts';
import { PartContent } from './part-content.ts';
import { EXTENSION_SIZE_MAX, type SparseHeader, TAR_BLOCK_SIZE, tooManyRecords } from './tar-header.ts';

const ZEROS = new Uint8Array(1 << 20);

/** A part of a file that is stored. */
interface Region {
  offset: number;
  sizeBytes: number;
}

/** The content of an entry, and the reader that it consumes. */
interface EntryContent {
  content: PartContent;
  input: ChunkReader;
}

/** Returns the content with its holes, or undefined if the map does not describe the stored bytes. */
export async function expandHoles(
  stored: PartContent,
  header: SparseHeader,
  archive: Archive,
): Promise<EntryContent | undefined> {
  const data = new ChunkReader(stored.chunks);
  const regions = decodeRegions(header.map ?? (await readLeadingMap(data, archive)), header.sizeBytes);
  const dataBytes = regions?.reduce((sum, region) => sum + region.sizeBytes, 0);
  if (!regions || dataBytes !== stored.sizeBytes! - data.position) return undefined;
  const input = new ChunkReader(fillHoles(data, regions, archive));
  const content = new PartContent(input, { archive, name: stored.name, sizeBytes: header.sizeBytes });
  return { content, input };
}

/** Reads the map of PAX 1.0: a count of regions, then their offsets and sizes. Each number has its own line. */
async function readLeadingMap(data: ChunkReader, archive: Archive): Promise<number[]> {
  const numbers: number[] = [];
  let rest = '';
  while (numbers.length <= 2 * (numbers[0] ?? 0)) {
    if (data.position >= EXTENSION_SIZE_MAX) throw tooManyRecords(archive);
    const block = await data.take(TAR_BLOCK_SIZE);
    const lines = `${rest}${Buffer.from(block).toString('latin1')}`.split('\n');
    rest = lines.pop()!;
    if (lines.length === 0) return [Number.NaN];
    numbers.push(...lines.map(Number));
  }
  return numbers.slice(1, 1 + 2 * numbers[0]!);
}

/** Returns the regions of a map, and an empty one at the end of the file. Returns undefined unless they are in order. */
function decodeRegions(map: readonly number[], fileBytes: number): Region[] | undefined {
  const numbers = [...map, fileBytes, 0];
  const isValid = numbers.every((value) => Number.isSafeInteger(value) && value >= 0);
  if (!isValid || numbers.length % 2 !== 0) return undefined;
  const regions: Region[] = [];
  let end = 0;
  for (let at = 0; at < numbers.length; at += 2) {
    const region = { offset: numbers[at]!, sizeBytes: numbers[at + 1]! };
    if (region.offset < end) return undefined;
    regions.push(region);
    end = region.offset + region.sizeBytes;
  }
  return regions;
}

/** Yields the regions and the zeros between them. The zeros count against the limits of the archive. */
async function* fillHoles(
  data: ChunkReader,
  regions: readonly Region[],
  archive: Archive,
): AsyncGenerator<Uint8Array> {
  let position = 0;
  for (const { offset, sizeBytes } of regions) {
    while (position < offset) {
      const zeros = ZEROS.subarray(0, offset - position);
      archive.countBytes(zeros.length);
      position += zeros.length;
      yield zeros;
    }
    while (position < offset + sizeBytes) {
      // The regions add up to the stored size, and a truncated entry throws.
      const chunk = (await data.some(offset + sizeBytes - position))!;
      position += chunk.length;
      yield chunk;
    }
  }
}

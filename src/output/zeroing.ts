/**
 * Zeroes the free pages of a received backup, because they hold deleted values. A page is free if the walk of `verify` has not
 * reached it, which covers pending pages and needs no stored freelist. bbolt pads its live pages with zeros itself.
 */
import { compareBytes } from '../base/bytes/order.ts';
import { findNonzeroByte } from '../base/fs/chunks.ts';
import { openFile, readAt, type Source } from '../base/fs/source.ts';
import { startSha256 } from '../base/hash/sha256.ts';
import { Pacer } from '../base/work/pacer.ts';
import { countsAsDamage } from '../check/outcome.ts';
import { type CheckOptions, verify } from '../check/verify.ts';
import type { Context } from '../context.ts';
import { TRAILER_SIZE } from '../format/backup/trailer.ts';
import type { BoltFile } from '../format/bolt/file.ts';
import { encodeMetaPage } from '../format/bolt/meta.ts';
import { type NewFile, readBackMismatch, writeTrailer } from '../store/new-file.ts';
import { assertSameRows, RowHash } from '../store/rewrite.ts';

const CHUNK_SIZE = 256 << 10;

/** Follows the check of one backup, and then zeroes the pages that the check has found free. */
export class FreePageZeroing {
  readonly #rowHash = new RowHash();
  #bolt: BoltFile | undefined;

  /** The options that the check needs. */
  readonly checks: Pick<CheckOptions, 'follower' | 'rowHash'> = {
    rowHash: this.#rowHash,
    follower: { begin: (bolt) => void (this.#bolt = bolt), leaf() {} },
  };

  /**
   * Changes the file in place, without a sync, and returns its new SHA-256. Returns undefined if no byte had to change. Call it
   * only if the check has found no damage. Throws `CorruptError` unless the zeros and the same rows read back.
   */
  async run(file: NewFile, { signal, progress }: Context): Promise<Uint8Array | undefined> {
    const { disk, fd, path } = file;
    const bolt = this.#bolt!;
    using source = openFile(path);
    const sink = progress?.('zeroing free pages', { isPreparation: true });
    let isChanged = false;
    for await (const { offset, bytes } of findStaleBytes(
      source,
      bolt,
      new Pacer({ signal, progress: sink }),
    )) {
      disk.write(fd, bytes, offset);
      isChanged = true;
    }
    if (!isChanged) return undefined;

    const databaseSize = source.size - TRAILER_SIZE;
    using digest = startSha256({ path, length: databaseSize });
    const stale = await findStaleBytes(source, bolt, new Pacer({ signal })).next();
    const rowHash = new RowHash();
    const { findings } = await verify(path, { layers: ['pages'], rowHash, signal, progress: sink });
    if (!stale.done || findings.some(countsAsDamage)) throw readBackMismatch(path, 'backup.digest');
    assertSameRows(path, { read: rowHash, written: this.#rowHash });
    const sha256 = await digest.result;
    writeTrailer(file, sha256, databaseSize);
    return sha256;
  }
}

/** Yields the writes that the file still needs. Each is valid until the next. */
async function* findStaleBytes(
  source: Source,
  bolt: BoltFile,
  pacer: Pacer,
): AsyncGenerator<{ offset: number; bytes: Uint8Array }, void> {
  const { live, slots, pageSize } = bolt.metas;
  // The older meta page must not lead to zeros. etcd itself sends the live state in both.
  const { page, txid } = slots[1 - live.page]!.meta!;
  const older = encodeMetaPage({ ...live, page, txid });
  if (compareBytes(readAt(source, page * pageSize, pageSize), older) !== 0)
    yield { offset: page * pageSize, bytes: older };

  const buffer = new Uint8Array(CHUNK_SIZE);
  for (const { from, to } of listUnused(bolt, source.size - TRAILER_SIZE)) {
    for (let offset = from; offset < to; offset += CHUNK_SIZE) {
      if (pacer.isDue()) await pacer.yieldIfDue(offset, source.size);
      const bytes = buffer.subarray(0, Math.min(CHUNK_SIZE, to - offset));
      source.readInto(offset, bytes);
      if (findNonzeroByte(bytes) >= 0) yield { offset, bytes: bytes.fill(0) };
    }
  }
}

/** Yields the byte ranges of the free pages, and of those above the high-water mark. */
function* listUnused(bolt: BoltFile, databaseSize: number): Generator<{ from: number; to: number }> {
  const { pageSize } = bolt.live;
  for (const { id, count } of bolt.claims.freeRuns())
    yield { from: id * pageSize, to: (id + count) * pageSize };
  yield { from: bolt.sizeBytes, to: databaseSize };
}

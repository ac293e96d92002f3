/**
 * Makes the databases of the members as copies of a file: of the input, or of the first member. All copies are made at the
 * same time.
 */
import { type FileSource, openFile } from '../../../base/fs/source.ts';
import type { Disk } from '../../../base/fs/disk.ts';
import { compareBytes, latin1 } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { awaitAll } from '../../../base/work/together.ts';
import type { BoltFile } from '../../../format/bolt/file.ts';
import type { PageRun } from '../../../format/bolt/free-pages.ts';
import { encodeMetaPage } from '../../../format/bolt/meta.ts';
import { assertSpace, type MemberTarget, spaceNeeds } from '../../../output/member-target.ts';
import {
  copyAndCompare,
  createFiles,
  editFile,
  fillWithWholeCopy,
  type NewFile,
  readBackMismatch,
  RecordedWrites,
  verifyWrittenCopy,
  whileSyncing,
} from '../../../store/new-file.ts';
import type { Edits } from '../../../store/rewrite.ts';
import type { RequiredDigest, SnapshotFacts } from './source.ts';

/** The staged database of a member. */
export interface DatabaseOutput {
  disk: Disk;
  path: string;
  target: MemberTarget;
}

export type DatabaseOutputs = [DatabaseOutput, ...DatabaseOutput[]];

const ZEROS = new Uint8Array(256 << 10);

/** Copies the finished database of the first member to the others, and verifies them. Throws `restore.space`. */
export async function copyToOthers([first, ...others]: DatabaseOutputs, pacer: Pacer): Promise<void> {
  using source = openFile(first.path);
  assertSpace(spaceNeeds(others, source.size));
  if (others.length > 0) pacer.step('copying to the other members');
  await createFiles(others, (files) =>
    awaitAll(files.map((file, i) => copyAndCompare(file, source, i === 0 ? pacer : pacer.withoutProgress()))),
  );
}

/** Copies the input into all files, and verifies them. It also checks the SHA-256 of the input. */
export async function copyInput(
  files: readonly NewFile[],
  { source, digest }: { source: FileSource; digest: RequiredDigest },
  pacer: Pacer,
): Promise<void> {
  const [first, ...others] = files as [NewFile, ...NewFile[]];
  const copyFirst = async (): Promise<void> => {
    using check = digest.followCopy(first.path);
    await fillWithWholeCopy(first, source, pacer);
    const [isProven] = await awaitAll([digest.isProvenBy(check), first.disk.startDataSync(first.fd)]);
    if (isProven) return;
    // A mismatch does not show whether the input or the disk is at fault.
    digest.start();
    await verifyWrittenCopy(first, { source, sizeBytes: source.size }, pacer);
    await digest.assertGood();
  };
  await awaitAll([copyFirst(), ...others.map((file) => copyAndCompare(file, source, pacer))]);
}

interface Conversion {
  /** The input. */
  bolt: BoltFile;
  /** Whether all buckets of `bolt` were walked, so that its free pages are known. */
  isWalked: boolean;
  facts: SnapshotFacts;
  edits: Edits;
  pacer: Pacer;
}

/**
 * Turns a verified copy of the input into the database of a member, syncs it, and returns its size. The edits are one appended
 * transaction. Nothing else remains of the old cluster: both meta pages name the new state, and all free pages are zeros, because
 * they hold deleted values and former members.
 */
export async function convertCopy(file: NewFile, conversion: Conversion): Promise<number> {
  const { disk, fd, path } = file;
  const { bolt, isWalked, pacer } = conversion;
  const { pageSize } = bolt.live;
  const edits = withRemovals(conversion.edits, conversion.facts);
  const eachPiece = async (
    runs: Iterable<PageRun>,
    visit: (zeros: Uint8Array, offset: number) => void,
  ): Promise<void> => {
    for (const { id, count } of isWalked ? runs : []) {
      const end = (id + count) * pageSize;
      for (let offset = id * pageSize; offset < end; offset += ZEROS.length) {
        visit(ZEROS.subarray(0, end - offset), offset);
        if (pacer.isDue()) await pacer.yieldIfDue();
      }
    }
  };
  const erase = (runs: Iterable<PageRun>): Promise<void> =>
    eachPiece(runs, (zeros, offset) => disk.write(fd, zeros, offset));
  disk.truncate(fd, bolt.sizeBytes);
  await erase(bolt.claims.freeRuns());
  // The commit would wait for the zeros on the main thread.
  await disk.startDataSync(fd);

  const writes = new RecordedWrites(disk);
  const released: PageRun[] = [];
  const meta = await editFile({ disk: writes.disk, path }, edits, {
    pacer,
    onReleased: (runs) => released.push(...runs),
  });
  const older = { ...meta, page: 1 - meta.page, txid: meta.txid - 1n };
  writes.disk.write(fd, encodeMetaPage(older), older.page * pageSize);
  await erase(released);
  await whileSyncing(file, async (written) => {
    const buffer = new Uint8Array(ZEROS.length);
    for (const runs of [bolt.claims.freeRuns(), released])
      await eachPiece(runs, (zeros, offset) => {
        const found = buffer.subarray(0, zeros.length);
        written.readInto(offset, found);
        if (compareBytes(found, zeros) !== 0) throw readBackMismatch(path);
      });
  });
  if (!writes.readsBack(path, edits)) throw readBackMismatch(path);
  return meta.highWaterMark * pageSize;
}

/** Returns the same edits, with a removal for each row of a bucket that they clear. */
function withRemovals(edits: Edits, facts: SnapshotFacts): Edits {
  const result: Edits = new Map();
  for (const [label, { clear, rows = [] }] of edits) {
    const cleared = clear ? (facts.rows.get(label) ?? []) : [];
    const removals = cleared.map(({ key }) => [latin1(key), undefined] as const);
    result.set(label, { rows: new Map<string, Uint8Array | undefined>([...removals, ...rows]) });
  }
  return result;
}

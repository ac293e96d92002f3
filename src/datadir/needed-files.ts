/** Selects the snapshots and WAL segments that etcd reads when it starts from a member's database. */
import { listNames } from '../base/fs/directory.ts';
import type { Pacer } from '../base/work/pacer.ts';
import type { Finding } from '../errors.ts';
import { receivedName, parseReceivedName, parseSnapName } from '../format/snap/file.ts';
import type { Segment } from '../format/wal/reader.ts';
import type { EffectiveWal } from './effective-wal.ts';
import { readSnapDirectory } from './snap-reader.ts';
import { committedRecords, findStartSnap, type SnapPoint } from './start.ts';
import { readWal } from './wal-reading.ts';

/** The range of WAL entries, excluding overwritten ones. */
export interface WalRange {
  firstIndex: number;
  firstTerm: number;
  lastIndex: number;
  lastTerm: number;
  /** Highest index known to be committed. */
  commit: number;
}

/** Summary of a WAL. */
export interface WalSummary extends Pick<EffectiveWal, 'reader' | 'records' | 'commit'> {
  range: WalRange | undefined;
  /** The first fatal finding. */
  damage: Finding | undefined;
}

/**
 * Reads all WAL records and summarises them. Throws an `io.*` error if a segment cannot be read, for example because a
 * running server has purged it.
 */
export async function summarizeWal(segments: readonly Segment[], pacer: Pacer): Promise<WalSummary> {
  const { wal, findings } = await readWal(segments, 'check', pacer);
  const { reader, records, commit, firstTerm } = wal;
  const damage = findings.find(({ severity }) => severity === 'fatal');
  const { firstIndex, lastIndex, lastTerm } = reader;
  const range =
    firstIndex === undefined ? undefined : { firstIndex, firstTerm, lastIndex: lastIndex!, lastTerm, commit };
  return { reader, records, commit, range, damage };
}

interface Place {
  snapDir: string;
  segments: readonly Segment[];
  log: WalSummary;
  /** Last entry that the database has applied, or undefined if unknown. */
  consistentIndex: number | undefined;
}

export interface BundledFiles {
  /** File names in the snap directory, excluding the database. */
  snaps: string[];
  segments: Segment[];
}

/**
 * Returns the files that etcd needs to start. Up to 3.6, etcd starts from the newest .snap file that has a committed
 * snapshot record in the WAL. Later versions start from that record and do not need the file. All versions then replay
 * the rest of the WAL.
 */
export function chooseMemberFiles({ snapDir, segments, log, consistentIndex }: Place): BundledFiles {
  const { snaps, snapNames } = readSnapDirectory(snapDir);
  // A snapshot that is newer than the database is usable only if the leader's `.snap.db` file is present.
  const isReached = ({ index }: SnapPoint): boolean =>
    index <= (consistentIndex ?? Infinity) || snapNames.includes(receivedName(index));
  const snap = findStartSnap(snaps.filter(isReached), log);
  const begin = segments[0]?.index ?? 0;
  const start = snap?.index ?? (begin === 0 ? 0 : (committedRecords(log).at(-1)?.index ?? begin));
  const from = Math.min(start, consistentIndex ?? start);
  const first = segments.findLastIndex((segment) => segment.index <= from);
  const received = snap && snap.index > (consistentIndex ?? Infinity) ? [receivedName(snap.index)] : [];
  return {
    snaps: [...(snap ? [snap.name] : []), ...received].sort(),
    segments: segments.slice(Math.max(0, first)),
  };
}

/**
 * Returns the names of the raft snapshots beyond the end of the WAL, which show that writes are lost, and of the received
 * databases beyond the consistent index, which can hold them.
 */
export function listLaterSnaps(
  snapDir: string,
  {
    consistentIndex = 0,
    lastIndex = 0,
  }: { consistentIndex?: number | undefined; lastIndex?: number | undefined },
): string[] {
  return listNames(snapDir).filter(
    (name) =>
      (parseReceivedName(name) ?? 0) > consistentIndex || (parseSnapName(name)?.index ?? 0) > lastIndex,
  );
}

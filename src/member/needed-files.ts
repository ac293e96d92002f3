/** Selects the snapshots and WAL segments that etcd reads when it starts from a member's database. */
import { join } from 'node:path';
import { listNames } from '../bytes/disk/directory.ts';
import { openFile } from '../bytes/disk/source.ts';
import type { Pacer } from '../bytes/work/pacer.ts';
import { CorruptError, type Finding } from '../errors.ts';
import { parseSnapName, readSnapFile } from '../format/snap/file.ts';
import { WalReader, type Segment } from '../format/wal/reader.ts';
import type { SnapPoint } from './start.ts';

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
export interface LogFacts {
  reader: WalReader;
  range: WalRange | undefined;
  /** The first fatal finding. */
  damage: Finding | undefined;
}

/**
 * Reads all WAL records and summarises them. Throws an `io.*` error if a segment cannot be read, for example because a
 * running server has purged it.
 */
export async function readLogFacts(segments: readonly Segment[], pacer: Pacer): Promise<LogFacts> {
  let damage: Finding | undefined;
  const findings = (finding: Finding): void => {
    if (finding.severity === 'fatal') damage ??= finding;
  };
  const reader = new WalReader(segments, { findings });
  let firstTerm = 0;
  for (const event of reader.events()) {
    if (event.kind === 'entry' && event.index === reader.firstIndex) firstTerm = event.term;
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  const { firstIndex, lastIndex, lastTerm, state } = reader;
  const commit = state?.commit ?? 0;
  const range =
    firstIndex === undefined ? undefined : { firstIndex, firstTerm, lastIndex: lastIndex!, lastTerm, commit };
  return { reader, range, damage };
}

interface Place {
  snapDir: string;
  segments: readonly Segment[];
  log: LogFacts;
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
  const names = listNames(snapDir);
  const commit = log.reader.state?.commit ?? 0;
  const records = log.reader.snapshots.map(({ snapshot }) => snapshot).filter(({ index }) => index <= commit);
  const isNamed = (name: string): boolean => {
    const snap = parseSnapName(name);
    if (!snap || !records.some(({ index, term }) => index === snap.index && term === snap.term)) return false;
    // A snapshot that is newer than the database is usable only if the leader's `.snap.db` file is present.
    const isReached = snap.index <= (consistentIndex ?? Infinity) || names.includes(receivedName(snap));
    return isReached && isReadable(join(snapDir, name));
  };
  const name = names.findLast(isNamed);
  const snap = name === undefined ? undefined : parseSnapName(name);
  const begin = segments[0]?.index ?? 0;
  const start = snap?.index ?? (begin === 0 ? 0 : (records.at(-1)?.index ?? begin));
  const from = Math.min(start, consistentIndex ?? start);
  const first = segments.findLastIndex((segment) => segment.index <= from);
  const received = snap && snap.index > (consistentIndex ?? Infinity) ? [receivedName(snap)] : [];
  return {
    snaps: [...(name === undefined ? [] : [name]), ...received].sort(),
    segments: segments.slice(Math.max(0, first)),
  };
}

/** Returns the name of a database that was received from the leader to replace the current one. */
const receivedName = ({ index }: SnapPoint): string => `${index.toString(16).padStart(16, '0')}.snap.db`;

/** Returns whether a snapshot decodes. etcd skips damaged ones. */
function isReadable(path: string): boolean {
  using source = openFile(path);
  try {
    readSnapFile(source);
    return true;
  } catch (error) {
    if (error instanceof CorruptError) return false;
    throw error;
  }
}

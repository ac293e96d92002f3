/** `wal ls`: lists the segments of a WAL, their contents, and which of them a server would purge. */
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { FindingSink } from '../../errors.ts';
import { type EntryKind, kindOfPath } from '../../format/datadir.ts';
import type { Metadata } from '../../format/proto/memberpb.ts';
import { oldSegments } from '../../format/wal/name.ts';
import { highestIndex, type WalEvent } from '../../format/wal/reader.ts';
import type { SegmentEnd } from '../../format/wal/segment.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { openWal, walkWal } from './walk.ts';

/** Default of etcd's `--max-wals`. */
export const WALS_MAX = 5;

/** Range of entries in one segment, including overwritten ones. */
interface EntryRange {
  firstIndex: number;
  lastIndex: number;
  firstTerm: number;
  lastTerm: number;
}

export interface SegmentReport {
  name: string;
  sequence: number;
  /** Range of entries, or undefined if the segment has none. */
  entries: EntryRange | undefined;
  recordCount: number;
  sizeBytes: number;
  /** Bytes occupied by records. The rest of the file is preallocated or damaged. */
  usedBytes: number;
  end: SegmentEnd['verdict'];
  /** Whether a server would purge the segment soon after starting. */
  isOld: boolean;
}

export interface WalReport {
  walDir: string;
  metadata: Metadata | undefined;
  /** Commit index of the last hard state. */
  commit: number | undefined;
  /** Index of the last valid snapshot, or 0 if there is none. */
  snapshotIndex: number;
  segments: SegmentReport[];
  /** Other files in the WAL directory. */
  others: { name: string; kind: EntryKind; sizeBytes: number }[];
}

interface ListOptions {
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  findings: FindingSink;
}

/**
 * Lists the segments of a WAL and reports damage to `findings`. Throws an `io.` error if a file cannot be read, and
 * `backup.changing` if the WAL changes while it is read.
 */
export async function listWal(path: string, options: ListOptions, context: Context): Promise<WalReport> {
  using input = await openInput(path, { walDir: options.walDir, skipsLevelCopy: true }, context);
  input.damage.forEach(options.findings);
  return await input.withDisplayPaths(listOpened(input, input.withDisplayPaths(options.findings)));
}

async function listOpened(input: OpenedInput, findings: FindingSink): Promise<WalReport> {
  const { context } = input;
  const log = openWal(input.walFiles.walDir);
  const ranges = new Map<string, EntryRange>();
  const options = { label: `reading ${log.walDir}`, findings };
  const reader = await walkWal(log, options, context, (event) => extend(ranges, event));
  const snapshotIndex = highestIndex(reader.validSnapshots());
  const names = log.segments.map((segment) => basename(segment.path));
  const old = new Set(oldSegments(names, { walsMax: WALS_MAX, released: snapshotIndex }));
  return {
    walDir: log.walDir,
    metadata: reader.metadata,
    commit: reader.state?.commit,
    snapshotIndex,
    segments: reader.summaries.map(({ path: file, sizeBytes, readBytes, recordCount, end }, i) => ({
      name: basename(file),
      sequence: log.segments[i]!.sequence,
      entries: ranges.get(file),
      recordCount,
      sizeBytes,
      usedBytes: readBytes,
      end: end.verdict,
      isOld: old.has(basename(file)),
    })),
    others: log.others.map((name) => {
      const file = join(log.walDir, name);
      const sizeBytes = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
      return { name, kind: kindOfPath(file), sizeBytes };
    }),
  };
}

function extend(ranges: Map<string, EntryRange>, event: WalEvent): void {
  if (event.kind !== 'entry') return;
  const { index, term, at } = event;
  const range = ranges.get(at.file);
  if (!range) ranges.set(at.file, { firstIndex: index, lastIndex: index, firstTerm: term, lastTerm: term });
  else {
    range.lastIndex = index;
    range.lastTerm = term;
  }
}

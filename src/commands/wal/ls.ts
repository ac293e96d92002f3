/** `wal ls`: lists the segments of a WAL, their contents, and which of them a server would purge. */
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type EntryKind, kindOfPath } from '../../format/datadir.ts';
import { formatId } from '../../format/ids.ts';
import { oldSegments } from '../../format/wal/name.ts';
import { highestIndex, type WalEvent } from '../../format/wal/reader.ts';
import type { Context } from '../../context.ts';
import { openInput } from '../../input/input.ts';
import type { DamageOptions, Filled, RunOptions, Warned } from '../../ui/options.ts';
import { openWal, walkWal } from './walk.ts';

/** The options of `walLs`. */
export interface WalLsOptions extends RunOptions, DamageOptions {
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
}

/** The contents of a WAL directory. */
export interface WalLsResult extends Warned {
  /** The directory that was read. */
  walDir: string;
  /** Id of the member that wrote the WAL. */
  memberId: string | null;
  /** Id of its cluster. */
  clusterId: string | null;
  /** Commit index of the last hard state. */
  commitIndex: number | null;
  /** Index of the last valid raft snapshot. */
  snapshotIndex: number | null;
  /** Number of segments that a server keeps by default, besides those after the last raft snapshot. */
  keptCount: number;
  /** The segments, oldest first. */
  segments: WalSegment[];
  /** Other files in the directory. */
  otherFiles: OtherFile[];
}

/** A file of the WAL. */
export interface WalSegment {
  /** Name of the file. */
  name: string;
  /** Position of the segment in the WAL, from its name. */
  sequenceNumber: number;
  /** Index of the first entry, which may have been overwritten. */
  firstIndex: number | null;
  /** Index of the last entry. */
  lastIndex: number | null;
  /** Term of the first entry. */
  firstTerm: number | null;
  /** Term of the last entry. */
  lastTerm: number | null;
  /** Number of records of any type. */
  recordCount: number;
  /** Size of the file. */
  sizeBytes: number;
  /** Size of the records. The rest of the file is preallocated or damaged. */
  sizeInUseBytes: number;
  /** The bytes after the last record: none (`end`), zeros (`preallocated`), an unfinished write (`torn`), or damage. */
  end: 'end' | 'preallocated' | 'torn' | 'corrupt';
  /** Whether a server would purge the segment soon after starting. */
  purgeable: boolean;
}

interface OtherFile {
  /** Name of the file. */
  name: string;
  /** Its role for etcd, or `foreign`. */
  kind: EntryKind;
  /** Size of the file. */
  sizeBytes: number;
}

type EntryRange = Pick<WalSegment, 'firstIndex' | 'lastIndex' | 'firstTerm' | 'lastTerm'>;

const NO_ENTRIES: EntryRange = { firstIndex: null, lastIndex: null, firstTerm: null, lastTerm: null };
/** Default of etcd's `--max-wals`. */
const WALS_MAX = 5;

export async function walLs(
  path: string,
  { walDir, onFinding: findings }: Filled<WalLsOptions, 'onFinding'>,
  context: Context,
): Promise<WalLsResult> {
  using input = await openInput(path, { walDir, skipsLevelCopy: true }, context);
  input.damage.forEach(findings);
  const log = openWal(input.walFiles.walDir);
  const ranges = new Map<string, EntryRange>();
  const options = { label: `reading ${log.walDir}`, findings };
  const reader = await walkWal(log, options, context, (event) => extend(ranges, event));
  const snapshotIndex = highestIndex(reader.validSnapshots());
  const names = log.segments.map((segment) => basename(segment.path));
  const old = new Set(oldSegments(names, { walsMax: WALS_MAX, released: snapshotIndex }));
  return {
    walDir: log.walDir,
    memberId: reader.metadata ? formatId(reader.metadata.nodeId) : null,
    clusterId: reader.metadata ? formatId(reader.metadata.clusterId) : null,
    commitIndex: reader.state?.commit ?? null,
    snapshotIndex: snapshotIndex || null,
    keptCount: WALS_MAX,
    segments: reader.summaries.map(({ path: file, sizeBytes, readBytes, recordCount, end }, i) => ({
      name: basename(file),
      sequenceNumber: log.segments[i]!.sequence,
      ...(ranges.get(file) ?? NO_ENTRIES),
      recordCount,
      sizeBytes,
      sizeInUseBytes: readBytes,
      end: end.verdict,
      purgeable: old.has(basename(file)),
    })),
    otherFiles: log.others.map((name) => {
      const file = join(log.walDir, name);
      const sizeBytes = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
      return { name, kind: kindOfPath(file), sizeBytes };
    }),
    warnings: [],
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

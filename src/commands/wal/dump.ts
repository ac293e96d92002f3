/**
 * `wal dump`: lists WAL entries like etcd-dump-logs, starting at the newest snapshot or at a given index. Overwritten
 * entries are skipped. The command can also list every raw record. Memory use does not grow with the size of the WAL.
 */
import { join } from 'node:path';
import { findingOf, type FindingSink } from '../../errors.ts';
import type { Metadata } from '../../format/proto/memberpb.ts';
import type { HardState } from '../../format/proto/raftpb.ts';
import type { Position } from '../../format/wal/reader.ts';
import type { WalRecord } from '../../format/wal/segment.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { readSnap, readSnapDirectory, type Snap } from '../../datadir/snap-reader.ts';
import { EntriesInForce } from './effective-entries.ts';
import { contentOf, type EntryContent, type EntryType, isOneOf } from './entry.ts';
import { entryIndexOf, type RecordContent, recordContent } from './record.ts';
import { type OpenWal, openWal, walkWal } from './walk.ts';

interface WalRange {
  /** First index to include. */
  startIndex?: number | undefined;
  /** First index to exclude. */
  endIndex?: number | undefined;
}

interface LogOptions {
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  findings: FindingSink;
}

export interface WalDumpOptions extends LogOptions, WalRange {
  /** File name of the snapshot to start from instead of the newest. Ignored if `startIndex` is set. */
  snapshot?: string | undefined;
  types: readonly EntryType[];
}

/** Summary that precedes the entries. */
export interface DumpHead {
  /** Starting snapshot, or undefined if there is none or `startIndex` is set. */
  snapshot: Snap | undefined;
  metadata: Metadata | undefined;
  state: HardState | undefined;
  /** Number of entries in the range, before filtering by type. */
  entryCount: number;
  lastIndex: number | undefined;
}

/** One entry. `data` and all bytes in `content` are valid until the next entry is read. */
export interface DumpedEntry {
  term: number;
  index: number;
  data: Uint8Array;
  content: EntryContent;
}

type Answer = boolean | void | Promise<boolean | void>;

interface DumpVisitor {
  head(head: DumpHead): void;
  /** Receives an entry. Returns false to stop. */
  entry(entry: DumpedEntry): Answer;
}

/**
 * Passes each entry that was not overwritten to `visitor`. Damage is reported to `findings` and skipped. Throws an
 * `io.` error if a file cannot be read, and `backup.changing` if the WAL changes other than by an append.
 */
export async function dumpEntries(
  path: string,
  options: WalDumpOptions,
  context: Context,
  visitor: DumpVisitor,
): Promise<void> {
  using input = await openInput(path, { walDir: options.walDir, skipsLevelCopy: true }, context);
  input.damage.forEach(options.findings);
  const findings = input.withDisplayPaths(options.findings);
  await input.withDisplayPaths(visitEntries(input, { ...options, findings }, visitor));
}

async function visitEntries(
  input: OpenedInput,
  options: WalDumpOptions,
  visitor: DumpVisitor,
): Promise<void> {
  const { context } = input;
  const { memberDir, walDir } = input.walFiles;
  const { startIndex, endIndex: before = Infinity, findings, types } = options;
  const snapDir = memberDir === undefined ? undefined : join(memberDir, 'snap');
  const snapshot = startIndex === undefined ? startingSnapshot(snapDir, options) : undefined;
  const after = startIndex === undefined ? (snapshot?.index ?? 0) : startIndex - 1;
  const log = from(openWal(walDir), after);

  const inForce = new EntriesInForce();
  const first = { label: `reading ${walDir}`, findings: () => {} };
  const { metadata, state, window } = await walkWal(log, first, context, (event) => {
    if (event.kind === 'entry') inForce.add(event.index);
  });
  const { count, last } = inForce.within({ after, before });
  visitor.head({ snapshot, metadata, state, entryCount: count, lastIndex: last });

  await walkWal(log, { label: `dumping ${walDir}`, findings, window }, context, (event) => {
    if (event.kind !== 'entry') return true;
    const { term, index, type, data } = event;
    const isInForce = inForce.next(index);
    // The entry was appended after the first pass.
    if (isInForce === undefined) return false;
    if (!isInForce || index <= after || index >= before) return true;
    const content = contentOf({ type, data });
    return isOneOf(types, content) ? visitor.entry({ term, index, data, content }) : true;
  });
}

/** Drops the segments before the one that contains index `after`. */
function from(log: OpenWal, after: number): OpenWal {
  const first = log.segments.findLastIndex(({ index }) => index <= after);
  return { ...log, segments: log.segments.slice(Math.max(0, first)) };
}

/** Returns the snapshot that the caller named. By default, returns the newest intact one, as etcd up to 3.6 does. */
function startingSnapshot(
  snapDir: string | undefined,
  { snapshot, findings }: WalDumpOptions,
): Snap | undefined {
  if (snapDir === undefined) return undefined;
  if (snapshot !== undefined) return readSnap(join(snapDir, snapshot));
  const {
    snaps: [newest],
    brokenSnaps,
  } = readSnapDirectory(snapDir);
  for (const { name, error } of brokenSnaps) if (name > (newest?.name ?? '')) findings(findingOf(error));
  return newest;
}

/** A raw record. Its bytes are valid until the next record is read. */
export interface DumpedRecord {
  record: WalRecord;
  content: RecordContent;
  at: Position;
  /** Position of the record in its segment, starting at 1. */
  number: number;
  /**
   * Index of the preceding entry in the WAL. If the current entry has the same or a lower index, it overwrites earlier
   * entries.
   */
  lastIndex: number | undefined;
}

/**
 * Calls `visit` for each record, including damaged ones, until `visit` returns false. Records that have no raft index
 * are visited regardless of the requested range. Returns whether the WAL ends cleanly.
 */
export async function dumpRecords(
  path: string,
  options: LogOptions & WalRange,
  context: Context,
  visit: (record: DumpedRecord) => Answer,
): Promise<boolean> {
  using input = await openInput(path, { walDir: options.walDir, skipsLevelCopy: true }, context);
  input.damage.forEach(options.findings);
  const findings = input.withDisplayPaths(options.findings);
  return await input.withDisplayPaths(visitRecords(input, { ...options, findings }, visit));
}

async function visitRecords(
  input: OpenedInput,
  { findings, startIndex = 0, endIndex = Infinity }: LogOptions & WalRange,
  visit: (record: DumpedRecord) => Answer,
): Promise<boolean> {
  const { context } = input;
  const log = openWal(input.walFiles.walDir);
  let number = 0;
  let file = '';
  const options = { hasRecords: true, findings, label: `dumping ${log.walDir}` };
  const { end } = await walkWal(log, options, context, (event, { lastIndex }) => {
    if (event.kind !== 'record') return true;
    const { record, at } = event;
    number = at.file === file ? number + 1 : 1;
    file = at.file;
    const content = recordContent(record);
    const index = entryIndexOf(content);
    const isWanted = index === undefined || (index >= startIndex && index < endIndex);
    return isWanted ? visit({ record, content, at: input.withDisplayPaths(at), number, lastIndex }) : true;
  });
  return end?.verdict !== 'torn' && end?.verdict !== 'corrupt';
}

/**
 * `wal dump`: lists WAL entries like etcd-dump-logs, starting at the newest snapshot or at a given index. Overwritten
 * entries are skipped. The command can also list every raw record. Memory use does not grow with the size of the WAL.
 */
import { join } from 'node:path';
import { findingOf } from '../../errors.ts';
import { render } from '../../base/text/render.ts';
import type { Metadata } from '../../format/proto/memberpb.ts';
import type { HardState } from '../../format/proto/raftpb.ts';
import type { Position } from '../../format/wal/reader.ts';
import type { WalRecord } from '../../format/wal/segment.ts';
import type { Context } from '../../context.ts';
import { openInput } from '../../input/input.ts';
import { readSnap, readSnapDirectory, type Snap } from '../../datadir/snap-reader.ts';
import type { WithItems } from '../../ui/operation.ts';
import type { DamageOptions, RunOptions } from '../../ui/options.ts';
import { EntriesInForce } from './effective-entries.ts';
import { decodeEntry, type EntryContent, hasType, readEntryTypes } from './entry.ts';
import { raftIndex, type RecordContent, recordContent } from './record.ts';
import { type OpenWal, openWal, walkWal } from './walk.ts';

/** The options of `walDump`. */
export interface WalDumpOptions extends RunOptions, DamageOptions {
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** First index to include. A record without an index is always included. */
  startIndex?: number | undefined;
  /** First index to exclude. */
  endIndex?: number | undefined;
  /** Lists only the entries of these types of etcd-dump-logs, such as `IRRPut`, and no other records. */
  entryType?: readonly string[] | undefined;
}

export interface EntriesOptions extends WithItems<WalDumpOptions, DumpedEntry> {
  entryType: readonly string[];
  /** File name of the snapshot to start from instead of the newest. Ignored if `startIndex` is set. */
  startSnap?: string | undefined;
  onHead: (head: DumpHead) => void;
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

/**
 * Passes on each entry that was not overwritten. Damage is reported and skipped. Throws an `io.` error if a file cannot
 * be read, and `backup.changing` if the WAL changes other than by an append.
 */
export async function dumpEntries(path: string, options: EntriesOptions, context: Context): Promise<void> {
  const { startIndex, endIndex: before = Infinity, onFinding: findings } = options;
  const types = readEntryTypes(options.entryType);
  using input = await openInput(path, { walDir: options.walDir, skipsLevelCopy: true }, context);
  input.damage.forEach(findings);
  const { memberDir, walDir } = input.walFiles;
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
  options.onHead({ snapshot, metadata, state, entryCount: count, lastIndex: last });

  await walkWal(log, { label: `dumping ${walDir}`, findings, window }, context, (event) => {
    if (event.kind !== 'entry') return true;
    const { term, index, type, data } = event;
    const isInForce = inForce.next(index);
    // The entry was appended after the first pass.
    if (isInForce === undefined) return false;
    if (!isInForce || index <= after || index >= before) return true;
    const content = decodeEntry({ type, data });
    return hasType(content, types) ? options.onItem({ term, index, data, content }) : true;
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
  { startSnap, onFinding }: EntriesOptions,
): Snap | undefined {
  if (snapDir === undefined) return undefined;
  if (startSnap !== undefined) return readSnap(join(snapDir, startSnap));
  const {
    snaps: [newest],
    brokenSnaps,
  } = readSnapDirectory(snapDir);
  for (const { name, error } of brokenSnaps) if (name > (newest?.name ?? '')) onFinding(findingOf(error));
  return newest;
}

/** A raw record. Its bytes are valid until the next record is read. */
export interface DumpedRecord {
  record: WalRecord;
  content: RecordContent;
  /** Decodes the data of an entry. Returns undefined for other records, and for an entry without data. */
  request: () => EntryContent | undefined;
  at: Position;
  /** Position of the record in its segment, starting at 1. */
  number: number;
  /**
   * Index of the preceding entry in the WAL. If the current entry has the same or a lower index, it overwrites earlier
   * entries.
   */
  lastIndex: number | undefined;
}

/** Passes on each record, including damaged ones. Returns whether the WAL ends cleanly. */
export async function dumpRecords(
  path: string,
  {
    walDir,
    startIndex = 0,
    endIndex = Infinity,
    entryType = [],
    onFinding: findings,
    onItem,
  }: WithItems<WalDumpOptions, DumpedRecord>,
  context: Context,
): Promise<boolean> {
  const types = readEntryTypes(entryType);
  using input = await openInput(path, { walDir, skipsLevelCopy: true }, context);
  input.damage.forEach(findings);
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
    const index = raftIndex(content);
    if (index !== undefined && (index < startIndex || index >= endIndex)) return true;
    let decoded: EntryContent | undefined;
    const request = (): EntryContent | undefined => (decoded ??= decodeRequest(content));
    if (types.length > 0 && !(request() && hasType(request()!, types))) return true;
    return onItem({ record, content, request, at: render(at, input.context), number, lastIndex });
  });
  return end?.verdict !== 'torn' && end?.verdict !== 'corrupt';
}

function decodeRequest(content: RecordContent): EntryContent | undefined {
  if (content.kind !== 'entry') return undefined;
  const { type, data } = content.entry;
  return data && decodeEntry({ type, data });
}

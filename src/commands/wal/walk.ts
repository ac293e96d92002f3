/**
 * Reads a WAL that a running etcd may be writing to. If etcd appends a record during the read, reading stops after the
 * last complete record and no damage is reported. Any other concurrent change throws `backup.changing`.
 */
import { statSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Pacer } from '../../base/work/pacer.ts';
import { type FindingSink, isInaccessible, ToolError } from '../../errors.ts';
import { listSegments, type WalEvent, WalReader, type Segment } from '../../format/wal/reader.ts';
import type { Context } from '../../context.ts';
import { changedWhileRead } from '../../store/database.ts';

/** A listing of a WAL directory. */
export interface OpenWal {
  walDir: string;
  segments: readonly Segment[];
  /** Names of the files in the directory that are not segments. */
  others: readonly string[];
  /** Fingerprint of the last segment. */
  fingerprint: string;
}

/** Upper bound for the resolution of file times on Linux. */
const CLOCK_TICK_MS = 20;

/** Lists a WAL directory. Throws `wal.sequence` if it has no segments. */
export function openWal(walDir: string): OpenWal {
  const { segments, others } = listSegments(walDir);
  const last = segments.at(-1);
  if (!last) {
    throw new ToolError('wal.sequence', `there are no WAL segments in ${walDir}`, {
      where: { file: walDir },
      hint: 'use --wal-dir if the WAL is in another directory',
    });
  }
  return { walDir, segments, others, fingerprint: readFingerprint(last.path) };
}

/** Waits until a further write would change the modification time, which advances only once per clock tick. */
async function waitForClockTick(path: string): Promise<void> {
  const ageMs = Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
  if (Math.abs(ageMs) < CLOCK_TICK_MS) await setTimeout(CLOCK_TICK_MS);
}

function readFingerprint(path: string): string {
  const stat = statSync(path, { bigint: true, throwIfNoEntry: false });
  return stat ? `${stat.ino} ${stat.size} ${stat.mtimeNs}` : '';
}

function readSize(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

export interface WalWalkOptions {
  /** Passed to `WalReader` as its `hasRecords` option. */
  hasRecords?: boolean;
  window?: Uint8Array | undefined;
  /** Receives findings in WAL order. */
  findings: FindingSink;
  label: string;
}

/** A callback that receives each event. It returns false to stop. */
export type WalVisitor = (event: WalEvent, reader: WalReader) => boolean | void | Promise<boolean | void>;

/** Calls `visit` for each event in the WAL. Returns the reader, which holds the state accumulated during the walk. */
export async function walkWal(
  log: OpenWal,
  { label, findings, hasRecords = false, window }: WalWalkOptions,
  context: Context,
  visit: WalVisitor,
): Promise<WalReader> {
  const last = log.segments.at(-1)!;
  await waitForClockTick(last.path);
  const isMoving = (): boolean => readFingerprint(last.path) !== log.fingerprint;
  const isWritten = (file: string | undefined): boolean => file === last.path && isMoving();
  let hasChanged = false;
  const reader = new WalReader(log.segments, {
    hasRecords,
    window,
    findings: (finding) => {
      if (!isWritten(finding.where.file)) findings(finding);
      // `wal.torn` is ignored while etcd is writing the segment. Records that seem to follow zeros were appended after
      // the reader had read those zeros.
      else if (finding.code !== 'wal.torn') hasChanged = true;
    },
  });
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.(label) });
  const total = log.segments.reduce((sum, { path }) => sum + readSize(path), 0);
  const done = (offset: number): number =>
    reader.summaries.reduce((sum, { sizeBytes }) => sum + sizeBytes, offset);
  try {
    for (const event of reader.events()) {
      if (hasChanged) break;
      if (event.kind === 'record' && (event.isCutOff || event.record.fault) && isWritten(event.at.file)) {
        // Stop without an error if etcd is still writing the record, or finished writing it during the read.
        if (event.isCutOff || event.record.fault?.hasZeroSector) return reader;
        hasChanged = true;
        break;
      }
      const answer = visit(event, reader);
      if ((answer instanceof Promise ? await answer : answer) === false) return reader;
      if (pacer.isDue()) await pacer.yieldIfDue(done(event.at.offset), total);
    }
  } catch (error) {
    // An I/O error in a WAL that is changing means that etcd purged or truncated a segment.
    if (!(error instanceof ToolError) || !isInaccessible(error) || !isMoving()) throw error;
    hasChanged = true;
  }
  if (hasChanged)
    throw changedWhileRead(
      { source: { name: log.walDir } },
      'run the command again; the output so far is valid',
    );
  return reader;
}

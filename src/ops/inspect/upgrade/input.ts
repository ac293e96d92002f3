/**
 * Reads the input of an upgrade check: the metadata buckets and, for a data directory, the WAL and snapshots. A running
 * member is checked as of the moment its database was read. Later changes are ignored.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pacer } from '../../../bytes/work/pacer.ts';
import { CorruptError, type Finding, type FindingSink, ToolError } from '../../../errors.ts';
import { SNAP_DIRECTORY } from '../../../format/datadir.ts';
import type { Context } from '../../../input/context.ts';
import type { OpenedInput } from '../../../input/input.ts';
import type { MemberState } from '../../../member/member-state.ts';
import { type InputPaths } from '../../../member/paths.ts';
import { readBeside, schemaOf } from '../../../member/reader.ts';
import { changedWhileRead, hasChanged, openDatabase } from '../../../store/database.ts';
import type { SchemaState } from '../../../store/schema/state.ts';

export interface UpgradeInput {
  input: InputPaths;
  isRunning: boolean;
  schema: SchemaState;
  /** Database size that a server compares with its quota. */
  sizeBytes: number;
  /**
   * State of the member, including its WAL and snapshots, or the error that occurred while reading them. Undefined if
   * the input is a single file.
   */
  member: { state: MemberState; nodeId: bigint } | ToolError | undefined;
}

/**
 * Maximum number of attempts to read an input that keeps changing. A retry is likely to succeed, because a server
 * commits every 100 ms and reading the metadata takes only a few milliseconds.
 */
const TRIES = 25;
const PAUSE_MS = 15;

/**
 * Reads the input and retries if it changes during the read. Throws `backup.changing` if it changes during every
 * attempt. Also throws if the input is unreadable.
 */
export async function readUpgradeInput(input: OpenedInput, report: FindingSink): Promise<UpgradeInput> {
  const { context } = input;
  for (let left = TRIES; ; left--) {
    const found: Finding[] = [];
    const read = await readOnce(input, found, left > 1);
    if (read) {
      for (const finding of found) report(finding);
      return read;
    }
    await sleep(((TRIES - left) % 5) * PAUSE_MS, undefined, context.signal ? { signal: context.signal } : {});
  }
}

/**
 * Makes one attempt to read the input. If the input changes meanwhile, the findings may be false. In that case, returns
 * undefined if `canRepeat` is set, and throws otherwise.
 */
async function readOnce(
  opened: OpenedInput,
  found: Finding[],
  canRepeat: boolean,
): Promise<UpgradeInput | undefined> {
  const { files: input, context } = opened;
  const isRunning = opened.isLocked();
  const fingerprint = isRunning ? undefined : opened.fingerprint();
  const report: FindingSink = (finding) => void found.push(finding);
  using database = openDatabase(input.database, report);
  const moved = (): undefined => {
    if (!canRepeat) throw changedWhileRead(database);
  };
  try {
    const schema = schemaOf(database, report);
    if (hasChanged(database)) return moved();
    const member = await readMemberState(input, schema, isRunning, context);
    const isStill =
      fingerprint === undefined || (opened.fingerprint() === fingerprint && !hasChanged(database));
    // Retry after an error from a running member, because it may be writing a WAL record or purging old files.
    if (!isStill || (isRunning && canRepeat && member instanceof ToolError)) return moved();
    return { input, isRunning, schema, sizeBytes: database.bolt.sizeBytes, member };
  } catch (error) {
    if (error instanceof CorruptError && hasChanged(database)) return moved();
    throw error;
  }
}

async function readMemberState(
  { memberDir, walDir }: InputPaths,
  schema: SchemaState,
  isRunning: boolean,
  { log, progress, signal }: Context,
): Promise<UpgradeInput['member']> {
  if (memberDir === undefined || walDir === undefined) return undefined;
  const pacer = new Pacer({ signal, progress: progress?.('reading the WAL') });
  try {
    const paths = { walDir, snapDir: join(memberDir, SNAP_DIRECTORY) };
    const { state, log: wal } = await readBeside(schema, paths, log, pacer);
    return { state: isRunning ? asOfDatabase(state) : state, nodeId: wal.nodeId };
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return error;
    throw error;
  }
}

/** Returns the state without the snapshots taken after the database was read. */
function asOfDatabase(state: MemberState): MemberState {
  const { consistentIndex = 0 } = state.schema;
  const isOld = ({ index }: { index: number }): boolean => index <= consistentIndex;
  return { ...state, records: state.records.filter(isOld), snaps: state.snaps.filter(isOld) };
}

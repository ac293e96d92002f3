/**
 * Reads the input of an upgrade check: the metadata buckets and, for a data directory, the WAL and snapshots. A running
 * member is checked as of the moment its database was read. Later changes are ignored.
 */
import { join } from 'node:path';
import { Pacer } from '../base/work/pacer.ts';
import { CorruptError, type Finding, type FindingSink, isInaccessible, ToolError } from '../errors.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import type { Context } from '../context.ts';
import type { OpenedInput } from '../input/input.ts';
import { CHANGED, retryIfChanged } from '../datadir/changing-files.ts';
import type { MemberState } from '../datadir/member-state.ts';
import { type InputPaths } from '../datadir/paths.ts';
import { readBeside } from '../datadir/reader.ts';
import { schemaOfBolt } from '../datadir/schema-reader.ts';
import {
  assertHasRoot,
  changedWhileRead,
  checkBucketsExist,
  hasChanged,
  openDatabase,
} from '../store/database.ts';
import type { SchemaState } from '../store/schema/state.ts';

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

/**
 * Reads the input and retries if it changes during the read. Throws `backup.changing` if it changes during every
 * attempt. Also throws if the input is unreadable.
 */
export async function readUpgradeInput(input: OpenedInput, report: FindingSink): Promise<UpgradeInput> {
  const { signal } = input.context;
  const read = await retryIfChanged((isLast) => readOnce(input, isLast), { tries: TRIES, signal });
  if (read === CHANGED) throw changedWhileRead({ source: { name: input.files.database } });
  for (const finding of read.found) report(finding);
  return read;
}

async function readOnce(
  opened: OpenedInput,
  isLast: boolean,
): Promise<(UpgradeInput & { found: Finding[] }) | typeof CHANGED> {
  const found: Finding[] = [];
  const { files: input, context } = opened;
  const isRunning = opened.isLocked();
  const fingerprint = opened.fingerprint();
  const report: FindingSink = (finding) => void found.push(finding);
  using database = openDatabase(input.database, report);
  try {
    assertHasRoot(database.source, () => {});
    checkBucketsExist(database.bolt, report);
    const schema = schemaOfBolt(database.bolt, report);
    if (hasChanged(database)) return CHANGED;
    const member = await readMemberState(input, schema, isRunning, context);
    const isUnchanged = opened.fingerprint() === fingerprint && (isRunning || !hasChanged(database));
    // A running member may be writing a WAL record or purging old files, so its errors count only if it is idle.
    if (isRunning ? member instanceof ToolError && !(isLast && isUnchanged) : !isUnchanged) return CHANGED;
    return { input, isRunning, schema, sizeBytes: database.bolt.sizeBytes, member, found };
  } catch (error) {
    if (error instanceof CorruptError && hasChanged(database)) return CHANGED;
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
    const { state, wal } = await readBeside(schema, paths, log, pacer);
    return { state: isRunning ? asOfDatabase(state) : state, nodeId: wal.reader.metadata!.nodeId };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    // A missing file stops etcd too, but etcd may be allowed to read more than this process.
    if (isInaccessible(error) && error.code !== 'io.not-found') throw error;
    return error;
  }
}

/** Returns the state without the snapshots taken after the database was read. */
function asOfDatabase(state: MemberState): MemberState {
  const { consistentIndex = 0 } = state.schema;
  const isOld = ({ index }: { index: number }): boolean => index <= consistentIndex;
  return { ...state, records: state.records.filter(isOld), snaps: state.snaps.filter(isOld) };
}

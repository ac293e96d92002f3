/** Finds what a member holds of its history since one backup. `past.ts` and the audit decide whether they belong together. */
import { argument, sh } from '../base/text/shell.ts';
import { step } from '../base/text/step.ts';
import { Pacer } from '../base/work/pacer.ts';
import type { EffectiveWal, EntryRange } from '../datadir/effective-wal.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { readWal, requireSegments } from '../datadir/wal-reading.ts';
import { RefusedError, ToolError } from '../errors.ts';
import { openRunningCopy } from '../output/capture/running-copy.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { findPast } from './past.ts';
import type { State, OpenedSource } from './state.ts';

/** Its values are as they are stored, so they can be encrypted. */
export interface SinceBackup extends Disposable {
  /** All records since the backup if the WAL reaches back to it, and otherwise those that the member has not compacted. */
  rows: BackendView;
  /** The applied entries behind the gap. Undefined if there is no gap. */
  behindGap: (EntryRange & { wal: EffectiveWal }) | undefined;
}

interface Join {
  /** The operand that opens the backup. */
  path: string;
  backup: State;
  /** The newest state of the member. */
  member: State;
}

/**
 * The caller disposes of the result. Reports to the backup's state if nothing proves that both are of one history, and throws
 * `agreement.cluster` if they are not.
 */
export async function openSinceBackup(source: OpenedSource, join: Join): Promise<SinceBackup> {
  const { path, backup, member } = join;
  const { revision } = backup;
  using held = new DisposableStack();
  const input = member.isLive
    ? held.use(await openRunningCopy(source.input, { hasDatabase: true }))
    : source.input;
  const request = { ...source.pastRequest, backups: path, isFolder: false, until: { revision } };
  const past = await findPast(input, request).catch((error: unknown) => {
    if (error instanceof ToolError && error.code === 'mvcc.compacted') return undefined;
    throw error instanceof ToolError && error.code === 'agreement.cluster' ? otherHistory(join) : error;
  });
  held.use(past);
  // The search has skipped the backup, and has taken the whole WAL instead.
  if (past && !past.base && !backup.firstDamage()) throw otherHistory(join);
  for (const finding of past?.judgement.listFindings({ revision }) ?? []) backup.report(finding);
  if (!past) {
    const message = `nothing shows that ${backup.path} is of the history of ${member.path}`;
    backup.report({ code: 'recover.doubt', severity: 'lossy', where: { file: backup.path }, message });
  }
  let found: Omit<SinceBackup, typeof Symbol.dispose> | undefined = past?.wal && {
    rows: past.rows,
    behindGap: undefined,
  };
  if (!found) {
    const pacer = new Pacer({ signal: input.context.signal });
    const wal = member.wal ?? (await readWal(requireSegments(input.files.walDir!), 'salvage', pacer)).wal;
    // A restore begins the indexes again.
    const after = wal.isRestored ? 0 : readIndex(backup);
    found = { rows: source.pastRequest.own.rows, behindGap: { wal, after, upTo: readIndex(member) } };
  }
  const owned = held.move();
  return { ...found, [Symbol.dispose]: () => owned.dispose() };
}

const readIndex = ({ rows, path }: State): number => schemaOfView(rows, path, () => {}).consistentIndex ?? 0;

function otherHistory({ backup, member }: Join): RefusedError {
  return new RefusedError('agreement.cluster', `${backup.path} is of another history than ${member.path}`, {
    where: { file: backup.path },
    hint: step(
      'to compare their objects anyway',
      sh`etcdkit k8s diff ${argument(backup.path)} ${argument(member.path)}${member.ownFlags}`,
    ),
  });
}

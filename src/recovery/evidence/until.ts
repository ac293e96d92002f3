/** Finds the revision that `--until` names. */
import { showBytes } from '../../base/bytes/order.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import { type EffectiveWal, type WalEntry } from '../../datadir/effective-wal.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { indexOf } from '../../store/schema/rows.ts';
import { findDeletion } from './deletion.ts';
import { bracketTime, type DatedRevision } from '../../check/kube-clock.ts';
import { type Hint, step } from '../../base/text/step.ts';
import { canFollow, findAnchors, type Anchor } from './rebuild/anchors.ts';
import { ALL_REVISIONS } from './ranges.ts';
import { rebuildRecords } from './rebuild/records.ts';

/** A point in the history: a revision, a WAL entry, the moment before a key was deleted, or a time. */
export type Until = { revision: number } | { index: number } | { deletedKey: string } | { timeMs: number };

/** Returns the point of `--until` or of `--rev`, if there is one. */
export const requestedPoint = ({
  until,
  revision,
}: {
  until?: Until | undefined;
  revision?: number | undefined;
}): Until | undefined => until ?? (revision ? { revision } : undefined);

/** A state, and the WAL entries that led to it. */
export interface UntilSubject {
  rows: BackendView;
  revision: number;
  compactRevision: number;
  /** Index of the last applied entry, if it is known. */
  index: number | undefined;
  /** Returns the applied entries in order. */
  entries: () => Iterable<WalEntry>;
  /** Whether the entries begin with an empty store. */
  isFromStart: boolean;
  /** The time up to which the state has every write, although it has no later dated one. By default there is no limit. */
  takenAtMs?: number | undefined;
  pacer: Pacer;
}

export interface ResolvedUntil {
  revision: number;
  /** Explanation for the operator, including the uncertainty of a time. */
  message: string;
  /** Set for a time. Without `after`, it lies after the last dated revision. */
  bracket?: { timeMs: number; before: DatedRevision; after: DatedRevision | undefined };
}

/** No write has a time, so neither a WAL nor an older backup is likely to help. */
export class UndatedError extends ToolError {
  constructor(timeMs: number) {
    const message = `cannot find a revision at ${timeText(timeMs)}: no Kubernetes object holds a time`;
    super('recover.until', message, { hint: 'pass a revision instead' });
  }
}

/**
 * Returns the revision, which may be compacted or in the future. Throws `recover.until` if it cannot be found, and
 * `mvcc.future` for a time after a backup was taken.
 */
export async function resolveUntil(until: Until, subject: UntilSubject): Promise<ResolvedUntil> {
  if ('revision' in until) return { revision: until.revision, message: `revision ${until.revision}` };
  if ('index' in until) {
    const revision = await revisionAtIndex(until.index, subject);
    return { revision, message: `revision ${revision}, after entry ${until.index}` };
  }
  return 'timeMs' in until
    ? await atTime(until.timeMs, subject)
    : await beforeDelete(until.deletedKey, subject);
}

/**
 * Like `resolveUntil`, for a state that is a database with its WAL applied, or a file without a WAL. Throws
 * `mvcc.compacted` if only a recovery from the WAL can reach the revision.
 */
export async function resolveInMember(
  until: Until,
  state: Pick<UntilSubject, 'rows' | 'revision' | 'compactRevision' | 'takenAtMs' | 'pacer'>,
  { wal, path, inputFlags = sh`` }: { wal: EffectiveWal | undefined; path: string; inputFlags?: ShellText },
): Promise<ResolvedUntil> {
  const index = consistentIndexOf(state.rows);
  const entries = (): Iterable<WalEntry> => wal?.entries({ after: 0, upTo: index }) ?? [];
  const isFromStart = wal !== undefined && wal.whyIncomplete === undefined;
  // The records that a compaction has left show neither the revision of a time, nor where a deletion began.
  const searched =
    'timeMs' in until
      ? timeText(until.timeMs)
      : 'deletedKey' in until
        ? `before-delete:${until.deletedKey}`
        : undefined;
  const commandFor = (wanted: string): ShellText =>
    sh`etcdkit recover ${argument(path)}${inputFlags} ${option('until', wanted)} -o earlier.db`;
  const point = await resolveUntil(until, { ...state, index, entries, isFromStart }).catch(
    (error: unknown) => {
      const isMissing = error instanceof ToolError && error.code === 'recover.until';
      const mayBeCompacted = searched !== undefined && state.compactRevision > 0;
      if (!isMissing || !mayBeCompacted || error instanceof UndatedError) throw error;
      throw notFound(
        error.message,
        step('if it is compacted, add a WAL or an older backup to', commandFor(searched)),
      );
    },
  );
  if (point.revision >= state.compactRevision || !(isFromStart || searched)) return point;
  const wanted = searched ?? String(point.revision);
  const source = isFromStart
    ? 'the WAL still holds it'
    : 'to rebuild it, add a WAL or an older backup to this command';
  throw new ToolError(
    'mvcc.compacted',
    `${searched ? 'the state of' : 'revision'} ${wanted} was compacted: the oldest available is ${state.compactRevision}`,
    { hint: step(source, commandFor(wanted)) },
  );
}

export function consistentIndexOf(rows: BackendView): number {
  const stored = rows.get('meta', Buffer.from('consistent_index'));
  return stored ? indexOf(stored, 'consistent_index') : 0;
}

const RECOVER_HINT = 'run etcdkit recover on the directory with the same --until, and read the result';

function notFound(message: string, hint: Hint): ToolError {
  return new ToolError('recover.until', message, { hint });
}

async function revisionAtIndex(wanted: number, subject: UntilSubject): Promise<number> {
  const { rows, entries, index, revision, compactRevision, pacer } = subject;
  if (wanted === index) return revision;
  if (index !== undefined && wanted > index)
    throw notFound(
      `entry ${wanted} is in the future: the last one is ${index}`,
      `--until index:${index} or lower`,
    );
  const start: Anchor[] = subject.isFromStart ? [{ index: 0, revision: 1 }] : [];
  const end: Anchor[] = index === undefined ? [] : [{ index, revision }];
  const found = (await findAnchors(rows, entries(), pacer)).filter((anchor) =>
    end.every((last) => canFollow(anchor, last)),
  );
  const anchors = [...start, ...found, ...end];
  const isWanted = (anchor: Anchor): boolean => anchor.index === wanted;
  const pinned = anchors.find(isWanted);
  if (pinned) return pinned.revision;
  for await (const { steps } of rebuildRecords({
    rows,
    entries,
    wanted: [ALL_REVISIONS],
    anchors,
    compactRevision,
    hasCompactedHoles: false,
    pacer,
  })) {
    const step = steps.find(isWanted);
    if (step) return step.revision;
  }
  const [first] = entries();
  if (subject.isFromStart)
    throw notFound(
      `cannot determine the revision after entry ${wanted} without applying the whole WAL`,
      RECOVER_HINT,
    );
  const reason = first ? 'the WAL lacks that entry, or its records were compacted' : 'there is no WAL';
  throw notFound(
    `cannot determine the revision after entry ${wanted}: ${reason}`,
    'pass a revision instead; etcdkit kv events lists them',
  );
}

async function beforeDelete(
  name: string,
  { rows, compactRevision, pacer }: UntilSubject,
): Promise<ResolvedUntil> {
  const key = Buffer.from(name);
  const deletion = await findDeletion(rows, key.toString('latin1'), pacer);
  if (!deletion) {
    const since = compactRevision > 0 ? ` since the compaction at revision ${compactRevision}` : '';
    throw notFound(
      `cannot find a deletion of key ${showBytes(key)}${since}`,
      since
        ? 'pass the whole key; for an earlier deletion, read the key from an older backup'
        : 'pass the whole key; etcdkit kv events lists the deletions',
    );
  }
  const revision = deletion.revision - 1;
  const what = deletion.mayBeEarlier
    ? 'the first stored record of its deletion, which may have begun earlier'
    : deletion.requestedAt
      ? `its deletion was requested at ${deletion.requestedAt}`
      : 'it was deleted';
  return { revision, message: `revision ${revision}, the last one of ${showBytes(key)} before ${what}` };
}

const timeText = (timeMs: number): string => new Date(timeMs).toISOString().replace('.000', '');

async function atTime(timeMs: number, subject: UntilSubject): Promise<ResolvedUntil> {
  const { rows, revision, takenAtMs = Infinity, pacer } = subject;
  const { before, after } = await bracketTime(rows, timeMs, pacer);
  if (!before && !after) throw new UndatedError(timeMs);
  if (!before)
    throw notFound(
      `cannot find a revision at ${timeText(timeMs)}: the oldest time is ${timeText(after!.timeMs)}`,
      'pass a revision instead',
    );
  const endMs = Math.max(before.timeMs, takenAtMs);
  if (!after && timeMs > endMs)
    throw new ToolError(
      'mvcc.future',
      `cannot read ${timeText(timeMs)}: the backup ends earlier, at revision ${revision} (about ${timeText(endMs)})`,
      { hint: `ask for revision ${revision}, or pass a later backup or the data directory of a member` },
    );
  const bracket = { timeMs, before, after };
  const dated = (point: DatedRevision): string =>
    `revision ${point.revision} is dated ${timeText(point.timeMs)}`;
  if (!after) {
    const rest = `uncertain: revisions after ${before.revision} hold no time, and may be later than ${timeText(timeMs)}`;
    const uncertainty = before.revision < revision ? rest : "uncertain by the skew of the cluster's clocks";
    const message = `revision ${revision}, the newest; ${dated(before)} (${uncertainty})`;
    return { revision, message, bracket };
  }
  const seconds = Math.ceil((after.timeMs - before.timeMs) / 1000);
  const uncertainty = `uncertain by ${seconds} s and the skew of the cluster's clocks`;
  return {
    revision: before.revision,
    bracket,
    message: `revision ${before.revision}, dated ${timeText(before.timeMs)}; ${dated(after)} (${uncertainty})`,
  };
}

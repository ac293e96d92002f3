/** `k8s deleted`: finds the deleted objects, and groups them into incidents. */
import { latin1, partitionPoint } from '../../base/bytes/order.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import type { Context } from '../../context.ts';
import { ToolError, UsageError } from '../../errors.ts';
import type { DatedRevision } from '../../check/kube-clock.ts';
import { parseSince } from '../../recovery/evidence/until-text.ts';
import { flagText } from '../../ui/flags.ts';
import type { Warned } from '../../ui/options.ts';
import { openInput, sharingInputs } from '../../input/input.ts';
import { findDestination } from '../../input/pieces.ts';
import { isThere } from '../../base/fs/directory.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';
import type { State } from '../../state/state.ts';
import { deletedCommand } from './absence.ts';
import { readCatalog } from './catalog.ts';
import { type DeletionQuery, listDeleted, listMissing, toTimeText } from './deletions.ts';
import {
  type CommandSource,
  type DeletedObject,
  type Incident,
  planIncidents,
  readTimeMs,
} from './incidents.ts';
import { readObjects } from './input.ts';
import { type Comparison, type MissingOptions, readCompared } from './missing-keys.ts';
import type { RangeDeletion } from './range-deletions.ts';
import { decodingFlags, formatFlags, Selection, type SelectionOptions } from './selection.ts';

/** The options of `k8sDeleted`. */
export interface K8sDeletedOptions extends SelectionOptions, MissingOptions {
  /** Earliest time, such as `1h` or `2026-03-02T09:00Z`. A deletion that may be later than this is listed. */
  since?: string | Date | undefined;
}

/** The result of `k8sDeleted`. */
export interface K8sDeletedResult extends Warned {
  /** The input. For a folder, this is the backup that was read, or the member if its WAL needs none. */
  path: string;
  /** The newer input, if there are two. The compaction and `next` are then set only if they limit the list. */
  missingFrom: string | null;
  /** Whether the WAL of that input reaches back to the older one. If not, there are no times. */
  continuous: boolean;
  /** Number of listed objects whose last version that input has behind a gap. Without a continuous WAL, the others are as in the older one. */
  laterVersionCount: number;
  /** The time that `since` names. */
  sinceAt: string | null;
  /** The incidents, oldest first. */
  incidents: Incident[];
  /** The deletions in etcd itself, newest first. Their commands replace those of the incidents. */
  rangeDeletions: RangeDeletion[];
  /** Revision of the last compaction. Earlier deletions have left no record. */
  compactRevision: number | null;
  /** Time of the first dated write after the compaction. */
  oldestAt: string | null;
  /** Time of the last dated write. */
  newestAt: string | null;
  /** Whether the commands read the history of a running member. */
  live: boolean;
  /** The command that compares with an older backup, if the compaction has dropped a part of what was asked for. */
  next: ShellText[];
}

/** Lists the deletions since the last compaction, or since an older input. Throws like `k8sGet`. */
export async function k8sDeleted(
  path: string,
  options: K8sDeletedOptions,
  context: Context,
): Promise<K8sDeletedResult> {
  const selection = new Selection(options);
  const { missingFrom, encryptionConfig } = options;
  const since = options.since instanceof Date ? options.since.toISOString() : options.since;
  const sinceMs = since === undefined ? undefined : parseSince(since, context.notice);
  await using sharing = sharingInputs(context);
  const select = async (objects: KubeObjects, read: Reader): Promise<K8sDeletedResult> => {
    const { path: name, inputFlags, compactRevision } = objects.state;
    selection.resolve(objects, await readCatalog(objects));
    const source = {
      selection,
      input: sh`${argument(name)}${inputFlags}`,
      flags: decodingFlags(options),
      compactRevision,
    };
    return await read({ objects, selection, encryptionConfig }, source);
  };
  const fromHistory: Reader = (query, source) => readHistory(query, source, { ...options, sinceMs }, context);
  const point = sinceMs === undefined ? undefined : { timeMs: sinceMs };
  const opening = { ...options, backups: path, history: { since: point } };
  if (missingFrom === undefined) {
    const read = (objects: KubeObjects): Promise<K8sDeletedResult> => select(objects, fromHistory);
    const hasPieces = point !== undefined && (await findDestination(path, sharing)) !== undefined;
    const result = hasPieces ? await readObjects(path, opening, sharing, read).catch(ignoreGap) : undefined;
    return result ?? (await readObjects(path, options, sharing, read));
  }

  if (await hasWal(missingFrom, options, sharing)) {
    const result = await readObjects(missingFrom, opening, sharing, async (objects) =>
      sinceBackup(await select(objects, fromHistory), objects.state),
    ).catch(ignoreGap);
    if (result) return result;
  }
  if (sinceMs !== undefined)
    throw new UsageError(
      'usage',
      `${flagText('since')} needs times, and no WAL of ${missingFrom} reaches back to ${path}`,
    );
  return await readCompared(path, { ...options, missingFrom }, sharing, (objects, newer) =>
    select(objects, (query, source) =>
      readComparison(query, source, { newer, walDir: options.walDir }, context),
    ),
  );
}

type Reader = (query: DeletionQuery, source: CommandSource) => Promise<K8sDeletedResult>;

async function hasWal(path: string, { walDir }: MissingOptions, context: Context): Promise<boolean> {
  if (await findDestination(path, context)) return true;
  using input = await openInput(path, { walDir, takesNewest: true }, { ...context, notice: () => {} });
  return input.files.walDir !== undefined && isThere(input.files.walDir);
}

function ignoreGap(error: unknown): undefined {
  if (!(error instanceof ToolError) || error.code !== 'mvcc.compacted') throw error;
}

/** Turns the result for a member's rebuilt history into that of a comparison with its backup. */
function sinceBackup(result: K8sDeletedResult, { base, path }: State): K8sDeletedResult {
  const compared = { ...result, path: base?.path ?? path, missingFrom: path, continuous: true, live: false };
  // Without a time, nothing before the backup was asked for.
  const isWhole = result.sinceAt === null && !result.incidents.some(({ compacted }) => compacted);
  return isWhole ? { ...compared, compactRevision: null, oldestAt: null, next: [], warnings: [] } : compared;
}

async function readComparison(
  query: DeletionQuery,
  source: CommandSource,
  { newer, walDir }: { newer: Comparison; walDir: string | undefined },
  context: Context,
): Promise<K8sDeletedResult> {
  const missingFrom = sh`${[option('missing-from', newer.path), formatFlags({ 'wal-dir': walDir })]}`;
  const isLater = ({ key }: DeletedObject): boolean => newer.laterKeys.has(latin1(Buffer.from(key)));
  // A container that was created again is of no interest unless it has lost objects.
  const isListed = (object: DeletedObject): boolean =>
    !object.existsAgain && !(isLater(object) && isRoutine(object, query.selection));
  const incidents = planIncidents(await listMissing(query, newer), {
    ...source,
    compactRevision: -1,
    missingFrom,
  }).filter(({ objects }) => objects.some(isListed));
  return {
    path: query.objects.state.path,
    missingFrom: newer.path,
    continuous: false,
    laterVersionCount: incidents.flatMap(({ objects }) => objects).filter(isLater).length,
    sinceAt: null,
    incidents,
    rangeDeletions: newer.ranges.plan(
      incidents.flatMap(({ objects }) => objects),
      context,
    ),
    compactRevision: null,
    oldestAt: null,
    newestAt: null,
    live: false,
    next: [],
    warnings: [],
  };
}

async function readHistory(
  query: DeletionQuery,
  source: CommandSource,
  { sinceMs, ...options }: K8sDeletedOptions & { sinceMs: number | undefined },
  context: Context,
): Promise<K8sDeletedResult> {
  const { objects, selection } = query;
  const { path, compactRevision, isLive, base } = objects.state;
  const { found, clock, ranges } = await listDeleted(query);
  // Without a time, a comparison begins at its backup. Over hours, controllers delete more than people do.
  const after = sinceMs === undefined ? (base?.revision ?? 0) : 0;
  const isListed = (object: DeletedObject): boolean =>
    findLatestTime(object, clock) >= (sinceMs ?? 0) &&
    !(options.missingFrom !== undefined && isRoutine(object, selection) && !ranges.has(object.endRevision));
  const later = found.filter(({ endRevision }) => (endRevision ?? Infinity) > after);
  const incidents = planIncidents(later, source).filter((incident) => incident.objects.some(isListed));
  const listed = incidents.flatMap((incident) => incident.objects);
  const oldestMs = findTimeAfter(compactRevision, clock);
  const isBeyond = compactRevision > 0 && (sinceMs ?? 0) < (oldestMs ?? Infinity);
  const needsOlder = isBeyond || incidents.some(({ compacted }) => compacted);
  return {
    path,
    missingFrom: null,
    continuous: false,
    laterVersionCount: 0,
    sinceAt: toTimeText(sinceMs),
    incidents,
    rangeDeletions: ranges.plan(listed, context),
    compactRevision: compactRevision < 0 ? null : compactRevision,
    oldestAt: toTimeText(oldestMs),
    newestAt: toTimeText(clock.at(-1)?.timeMs),
    live: isLive,
    next: needsOlder ? [deletedCommand(objects, selection, { ...options, isCompacted: true })] : [],
    warnings: needsOlder
      ? [
          `deletions up to revision ${compactRevision} are compacted, so only an older backup has those objects`,
        ]
      : [],
  };
}

/** Returns whether the cluster creates and deletes such objects by itself, and the selection does not ask for them. */
const isRoutine = ({ generated, resource }: DeletedObject, selection: Selection): boolean =>
  generated && !selection.isNarrowed && !selection.namesResource(resource);

function findTimeAfter(revision: number, clock: readonly DatedRevision[]): number | undefined {
  return clock[partitionPoint(clock, (dated) => dated.revision <= revision)]?.timeMs;
}

/** Returns the latest time that a deletion can have. A finalizer can delay the removal for hours after the request. */
function findLatestTime(object: DeletedObject, clock: readonly DatedRevision[]): number {
  const ownMs = readTimeMs(object);
  if (object.endRevision === null && object.timeExact) return ownMs ?? Infinity;
  // The clocks of the nodes can be behind that of the API server.
  return Math.max(findTimeAfter(object.endRevision ?? object.revision, clock) ?? Infinity, ownMs ?? 0);
}

/** `k8s deleted`: finds the deleted objects, and groups them into incidents. */
import { partitionPoint } from '../../base/bytes/order.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import type { DatedRevision } from '../../check/kube-clock.ts';
import { parseSince } from '../../replay/until-text.ts';
import { flagText } from '../../ui/flags.ts';
import type { Warned } from '../../ui/options.ts';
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
import { type Comparison, compareWithNewer, type MissingOptions, withoutNewer } from './missing-keys.ts';
import { decodingFlags, formatFlags, Selection, type SelectionOptions } from './selection.ts';

/** The options of `k8sDeleted`. */
export interface K8sDeletedOptions extends SelectionOptions, MissingOptions {
  /** Earliest time, such as `1h` or `2026-03-02T09:00Z`. A deletion that may be later than this is listed. */
  since?: string | Date | undefined;
}

/** The result of `k8sDeleted`. */
export interface K8sDeletedResult extends Warned {
  /** The input. For a folder, this is its newest backup. */
  path: string;
  /** The newer input, if there are two. The times, the compaction and `next` are then not set. */
  missingFrom: string | null;
  /** The time that `since` names. */
  sinceAt: string | null;
  /** The incidents, oldest first. */
  incidents: Incident[];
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

/** Lists the deletions since the last compaction, or the objects that a newer input lacks. Throws like `k8sGet`. */
export async function k8sDeleted(
  path: string,
  options: K8sDeletedOptions,
  context: Context,
): Promise<K8sDeletedResult> {
  const selection = new Selection(options);
  const { missingFrom, encryptionConfig } = options;
  if (missingFrom !== undefined && options.since !== undefined)
    throw new UsageError('usage', `${flagText('since')} needs one input: a comparison of two has no times`);
  const since = options.since instanceof Date ? options.since.toISOString() : options.since;
  const sinceMs = since === undefined ? undefined : parseSince(since, context.notice);
  return await readObjects(path, withoutNewer(options), context, async (objects) => {
    const { state } = objects;
    selection.resolve(objects, await readCatalog(objects));
    const query = { objects, selection, encryptionConfig };
    const input = sh`${argument(state.path)}${state.inputFlags}`;
    const source = {
      selection,
      input,
      flags: decodingFlags(options),
      compactRevision: state.compactRevision,
    };
    if (missingFrom === undefined) return await readHistory(query, source, { ...options, sinceMs });
    const newer = await compareWithNewer(objects, { ...options, missingFrom }, context);
    return await readComparison(query, source, { newer, walDir: options.walDir });
  });
}

async function readComparison(
  query: DeletionQuery,
  source: CommandSource,
  { newer, walDir }: { newer: Comparison; walDir: string | undefined },
): Promise<K8sDeletedResult> {
  const missingFrom = sh`${[option('missing-from', newer.path), formatFlags({ 'wal-dir': walDir })]}`;
  const incidents = planIncidents(await listMissing(query, newer), {
    ...source,
    compactRevision: -1,
    missingFrom,
  });
  return {
    path: query.objects.state.path,
    missingFrom: newer.path,
    sinceAt: null,
    // A container that was created again is of no interest unless it has lost objects.
    incidents: incidents.filter(({ objects }) => objects.some(({ existsAgain }) => !existsAgain)),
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
): Promise<K8sDeletedResult> {
  const { objects, selection } = query;
  const { path, compactRevision, isLive } = objects.state;
  const { found, clock } = await listDeleted(query);
  const incidents = planIncidents(found, source).filter((incident) =>
    incident.objects.some((object) => findLatestTime(object, clock) >= (sinceMs ?? 0)),
  );
  const oldestMs = findTimeAfter(compactRevision, clock);
  const isBeyond = compactRevision > 0 && (sinceMs ?? 0) < (oldestMs ?? Infinity);
  const needsOlder = isBeyond || incidents.some(({ compacted }) => compacted);
  return {
    path,
    missingFrom: null,
    sinceAt: toTimeText(sinceMs),
    incidents,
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

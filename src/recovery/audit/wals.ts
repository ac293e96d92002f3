/** Places the WALs whose history is unproven: in the result's history and before its end, or elsewhere. */
import { crc32c } from '../../base/hash/crc32c.ts';
import { countWrites } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import { replayWal } from '../../datadir/replay.ts';
import { findConflictingKeys, type PlacedState, placeState } from '../evidence/comparison.ts';
import { type Anchor, canFollow } from '../evidence/rebuild/anchors.ts';
import { compareWals, endsInBump, rowsAt } from '../evidence/shared-history.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { emptyDatabase } from '../../store/empty-database.ts';
import { valueOf } from '../../store/mvcc/key-value.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { type AuditCase, databasesBeside, isIntact, type LossOrLimit } from './case.ts';
import { isFromStart } from './same-history.ts';
import type { ScannedWal } from './scans.ts';

/** Returns whether something shows that a WAL is of another history than the result. */
export function isOfOtherHistory(scan: ScannedWal, { claim, result, ownWals }: AuditCase): boolean {
  const { wal } = scan;
  const own = [...ownWals].map((other) => other.wal);
  const { nodeId, clusterId } = wal.reader.metadata ?? {};
  const hasOtherEntries = own.some((other) => other !== wal && compareWals(wal, other) === 'different');
  const clusterIds = own.flatMap(({ reader }) => reader.metadata?.clusterId ?? []);
  const hasOtherId = clusterId !== undefined && clusterIds.some((id) => id !== clusterId);
  if (hasOtherEntries || hasOtherId) return true;
  if (ownWals.has(scan) || !wal.hasNormalEntry) return false;
  const ids = [...result.schema.members.map(({ id }) => id), ...result.schema.removedMembers];
  const isStranger =
    nodeId !== undefined && !ids.includes(nodeId) && schemaTraitsOf(result.schema).keepsBucketsCurrent;
  // `--until` can name a point before a restore, which gives new ids and new indexes. `restores.ts` checks that.
  const mayBeLater = claim.until !== undefined && wal.isRestored && ownWals.size === 0;
  return (
    (isStranger && !mayBeLater && wal.lastIndex <= result.index) || (wal.isRestored && own.some(isFromStart))
  );
}

/** Marks the databases beside a WAL as of another history, so that their other keys are named. */
export function markForeign(scan: ScannedWal, audit: AuditCase): LossOrLimit[] {
  return databasesBeside(scan, audit).map((database) => ({ rival: { database, rivalry: 'foreign' } }));
}

/**
 * Returns whether the indexes of a WAL can be compared with that of the result. A new cluster numbers its entries anew, so a
 * WAL of an unproven history must lead to an earlier state of the result, or hold a write that the result has. It is
 * `unrefuted` if it contradicts nothing, which is also true of a new cluster.
 */
export async function placeWal(
  scan: ScannedWal,
  audit: AuditCase,
  { isProven, anchors }: { isProven: boolean; anchors: readonly Anchor[] },
): Promise<'placed' | 'unrefuted' | 'unplaced'> {
  const { result, ownWals } = audit;
  const entries = scan.wal.entries({ after: 0, upTo: result.index });
  if (ownWals.has(scan) || countWrites(entries, 1) === 0) return 'placed';
  const committed = isProven ? await replayMember(scan, scan.wal.commit, audit) : undefined;
  if (committed && !(await isEarlier(committed, audit))) return 'unplaced';
  if (!isProven) return precedesSalvage(anchors, audit) ? 'placed' : 'unplaced';
  if (anchors.length > 0 && (committed || (await hasUniqueValue(anchors, audit)))) return 'placed';
  // Without a common write, a conflict in the uncommitted entries may show another history.
  const whole = committed && (await replayMember(scan, scan.wal.lastIndex, audit));
  return whole && (await isEarlier(whole, audit)) ? 'unrefuted' : 'unplaced';
}

async function isEarlier(state: PlacedState, audit: AuditCase): Promise<boolean> {
  return (
    state.revision <= audit.result.revision &&
    (await findConflictingKeys(state, audit.result, audit)).size === 0
  );
}

/** A salvage may have taken entries from before a restore, which has raised the revision without an entry. */
function precedesSalvage(anchors: readonly Anchor[], { result }: AuditCase): boolean {
  const last = anchors.at(-1);
  return last !== undefined && (endsInBump(result.rows, result.revision) || canFollow(last, result));
}

/** Returns whether an anchor has a value that no other record has. Another history can repeat the other values by chance. */
async function hasUniqueValue(anchors: readonly Anchor[], { result, pacer }: AuditCase): Promise<boolean> {
  const counts = new Map<number, number>();
  for (const { revision } of anchors)
    for (const { value } of rowsAt(result.rows, revision) ?? []) counts.set(crc32c(valueOf(value)), 0);
  await eachRecord(result.rows, { pacer }, ({ valueStart, valueEnd }, { value }) => {
    const digest = crc32c(value.subarray(valueStart, valueEnd));
    if (counts.has(digest)) counts.set(digest, counts.get(digest)! + 1);
  });
  return [...counts.values()].includes(1);
}

/** Returns the state to which a WAL leads by the result's index. Returns undefined if it has no undamaged base. */
async function replayMember(
  scan: ScannedWal,
  commit: number,
  audit: AuditCase,
): Promise<PlacedState | undefined> {
  const [{ wal, name }, { result, pacer }] = [scan, audit];
  const database = databasesBeside(scan, audit).find(isIntact);
  if ((database?.index ?? 0) + 1 < wal.firstIndex || (!database && !isFromStart(wal))) return undefined;
  const version = detectDataVersion(database?.schema, wal);
  const rows = new Overlay(new BoltView(database?.source ?? emptyDatabase(name, version).source));
  const options = {
    version,
    commit,
    upTo: result.index,
    hasTerm: false,
    passwordCost: THROWAWAY_PASSWORD_COST,
    pacer,
  };
  const replay = await replayWal(rows, wal, options).catch(ignoreDamage);
  return replay && placeState(rows, name);
}

/**
 * Judges a database whose older meta page leads to a later state than its live one. Either the live root page is stale,
 * or etcd was killed in a commit that had written its root over the older one. Only the second case is harmless.
 */
import type { Source } from '../../base/fs/source.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { isForeignWal } from '../../check/agreement/position.ts';
import { ignoreDamage } from '../../errors.ts';
import { readMetas, withOlderMeta } from '../../format/bolt/meta.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { replayWal } from '../../datadir/replay.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { RESTORE_TERM } from '../../datadir/start.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { assertUndamaged } from '../../check/undamaged.ts';
import { ACCESS_BUCKETS, findDifferentRow, placeState } from './comparison.ts';

/** Returns whether the WAL fails to lead from the live tree to the later one. The live tree must be undamaged. */
export async function hasStaleRoot(source: Source, wal: EffectiveWal, pacer: Pacer): Promise<boolean> {
  const olderSource = withOlderMeta(source, readMetas(source));
  if (!olderSource) return false;
  try {
    const rows = new Overlay(new BoltView(source));
    const live = schemaOfView(rows, source.name);
    const older = placeState(new BoltView(olderSource), source.name);
    if (wal.termAt(older.index) !== (older.term ?? -1)) return false;
    // A root from before a restore is not on the WAL, whatever its index.
    if (isForeignWal({ schema: live, wal }) && !isForeignWal({ schema: older.schema, wal })) return true;
    const { consistentIndex = 0 } = live;
    if (older.index <= consistentIndex) return false;
    // A restore lowers the index in its last commit, and keeps the records.
    if (live.term === RESTORE_TERM && older.revision <= placeState(rows, source.name).revision) return false;
    if (consistentIndex + 1 < wal.firstIndex) return true;
    await assertUndamaged(olderSource, pacer);
    const { revision } = await replayWal(rows, wal, {
      version: detectDataVersion(live, wal),
      commit: older.index,
      upTo: older.index,
      hasTerm: false,
      passwordCost: THROWAWAY_PASSWORD_COST,
      pacer,
    });
    const difference = await findDifferentRow(rows, older.rows, ACCESS_BUCKETS, pacer);
    return revision !== older.revision || difference !== undefined;
  } catch (error) {
    // An unfinished commit can have written only some of its pages.
    return ignoreDamage(error) ?? false;
  }
}

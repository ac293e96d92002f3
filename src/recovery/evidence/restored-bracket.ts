/** Finds a restore between the dated writes around a time. Before it, the cluster had writes that the member lacks. */
import { formatTime } from '../../base/text/time.ts';
import type { DatedRevision } from '../../check/kube-clock.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { hasWritten, rowsAt } from './shared-history.ts';
import type { ResolvedUntil } from './until.ts';

/** Returns a sentence if the time of a point may lie before the restore with which the WAL begins. */
export function describeRestoreAround(
  { bracket }: ResolvedUntil,
  rows: BackendView,
  wal: EffectiveWal,
): string | undefined {
  const [span] = wal.spans();
  if (!bracket || bracket.timeMs === bracket.before.timeMs) return undefined;
  if (!wal.isRestored || span?.firstIndex !== 1) return undefined;
  const isSinceRestore = ({ revision }: DatedRevision): boolean =>
    hasWritten(span.entries({ after: 0, upTo: span.lastIndex }), rowsAt(rows, revision) ?? []);
  const { before, after, timeMs } = bracket;
  if (isSinceRestore(before) || (after && !isSinceRestore(after))) return undefined;
  const restore = `the member was restored after its write of ${formatTime(before.timeMs)}`;
  return `${restore}, so the cluster may have had another state at ${formatTime(timeMs)}`;
}

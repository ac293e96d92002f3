/** Decides up to which time an input is known to hold every write. */
import { timeInName, zoneUncertaintyMs } from '../backups/layouts.ts';
import { isDirectory } from '../base/fs/directory.ts';
import { isInUse } from '../datadir/assert-stopped.ts';
import type { OpenedInput } from './input.ts';

const MINUTE_MS = 60_000;

/**
 * Returns the time in the name of a backup, or −Infinity if it has none. The modification time does not count, because
 * a copy renews it. A member has no such limit, because it may have been idle since its last write.
 */
export function readTakenAtMs({ name, isUnpacked, isOfPieces, path }: OpenedInput): number {
  // The job can have stopped before the cluster did.
  if (isOfPieces) return -Infinity;
  if (isDirectory(name) || (!isUnpacked && isInUse(path))) return Infinity;
  const timeMs = timeInName(name);
  if (Number.isNaN(timeMs)) return -Infinity;
  // A name without a zone has UTC, or the time of this host.
  const offsetMs = zoneUncertaintyMs(name) > 0 ? new Date(timeMs).getTimezoneOffset() * MINUTE_MS : 0;
  return timeMs + Math.min(0, offsetMs);
}

/** Results of the layer `log` that the later checks share. */
import type { EffectiveWal } from './effective-wal.ts';
import type { Snap } from './snap-reader.ts';

/** Input for the check whether a server could start. */
export interface WalScan {
  wal: EffectiveWal;
  /** The .snap files, newest first. A server tries them in the same order. */
  snaps: Snap[];
  /** Names of the files in the snap directory. */
  snapNames: string[];
  /** Whether the WAL could be read to its end. A torn last record counts as the end. */
  isWhole: boolean;
}

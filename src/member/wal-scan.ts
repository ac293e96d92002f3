/** Results of the layer `log` that the later checks share. */
import type { DecodedV2Store } from '../format/snap/v2store.ts';
import type { EffectiveWal } from './effective-wal.ts';
import type { Snap } from './member-state.ts';

/** A .snap file that decodes. */
export interface NamedSnap extends Snap {
  store: DecodedV2Store;
}

/** Input for the check whether a server could start. */
export interface WalScan {
  wal: EffectiveWal;
  /** The .snap files, newest first. A server tries them in the same order. */
  snaps: NamedSnap[];
  /** Names of the files in the snap directory. */
  snapNames: string[];
  /** Whether the WAL could be read to its end. A torn last record counts as the end. */
  isWhole: boolean;
}

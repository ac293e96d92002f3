/** The data that a server serves: a member or a mount. */
import type { Version } from '../store/versions.ts';
import type { Core } from './core.ts';

export interface ServerTarget {
  core: Core;
  /** Emulated etcd version. */
  emulated: Version;
  /** Whether the leases in the data expire. In a mount, only leases that clients grant expire. */
  isTimed: boolean;
  /** Shuts down cleanly. No calls may follow. */
  stop(): Promise<void>;
}

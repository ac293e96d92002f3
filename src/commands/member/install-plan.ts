/** The options and the steps that both forms of `member install` share. */
import { join } from 'node:path';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import type { DataPlace } from '../../host/host.ts';
import type { ControlOptions } from './control.ts';
import type { RestoredDirectory } from './install-checks.ts';

export interface InstallOptions extends ControlOptions {
  /** The data directory to install into, if no service is to be managed. */
  dataDir?: string | undefined;
  /** Whether to go on if that directory offers no locks. */
  noLock?: boolean;
  /** The names or the peer URLs of members whose hosts are gone for good. */
  gone: readonly string[];
  allowsLowerRevision: boolean;
}

export const ALREADY_INSTALLED = 'this directory was installed before';

export const exchangeStepsOf = ({ dataDir }: DataPlace, { revision }: RestoredDirectory) =>
  ({
    copy: { id: 'copy', text: `copy the directory, at revision ${revision}, beside the old data` },
    moveAside: { id: 'move-aside', text: `keep any old data as ${join(dataDir, KEPT_PREFIX)}TIME` },
    putInPlace: { id: 'put-in-place', text: 'put the copy in its place' },
  }) as const;

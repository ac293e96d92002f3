/** The steps that both forms of `member install` share. */
import { join } from 'node:path';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import type { DataPlace } from '../../host/host.ts';
import type { RestoredDirectory } from './install-checks.ts';

export const ALREADY_INSTALLED = 'this directory was installed before';

export const describeExchange = ({ dataDir }: DataPlace, { revision }: RestoredDirectory) =>
  ({
    copy: { id: 'copy', text: `copy the directory, at revision ${revision}, beside the old data` },
    moveAside: { id: 'move-aside', text: `keep any old data as ${join(dataDir, KEPT_PREFIX)}TIME` },
    putInPlace: { id: 'put-in-place', text: 'put the copy in its place' },
  }) as const;

export const INSTALL_REFUSAL = {
  start: 'cannot install this member',
  override: '--accept-loss gives them up',
};

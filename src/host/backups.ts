/** Finds the backups of a host. */
import { join } from 'node:path';
import { listVisibleNames } from './root.ts';
import { dataDirOf, type Host, isRancher } from './host.ts';
import { readStartLines } from './readers/unit.ts';

/** The unit and the folder of `packaging/nightly`. */
const BACKUP_UNIT = 'etcdkit-backup.service';
export const USUAL_BACKUP_DIR = '/var/backups/etcd';

/** Returns the folder of the host's backups, unless it is empty or hidden. */
export function findBackupDir(host: Host): string | undefined {
  const { root } = host;
  const commands = readStartLines(root, BACKUP_UNIT).join('\n');
  const ofJob = /etcdkit backup (\/\S+)/.exec(commands)?.[1];
  const folders = [
    ...(ofJob === undefined ? [] : [root.resolve(ofJob)]),
    ...(isRancher(host) ? [join(dataDirOf(host), '../snapshots')] : []),
    root.resolve(USUAL_BACKUP_DIR),
  ];
  return folders.find((folder) => listVisibleNames(folder).length > 0);
}

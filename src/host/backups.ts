/** Finds the backups of a host. */
import { basename, join } from 'node:path';
import { listVisibleNames } from './root.ts';
import { dataDirOf, type Host, isRancher } from './host.ts';
import { readStartCommands } from './readers/unit.ts';

/** The units and the folder of `packaging/nightly`. */
const BACKUP_UNITS = ['etcdkit-follow.service', 'etcdkit-backup.service'];
const USUAL_BACKUP_DIR = '/var/backups/etcd';

/** Returns the folder of the host's backups, unless it is empty or hidden. */
export function findBackupDir(host: Host): string | undefined {
  const { root } = host;
  const ofJobs = BACKUP_UNITS.map((unit) => readStartCommands(root, unit).map(findDestination).find(Boolean));
  const folders = [
    ...ofJobs.flatMap((folder) => (folder?.startsWith('/') ? root.resolve(folder) : [])),
    ...(isRancher(host) ? [join(dataDirOf(host), '../snapshots')] : []),
    root.resolve(USUAL_BACKUP_DIR),
  ];
  return folders.find((folder) => listVisibleNames(folder).length > 0);
}

/** Returns the folder for a new backup. That of the host can belong to another installation, and two series in it block a restore. */
export function chooseBackupDir(host: Host | undefined, memberId: string): string {
  if (host?.isSelected) return `${USUAL_BACKUP_DIR}-${memberId}`;
  return (host && findBackupDir(host)) ?? USUAL_BACKUP_DIR;
}

/** Returns the operand of `etcdkit backup` in a command, which may start it through a shell. */
function findDestination(words: readonly string[]): string | undefined {
  const at = words.findIndex((word, index) => basename(word) === 'etcdkit' && words[index + 1] === 'backup');
  return at < 0 ? /etcdkit backup (\S+)/.exec(words.join(' '))?.[1] : words[at + 2];
}

/** The names under which Kubernetes distributions keep their backups. docs/reference/inputs.md shows each layout. */
import { basename, resolve } from 'node:path';
import { MEMBER_DIRECTORY } from '../format/datadir.ts';
import { NAME_FIGURES, parseBackupName } from './name.ts';

export interface BackupLayout {
  /** The programs that write this layout. */
  writer: string;
  /** End of the path of a backup. The writer fetches it from etcd, so it always has a SHA-256. */
  backup?: RegExp;
  /** Names of the files beside a backup that hold no keys. */
  companion?: RegExp;
  /** Returns the name of the backup that the writer makes together with a companion. */
  backupOfCompanion?: (name: string) => string;
  /** Path of the backup in the writer's archive. */
  entry?: RegExp;
  /** Set if the writer keeps its backups in subfolders. */
  folder?: {
    /** Returns whether a folder of this name, with entries of these names, is such a subfolder. */
    matches(name: string, names: readonly string[]): boolean;
    /** Name of the only backup in it. */
    backup?: string;
    /** Names that are companions only in such a folder. */
    companion?: string;
    /** Name of a folder beside such folders that holds no backups. */
    sibling?: string;
  };
}

const GARDENER_NAME = /^\.?(Full|Incr)-\d+-(\d+)-(\d+)(?:\D.*)?$/;
/** A date, with or without a time of day and a zone. It is a lookahead, so that the digits of a host name hide no later date. */
const DATE_AND_TIME =
  /(?<!\d)(?=((20\d\d)[-_.]?(0[1-9]|1[0-2])[-_.]?([0-3]\d)(?:[T_ -]?([0-2]\d)[:_-]?([0-5]\d)(?:[:_-]?([0-5]\d)(?:\.\d+)?)?(?:([+-][01]\d)[:-]?(00|30|45))?)?)(?!\d))/g;
/** A time before etcd's release in 2014 is another number, such as a bumped revision. */
const SECONDS_IN_NAME = /[-_](1[4-9]\d{8})(?:\d{3})?(?:\.[^/]*)?$/;
const DAY_MS = 86_400_000;
const ZONE_OFFSET_MS_MAX = 14 * 3_600_000;
const KUBESPRAY_BACKUP = 'snapshot.db';
const KOPS_BACKUP = 'etcd.backup.gz';
const KOPS_META = '_etcd_backup.meta';

/** A plain folder needs no row: all of its files are backups. */
const LAYOUTS: readonly BackupLayout[] = [
  {
    writer: 'k3s and RKE2',
    backup: /\/[^/]+-[^/]+-1\d{9}(?:\.zip)?$/,
    companion: /^\.metadata$/,
  },
  {
    writer: 'RKE1',
    backup: /\d{4}-\d\d-\d\dT[^/]+\.zip$/,
    companion: /\.rkestate$/,
    entry: /^backup\/[^/.]+(?:\.[^/]*_etcd)?$/,
  },
  { writer: 'k0s', backup: /\/k0s_backup_[^/]+\.tar\.gz$/, entry: /^etcd-snapshot\.db$/ },
  {
    writer: 'OpenShift',
    backup: /\/snapshot_\d{4}-\d\d-\d\d_\d{6}(?:__POSSIBLY_DIRTY__)?\.db$/,
    companion: /^static_kuberesources_.+\.tar\.gz$/,
    backupOfCompanion: (name) => name.replace(/^static_kuberesources(.+)\.tar\.gz$/, 'snapshot$1.db'),
  },
  {
    writer: 'Kubespray',
    backup: /\/etcd-\d{4}-\d\d-\d\d_[\d:]{8}\/snapshot\.db$/,
    folder: {
      matches: (name, names) =>
        /^etcd-\d{4}-\d\d-\d\d_\d\d:\d\d:\d\d$/.test(name) ||
        (names.includes(KUBESPRAY_BACKUP) && (/^etcd-\d/.test(name) || names.includes(MEMBER_DIRECTORY))),
      backup: KUBESPRAY_BACKUP,
      companion: MEMBER_DIRECTORY,
    },
  },
  {
    writer: 'kOps',
    backup: /\/etcd\.backup\.gz$/,
    companion: /^_etcd_backup\.meta$/,
    folder: {
      matches: (name, names) =>
        /^\d{4}-\d\d-\d\dT[\d:]{8}Z-\d+$/.test(name) ||
        names.includes(KOPS_BACKUP) ||
        names.includes(KOPS_META),
      backup: KOPS_BACKUP,
      sibling: 'control',
    },
  },
  {
    writer: 'gardener',
    backup: /\/Full-\d+-\d+-\d+[^/]*$/,
    folder: { matches: (name, names) => name === 'v1' || names.some((child) => GARDENER_NAME.test(child)) },
  },
  { writer: 'Talos', backup: /\d{4}-\d\d-\d\dT[^/]+\.snap(?:\.zst)?(?:\.age)?$/ },
  { writer: 'etcdkit', backup: new RegExp(NAME_FIGURES + /\.(?:db|tar)(?:\.gz|\.zst)?(?:\.age)?$/.source) },
];

const CHECKSUM_NAME = /\.(?:md5|sha\d*)(?:sum)?$|\.(?:asc|sig)$|^(?:md5|sha\d+)sums$/i;
const TEMPORARY_NAME = /\.(?:part|partial|tmp|temp)$/i;
const TEXT_NAME = /\.(?:html|json|lock|log|md|prom|sh|txt|ya?ml)$|^README$/i;

/** Names that are not backups in any folder. */
const OTHER_NAMES: ReadonlyArray<readonly [pattern: RegExp, reason: string]> = [
  [TEMPORARY_NAME, 'temporary file'],
  [/^\./, 'hidden file'],
  [CHECKSUM_NAME, 'checksum or signature'],
  [TEXT_NAME, 'not named like a backup'],
];

/** Returns whether gardener uses a subfolder of this name. */
export const isGardenerFolder = (name: string): boolean => /^(?:v[12]|Backup-\d+)$/.test(name);

/** Returns whether a layout gives this path or URL to a backup, so that the file must end with a SHA-256. */
export function isNamedAsBackup(path: string): boolean {
  return LAYOUTS.some(({ backup }) => backup?.test(resolve(path)));
}

/** Returns whether a file lacks the name of a layout, although another one in its list has such a name. */
export const isOutsideLayout = (path: string, list: ReadonlyArray<{ path: string }>): boolean =>
  !isNamedAsBackup(path) && list.some((backup) => isNamedAsBackup(backup.path));

/** Returns whether `path` is the backup in the zip of RKE1, which has the name of that zip. */
export const isBackupOfZip = (zip: string, path: string): boolean =>
  zip.endsWith('.zip') && path.endsWith(`/backup/${basename(zip, '.zip')}`);

/**
 * Returns the time in the name of a backup or of its folder, in milliseconds since 1970, or NaN. The default zone is UTC.
 * If the name has only a date, `modifiedMs` selects the time within that day.
 */
export function timeInName(path: string, modifiedMs = 0): number {
  const [name = '', folder = ''] = path.split('/').toReversed();
  // The source in a name of `backup` may look like a time.
  const own = parseBackupName(name);
  if (own) return own.timeMs;
  const seconds = SECONDS_IN_NAME.exec(name)?.[1];
  if (seconds !== undefined) return Number(seconds) * 1000;
  // The date of a folder without a time of day does not order the files in it.
  const match = longestDateIn(name) ?? longestDateIn(folder, { needsTime: true }) ?? [];
  const [, , year, month, day, hour = '00', minute = '00', second = '00', ...zone] = match;
  const [zoneHours = '+00', zoneMinutes = '00'] = zone;
  const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zoneHours}:${zoneMinutes}`);
  return match[5] ? timeMs : Math.min(Math.max(timeMs, modifiedMs), timeMs + DAY_MS - 1);
}

/** Returns by how much {@link timeInName} can be off, in milliseconds. A name without a zone can have a local time. */
export function zoneUncertaintyMs(path: string): number {
  const [name = '', folder = ''] = path.split('/').toReversed();
  const match = longestDateIn(name) ?? longestDateIn(folder, { needsTime: true });
  const hasZone = match && (match[8] !== undefined || match.input[match.index + match[1]!.length] === 'Z');
  return SECONDS_IN_NAME.test(name) || hasZone ? 0 : ZONE_OFFSET_MS_MAX;
}

/** Returns the name of a backup without its time. The backups that one job writes on several hosts differ in it. */
export function nameWithoutTime(path: string): string {
  const name = basename(path);
  return name.replace(SECONDS_IN_NAME.exec(name)?.[1] ?? longestDateIn(name)?.[1] ?? '', '');
}

/** Returns the last of the longest matches. */
function longestDateIn(name: string, { needsTime = false } = {}): RegExpExecArray | undefined {
  const matches = Array.from(name.matchAll(DATE_AND_TIME)).filter((match) => !needsTime || match[5]);
  return matches.sort((a, b) => a[1]!.length - b[1]!.length).at(-1);
}

/** Returns the layout of which a folder is a subfolder, if there is one. */
export function layoutOfFolder(name: string, names: readonly string[]): BackupLayout | undefined {
  return LAYOUTS.find(({ folder }) => folder?.matches(name, names));
}

/** Returns whether a layout keeps a folder of this name beside its subfolders, and `entries` has one of those. */
export const isBesideLayout = (name: string, entries: ReadonlyArray<{ name: string }>): boolean =>
  LAYOUTS.some(
    ({ folder }) => folder?.sibling === name && entries.some((entry) => folder.matches(entry.name, [])),
  );

/** Returns whether a folder with these entries may be one of Kubespray, although it looks like a data directory. */
export const mayBeKubespray = (names: readonly string[]): boolean =>
  names.includes(KUBESPRAY_BACKUP) && names.includes(MEMBER_DIRECTORY);

/** Returns the layout in which an entry of this name is a companion. `own` is the layout of its folder. */
export function layoutOfCompanion(name: string, own?: BackupLayout): BackupLayout | undefined {
  return own?.folder?.companion === name ? own : LAYOUTS.find(({ companion }) => companion?.test(name));
}

/** Returns the name of the backup that is written together with a companion of this name, if there is one. */
export const backupOfCompanion = (name: string): string | undefined =>
  layoutOfCompanion(name)?.backupOfCompanion?.(name);

/** Returns the reason why a file of this name beside backups is not one itself, if there is any. */
export function reasonToSkip(name: string): string | undefined {
  return OTHER_NAMES.find(([pattern]) => pattern.test(name))?.[1];
}

export const isNamedAsTemporary = (name: string): boolean => TEMPORARY_NAME.test(name);

/** Returns whether a skipped file is text by its name. Others, such as temporary files, may hold keys. */
export const isNamedAsText = (name: string): boolean => CHECKSUM_NAME.test(name) || TEXT_NAME.test(name);

/** Returns whether this path in an archive is that of a backup, whatever its content. */
export function isBackupEntry(path: string): boolean {
  return LAYOUTS.some(({ entry }) => entry?.test(path));
}

export interface GardenerName {
  isFull: boolean;
  /** Whether the name is that of an unfinished copy: it has a suffix such as `.tmp`, or the leading dot of rsync. */
  isTemporary: boolean;
  /** The last revision in the file. For a full backup it can be too low (gardener/etcd-backup-restore#1044). */
  revision: number;
  /** Time of creation in milliseconds since 1970. */
  timeMs: number;
}

export const isDelta = (name: string): boolean => parseGardenerName(name)?.isFull === false;

/** Parses a name such as `Incr-00000022-00000029-1772442000.gz`. The content tells its wrappers, so any suffix is accepted. */
export function parseGardenerName(name: string): GardenerName | undefined {
  const [, kind, revision, seconds] = GARDENER_NAME.exec(name) ?? [];
  // An unpacked delta is JSON.
  const isPlainDelta = /^Incr[-\d]+\.json$/.test(name);
  if (kind === undefined || (isNamedAsText(name) && !isPlainDelta)) return undefined;
  return {
    isFull: kind === 'Full',
    isTemporary: TEMPORARY_NAME.test(name) || name.startsWith('.'),
    revision: Number(revision),
    timeMs: Number(seconds) * 1000,
  };
}

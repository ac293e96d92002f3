/** Compares the mounts that a host is set up to have with those of the kernel. */
import { basename, dirname, join } from 'node:path';
import { isFile, resolveLinks } from '../base/fs/directory.ts';
import { identityIfVisible, isSameFile } from '../base/fs/open-file-holders.ts';
import { MEMBER_DIRECTORY } from '../format/datadir.ts';
import { memberDatabasePath } from '../datadir/paths.ts';
import { dataDirOf, type DataPlace, type Host, hostWalDirOf } from './host.ts';
import { readProcessFile } from './processes.ts';
import type { Root } from './root.ts';

const UNIT_DIRECTORY = '/etc/systemd/system';

interface PlannedMount {
  point: string;
  /** The unit that mounts it. Undefined for a line of `/etc/fstab`. */
  unit?: string;
  /** The directory that a bind mount shows. */
  source?: string | undefined;
}

export interface MissingMount extends PlannedMount {
  /** Whether another directory than `source` is mounted there, as after a bind mount that preceded its disk. */
  isOccupied?: boolean;
}

const isBind = (options = ''): boolean => /(?:^|,)r?bind(?:,|$)/.test(options);

/** Parses the format of fstab(5), which the table of the kernel has too. */
function parseTable(table = ''): PlannedMount[] {
  return table.split('\n').flatMap((line) => {
    const fields = line.trim().split(/\s+/);
    const [source, point, , options] = fields.map((field) => field.replaceAll('\\040', ' '));
    if (source!.startsWith('#') || !point?.startsWith('/') || point === '/') return [];
    return { point, source: isBind(options) ? source : undefined };
  });
}

/** systemd names a mount unit after its point, with `-` for a slash (systemd.mount(5)). */
function parseUnit(unit: string, text = ''): PlannedMount {
  const valueOf = (key: string): string | undefined =>
    new RegExp(`^\\s*${key}\\s*=(.*)`, 'm').exec(text)?.[1]!.trim();
  const point = `/${basename(unit, '.mount')}`
    .replaceAll('-', '/')
    .replaceAll(/\\x([\da-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return { point, unit, source: isBind(valueOf('Options')) ? valueOf('What') : undefined };
}

/** A unit of the operator counts even if it is not enabled: `RequiresMountsFor` can start it, or it was started by hand. */
function listUnits(root: Root): PlannedMount[] {
  const folders = root.list(UNIT_DIRECTORY).filter((name) => /\.(?:wants|requires)$/.test(name));
  return ['', ...folders]
    .map((name) => join(UNIT_DIRECTORY, name))
    .flatMap((folder) => root.list(folder).map((name) => join(folder, name)))
    .filter((path) => /^\w.*\.mount$/.test(basename(path)) && isFile(root.resolve(path)))
    .map((path) => parseUnit(basename(path), readProcessFile(root.resolve(path))));
}

/** Returns the mounts that hold a path or the source of its bind mount, in the order in which to mount them. */
function mountsBehind(root: Root, path: string, planned: readonly PlannedMount[]): PlannedMount[] {
  const target = root.follow(path);
  const holding = planned.filter(({ point }) => `${target}/`.startsWith(`${root.follow(point)}/`));
  const rest = planned.filter((one) => !holding.includes(one));
  return holding
    .sort((a, b) => root.follow(a.point).length - root.follow(b.point).length)
    .flatMap((one) => [...(one.source ? mountsBehind(root, one.source, rest) : []), one]);
}

/** Returns the first mount that one of the paths needs and lacks. The mounts of another machine are unknown. */
export function findMissingMount(root: Root, paths: readonly string[]): MissingMount | undefined {
  const table = readProcessFile('/proc/self/mounts');
  if (root.isForeign || table === undefined) return undefined;
  const mounted = parseTable(table).map(({ point }) => point);
  const planned = [...parseTable(readProcessFile(root.resolve('/etc/fstab'))), ...listUnits(root)];
  for (const one of paths.flatMap((path) => mountsBehind(root, path, planned))) {
    const [point, source] = [root.resolve(one.point), one.source && root.resolve(one.source)];
    const isVisible = identityIfVisible(point) !== undefined;
    // systemd creates the point of a unit.
    if (!isVisible && one.unit === undefined) continue;
    if (!mounted.includes(resolveLinks(point))) return { ...one, point, source };
    if (isVisible && source && identityIfVisible(source) && !isSameFile(point, source))
      return { ...one, point, source, isOccupied: true };
  }
  return undefined;
}

/** Returns the first mount that the database or the WAL of a host needs and lacks. */
export function findUnmounted(host: Host): MissingMount | undefined {
  const database = memberDatabasePath(join(dataDirOf(host), MEMBER_DIRECTORY));
  return findMissingMount(host.root, [database, hostWalDirOf(host)]);
}

/** Returns a clause, such as `/var/lib/etcd is not mounted`. */
export const describeMissingMount = ({ point, source, isOccupied }: MissingMount): string =>
  `${point} is not mounted${isOccupied ? ` from ${source}` : ''}`;

/** Returns the member directory or the WAL directory if it is on a file system of its own, so that it cannot be renamed. */
export function findMountPoint(place: DataPlace): string | undefined {
  return [join(place.dataDir, MEMBER_DIRECTORY), place.walDir].find((path) => {
    const own = path && identityIfVisible(path);
    return own && own.dev !== identityIfVisible(dirname(path))?.dev;
  });
}

/** Selects the database or member directory in an archive, by file names and first bytes. */
import { basename, dirname, join, relative } from 'node:path/posix';
import { containerOfStart } from '../format/archive/container.ts';
import { nameWithin } from '../format/archive/reader.ts';
import {
  DATABASE_NAME,
  kindOfPath,
  MEMBER_DIRECTORY,
  SNAP_DIRECTORY,
  WAL_DIRECTORY,
} from '../format/datadir.ts';
import { isDatabase, isLevelFile } from './file-type.ts';
import {
  backupOfCompanion,
  isBackupEntry,
  isNamedAsBackup,
  layoutOfCompanion,
  layoutOfFolder,
  mayBeKubespray,
  parseGardenerName,
  reasonToSkip,
} from '../backups/layouts.ts';

type Meaning = 'database' | 'packed' | 'other';

/** The part of an archive that a path names. */
export interface Selector {
  /** Path from the root of the archive. An empty string selects everything. */
  inner: string;
  /** Whether `inner` is relative to a member that can lie in any directory. */
  isWithinMember?: boolean;
  /** A WAL directory that is unpacked as well, but is not a choice. */
  walInner?: string | undefined;
}

export class Contents {
  /** Whether a manifest says that the database was bundled without its member. */
  isBareDatabase = false;
  /** The folder of a member and a backup, if they are the only databases and that member may be Kubespray's v2 backup. */
  openFolder: string | undefined;
  /** Paths that select files. Empty if all files are wanted. */
  readonly #wanted: readonly string[];
  readonly #found = new Map<string, Meaning>();
  readonly #names = new Set<string>();
  readonly #selector: Selector;
  /** The directories that hold a backup. */
  readonly #backupFolders = new Set<string>();
  /** Files that may be damaged backups. A blank one begins with zeros, or is empty. */
  readonly #suspects: Array<{ name: string; isBlank: boolean }> = [];
  #databaseCount = 0;
  /** Whether a layout names the backup in this archive. An empty file in another directory is then not a backup. */
  #isOfLayout = false;

  constructor(selector: Selector) {
    const { inner } = (this.#selector = selector);
    // Compressed entries are unpacked under their name without `.gz`.
    this.#wanted = inner === '' ? [] : [...new Set([inner, nameWithin(inner)])];
  }

  /** Returns whether a file is a requested path, lies below one, or is a nested archive that one leads into. */
  isWanted(name: string): boolean {
    return this.#isSelected(name) || this.pathWithin(name) !== '' || this.#isOfSeparateWal(name);
  }

  #isSelected(name: string): boolean {
    return this.#wanted.length === 0 || this.#wantedPart(name) !== '';
  }

  #isOfSeparateWal(name: string): boolean {
    const { walInner } = this.#selector;
    if (walInner === undefined || !name.startsWith(`${walInner}/`)) return false;
    const isOfSelectedMember = dataDirAround(name) !== undefined && this.#isSelected(name);
    return !isOfSelectedMember;
  }

  /** Returns the rest of the requested path if it continues inside the file `name`, or else an empty string. */
  pathWithin(name: string): string {
    const [inner = ''] = this.#wanted;
    const prefix = [`${name}/`, `${name}.gz/`].find((candidate) => inner.startsWith(candidate));
    return prefix === undefined ? '' : inner.slice(prefix.length);
  }

  /** Returns the prefix of `name` that the requested path names, or an empty string. */
  #wantedPart(name: string): string {
    for (const inner of this.#wanted) {
      const at = `/${name}/`.indexOf(`/${inner}/`);
      if (at === 0 || (at > 0 && this.#selector.isWithinMember)) return name.slice(0, at + inner.length);
    }
    return '';
  }

  /** Records a file. `head` is its first bytes, as `isDatabase` expects them. */
  add(name: string, head: Uint8Array): void {
    if (this.#isOfSeparateWal(name)) return;
    this.#names.add(name);
    const isData = isDatabase(head) || kindOfPath(name) === 'segment';
    const directory = (isData ? dataDirAround(name) : undefined) ?? enclosingDirectory(name);
    const wanted = this.#wantedPart(name);
    const found = directory ?? name;
    // If the path names one file of a member, select only that file.
    const root = wanted.length > found.length ? wanted : found;
    const meaning =
      directory !== undefined || isDatabase(head) ? 'database' : containerOfStart(head) && 'packed';
    // A backup that has lost its meta pages is known only by its name, or by an intact one in the archive.
    const mayBeBackup = reasonToSkip(basename(name)) === undefined;
    const isOfLayout =
      isBackupEntry(name) || (isNamedAsBackup(`/${name}`) && !layoutOfCompanion(basename(dirname(name))));
    const isNamed = mayBeBackup && (name.endsWith('.db') || isOfLayout);
    this.#set(root, meaning || (isNamed ? 'database' : 'other'));
    if (root !== name) return;
    this.#isOfLayout ||= isBackupEntry(name);
    if (meaning === 'database') this.#backupFolders.add(dirname(name));
    const isBlank = head.every((byte) => byte === 0);
    if (!meaning && mayBeBackup && (isBlank || head.includes(0))) this.#suspects.push({ name, isBlank });
    if (this.#backupFolders.size === 0) return;
    // Only a new backup can change the result for an earlier file.
    const open = this.#suspects.splice(meaning === 'database' ? 0 : -1);
    for (const suspect of open) {
      if ((suspect.isBlank && !this.#isOfLayout) || this.#backupFolders.has(dirname(suspect.name)))
        this.#set(suspect.name, 'database');
      else this.#suspects.push(suspect);
    }
  }

  /** The archives that the choice of one database would leave unread. */
  get otherArchives(): string[] {
    return this.#databaseCount === 1 ? this.#listNames('packed') : [];
  }

  /** Returns the paths of the backups that a layout expects in the selected folders, but that the archive lacks. */
  lostBackups(directories: Iterable<string>): string[] {
    const folders = new Map<string, string[]>();
    for (const path of directories) if (this.#isSelected(path)) folders.set(path, []);
    for (const name of this.#names) {
      const folder = dirname(name);
      if (!folders.has(folder) && this.#isSelected(folder)) folders.set(folder, []);
      folders.get(folder)?.push(basename(name));
    }
    return [...folders].flatMap(([folder, names]) => {
      const backup = layoutOfFolder(basename(folder), names)?.folder?.backup;
      const isLost = backup !== undefined && !names.includes(backup) && !names.includes(nameWithin(backup));
      const isChosen = this.choices.some((choice) => `${choice}/`.startsWith(`${folder}/`));
      const orphaned = names
        .flatMap((name) => backupOfCompanion(name) ?? backupOfCompanion(`${name}.gz`) ?? [])
        .filter((expected) => !names.some((name) => name.startsWith(expected) && !reasonToSkip(name)));
      return [...(isLost && !isChosen ? [backup] : []), ...orphaned].map((name) => join(folder, name));
    });
  }

  /** Records that an archive holds a database too. */
  addDatabase(name: string): void {
    this.#set(name, 'database');
  }

  /** Decides whether the member in {@link openFolder} is a database. */
  closeFolder({ isMember }: { isMember: boolean }): void {
    if (!isMember) this.#set(this.openFolder!, 'other');
    this.openFolder = undefined;
  }

  #listNames(meaning: Meaning): string[] {
    return [...this.#found].filter(([, found]) => found === meaning).map(([name]) => name);
  }

  #set(path: string, meaning: Meaning): void {
    const change = Number(meaning === 'database') - Number(this.#found.get(path) === 'database');
    this.#databaseCount += change;
    this.#found.set(path, meaning);
    if (change === 0) return;
    const pair = this.#databaseCount === 2 ? this.#listNames('database') : [];
    this.openFolder = pair.find((folder) =>
      pair.some((other) => mayBeKubespray([MEMBER_DIRECTORY, relative(folder, other)])),
    );
  }

  /**
   * Paths that could be selected as the input, in archive order. The list is empty if the archive has several files and
   * none of them is a database or an archive.
   */
  get choices(): string[] {
    const [only, ...more] = this.#names;
    if (this.#walDirectory !== undefined) return [this.#walDirectory];
    if (only !== undefined && more.length === 0 && !this.hasCertificates) return [this.#meantBy(only)];
    for (const meaning of ['database', 'packed'] as const) {
      const names = this.#listNames(meaning);
      // Among several databases, no archive was opened, so its name decides.
      const zipped =
        meaning === 'database' && this.isAmbiguous
          ? this.#listNames('packed').filter((name) => isNamedAsBackup(`/${name}`))
          : [];
      if (names.length > 0) return [...names, ...zipped];
    }
    return [];
  }

  /** The directory of the selected files, if they are all WAL segments of one directory outside a `member` directory. */
  get #walDirectory(): string | undefined {
    const names = [...this.#names];
    const [directory, ...others] = new Set(names.map((name) => dirname(name)));
    const areSegments = names.every(
      (name) => kindOfPath(name) === 'segment' && this.#wantedPart(name) !== name,
    );
    const isOfMember = `/${directory}`.endsWith(`/${MEMBER_DIRECTORY}/${WAL_DIRECTORY}`);
    const isOneFile = names.length === 1 && directory === '.';
    return areSegments && others.length === 0 && !isOfMember && !isOneFile ? directory : undefined;
  }

  /** Returns the path to select for the only file of an archive: the file, or the member of which it is a part. */
  #meantBy(only: string): string {
    const isOfMember =
      (kindOfPath(only) === 'segment' && dirname(only) !== '.') ||
      (`/${only}`.endsWith(`/${SNAP_DIRECTORY}/${DATABASE_NAME}`) && !this.isBareDatabase);
    return isOfMember ? [...this.#found.keys()][0]! : only;
  }

  /** Returns a path that selects only this choice. A directory around another choice needs its `member` directory. */
  selectingPath(choice: string): string | undefined {
    const prefix = choice === '.' ? '' : `${choice}/`;
    if (!this.choices.some((other) => other !== choice && other.startsWith(prefix))) return choice;
    const memberDir = prefix + MEMBER_DIRECTORY;
    return [...this.#names].some((name) => name.startsWith(`${memberDir}/`)) ? memberDir : undefined;
  }

  /** Whether any file is named like a certificate or a private key. */
  get hasCertificates(): boolean {
    return [...this.#names].some((name) => /\.(?:crt|key|pem)$/.test(name));
  }

  /** Whether any file is data of etcd by its name or content, or is an archive. */
  get hasData(): boolean {
    return [...this.#found.values()].some((meaning) => meaning !== 'other');
  }

  /** Whether the requested path has selected no file. */
  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  /** Whether the archive has more than one database. */
  get isAmbiguous(): boolean {
    return this.#databaseCount > 1 && this.openFolder === undefined;
  }
}

/** Returns the data directory around a file of `member`. Copies and leftovers such as `wal.tmp` are not inputs. */
function dataDirAround(name: string): string | undefined {
  const found = /^(?:(.*)\/)?member\/(?:snap|wal|wal\.[^/]*)\/[^/]+$/.exec(name);
  return found ? (found[1] ?? '.') : undefined;
}

/** Returns the data directory, WAL directory or folder of gardener that contains a file. `.` is the archive's root. */
function enclosingDirectory(name: string): string | undefined {
  if (parseGardenerName(basename(name))) return dirname(name);
  if (kindOfPath(name) === 'foreign' && !isLevelFile(name)) return undefined;
  let directory = dirname(name);
  if (isLevelFile(name) && basename(directory) === 'db') directory = dirname(directory);
  const isInMember = [SNAP_DIRECTORY, WAL_DIRECTORY].includes(basename(directory));
  if (!isInMember) return kindOfPath(name) === 'segment' || isLevelFile(name) ? directory : undefined;
  const memberDir = dirname(directory);
  return basename(memberDir) === MEMBER_DIRECTORY ? dirname(memberDir) : memberDir;
}

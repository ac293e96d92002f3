/** The file system of a host, which may be mounted below a directory. Links never lead out of that directory. */
import { lstatSync, readlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isDirectory, isReadDenied, listNames } from '../base/fs/directory.ts';
import { identityIfVisible } from '../base/fs/open-file-holders.ts';
import { ToolError } from '../errors.ts';
import { decodeText, readSmallFile } from '../base/fs/small-file.ts';

/** Linux follows as many links in one path. */
const LINKS_MAX = 40;
const MACHINE_ID = '/etc/machine-id';

/** The ids with which a process opens files. */
export interface Account {
  uid: number;
  /** The name in `/etc/passwd`. */
  name?: string | undefined;
  /** The primary group is first. */
  gids: number[];
}

/** A link that root does not own. */
export interface UntrustedLink {
  path: string;
  target: string;
  uid: number;
}

/** Returns the root of a caller that names none. */
export const defaultRootPath = (): string => process.env['ETCDKIT_ROOT'] || '/';

export class Root {
  /** Absolute path of the directory on this machine. */
  readonly path: string;
  readonly #isCopy: boolean;
  /** The results of {@link follow} that another user has chosen, which the paths themselves no longer show. */
  readonly #redirected = new Map<string, UntrustedLink>();

  /** `isCopy` makes it foreign, whatever its machine id. Throws `io.not-a-directory`. */
  constructor(path = '/', { isCopy = false } = {}) {
    this.#isCopy = isCopy;
    this.path = resolve(path);
    if (!isDirectory(this.path)) throw new ToolError('io.not-a-directory', `${path} is not a directory`);
  }

  /** Whether these are the files of another machine. The processes and addresses here then say nothing about them. */
  get isForeign(): boolean {
    if (this.#isCopy) return true;
    const id = this.read(MACHINE_ID)?.trim();
    if (id === undefined || this.path === '/') return false;
    // Clones of an image can share their id, but only a running system has entries in /proc.
    const isAtRest = isDirectory(this.resolve('/proc')) && this.list('/proc').length === 0;
    return isAtRest || id !== (readIfThere(MACHINE_ID)?.toString().trim() ?? '');
  }

  /** Returns the path on this machine for an absolute path of the host. The result is its own resolution. */
  resolve(path: string): string {
    return this.path === '/' ? resolve('/', path) : this.follow(path);
  }

  /** Like {@link resolve}, but always replaces the links, also those to a missing target. */
  follow(path: string): string {
    const pending = this.#partsOf(path);
    const parts: string[] = [];
    let untrusted: UntrustedLink | undefined;
    for (let linkCount = 0; pending.length > 0;) {
      const part = pending.shift()!;
      const local = join(this.path, ...parts, part);
      const target = part === '..' || linkCount === LINKS_MAX ? undefined : linkAt(local);
      if (part === '..') parts.pop();
      else if (target === undefined) parts.push(part);
      else {
        linkCount++;
        const { uid } = lstatSync(local);
        if (uid !== 0) untrusted ??= { path: local, target, uid };
        if (target.startsWith('/')) parts.length = 0;
        pending.unshift(...this.#partsOf(target));
      }
    }
    const result = join(this.path, ...parts);
    if (untrusted) this.#redirected.set(result, untrusted);
    return result;
  }

  /** Returns a link of another user through which {@link follow} has reached this path, or one above or below it. */
  untrustedLinkTo(path: string): UntrustedLink | undefined {
    const isRelated = (one: string): boolean =>
      `${one}/`.startsWith(`${path}/`) || path.startsWith(`${one}/`);
    return [...this.#redirected].find(([one]) => isRelated(one))?.[1];
  }

  #partsOf(path: string): string[] {
    const inner = `${path}/`.startsWith(`${this.path}/`) ? path.slice(this.path.length) : path;
    return inner.split('/').filter((part) => part !== '' && part !== '.');
  }

  /** Returns the text of a file, or undefined if it is missing. Throws like `readSmallFile`. */
  read(path: string): string | undefined {
    const bytes = this.readBytes(path);
    return bytes && decodeText(bytes);
  }

  /** Like {@link read}, for a program that knows no byte-order mark. */
  readBytes(path: string): Buffer | undefined {
    return readIfThere(this.resolve(path));
  }

  /** Returns the names in a directory. A missing one is empty. Throws other `io.` errors. */
  list(path: string): string[] {
    const directory = this.resolve(path);
    return isDirectory(directory) ? listNames(directory) : [];
  }

  /** Looks up a user, by name or number, in `/etc/passwd`. `group` replaces its primary group. */
  account(user: string, group?: string, more: readonly string[] = []): Account | undefined {
    const rowsOf = (path: string): string[][] =>
      (this.read(path) ?? '').split('\n').map((line) => line.split(':'));
    const [name, , uid = user, gid = uid] =
      rowsOf('/etc/passwd').find((row) => [row[0], row[2]].includes(user)) ?? [];
    const groups = rowsOf('/etc/group');
    const idOf = (wanted: string): number => Number(groups.find((row) => row[0] === wanted)?.[2] ?? wanted);
    const joined = groups.filter((row) => name && row[3]?.split(',').includes(name)).map((row) => row[0]!);
    const gids = [group ?? gid, ...more, ...joined].map(idOf);
    return [Number(uid), ...gids].every(Number.isInteger)
      ? { uid: Number(uid), gids, ...(name && { name }) }
      : undefined;
  }
}

/** Returns the target of a symbolic link, or undefined for any other path. */
export function linkAt(path: string): string | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ? readlinkSync(path) : undefined;
  } catch {
    return undefined;
  }
}

function readIfThere(path: string): Buffer | undefined {
  try {
    return readSmallFile(path);
  } catch (error) {
    if (['io.not-found', 'io.not-a-directory', 'io.not-a-file'].includes((error as ToolError).code))
      return undefined;
    throw error;
  }
}

/** Returns the names in a directory, or none if it is missing or hidden. */
export function listVisibleNames(path: string): string[] {
  const isListable = identityIfVisible(path) && isDirectory(path) && !isReadDenied(path);
  return isListable ? listNames(path) : [];
}

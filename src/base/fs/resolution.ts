/**
 * Resolves paths for root, so that another user cannot redirect them. Every other user is limited by the kernel.
 *
 * A path is resolved one name at a time. An entry that another user can replace is opened, judged by its descriptor,
 * and from then on addressed as `/proc/self/fd/N`, which stands in for the `openat` that Node lacks. A link in such a
 * place is followed only if its target belongs to that user, or if root owns the link and alone controls its target.
 *
 * Without `/proc`, the same links are refused, but an entry can be replaced between its check and its use.
 */
import * as fs from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { RefusedError } from '../../errors.ts';
import { onDispose } from '../closing.ts';
import { ioError } from './io-error.ts';
import { type FileIdentity, identityIfVisible } from './open-file-holders.ts';

/** Flag of `open` on Linux for a descriptor that only names a file. Node passes it on. */
export const O_PATH = 0o10000000;
const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;
/** Linux follows as many links in one path. */
const LINKS_MAX = 40;
/** Upper bound on the resolution of a file's change time. */
const CLOCK_TICK_MS = 20;
export const DESCRIPTORS = '/proc/self/fd';
const PROC_DEVICE = identityIfVisible(DESCRIPTORS)?.dev;

interface Entry {
  /** A path that keeps leading to this file while the resolution is open. */
  address: string;
  /** The path for messages. */
  name: string;
  stat: fs.Stats;
  /** Whether only root can change where the path leads. */
  isFixed: boolean;
}

/** The files to which the operator's paths led at the start of the command, by absolute path. */
let namedFiles = new Map<string, FileIdentity | undefined>();

/** Allows reading through the links in paths that the operator has named, as long as they lead to the same file. */
export function trustForReading(paths: readonly string[]): Disposable {
  // A path that leads nowhere is not resolved, because that fails if the working directory has been removed.
  const visible = paths.filter((path) => identityIfVisible(path) !== undefined);
  namedFiles = new Map(visible.map((path) => [resolve(path), identityIfVisible(path)]));
  return onDispose(() => namedFiles.clear());
}

/** Calls `use` with a safe path of an existing file. Throws `io.link`, or the error of the system. */
export function withResolved<T>(path: string, access: 'read' | 'write', use: (address: string) => T): T {
  if (process.geteuid?.() !== 0 || path === '') return use(path);
  using resolution = new Resolution();
  const entry = access === 'read' ? resolution.walkFromNamed(path) : resolution.walk(path);
  return use(entry.address);
}

/** Like {@link withResolved}, for a call that creates, renames or removes the last name, and so does not follow it. */
export function withResolvedParent<T>(path: string, use: (address: string) => T): T {
  return withResolved(dirname(path), 'write', (parent) => use(path && `${parent}/${basename(path)}`));
}

/** Returns the content of a small file that may lie in a directory of another user. Throws like {@link withResolved}. */
export const readResolved = (path: string): Buffer =>
  withResolved(path, 'read', (address) => fs.readFileSync(address));

/** Returns whether only root can change a file, or the way to it. */
export function isControlledByRoot(path: string): boolean {
  using resolution = new Resolution();
  try {
    const { isFixed, stat } = resolution.walk(resolve(path));
    return isFixed && isWritableOnlyByRoot(stat);
  } catch {
    return false;
  }
}

/** A file or a directory that a user other than root can change. */
export interface SharedEntry {
  name: string;
  stat: fs.Stats;
}

/** Returns the entries through which other users can change a file: the directories on the way to it, and the file. */
export function listSharedEntries(path: string): SharedEntry[] {
  const { passed, file } = trace(path);
  return [...passed.shared, ...(file && !isWritableOnlyByRoot(file.stat) ? [file] : [])];
}

/** Returns whether a path passes `/proc`, whose links lead wherever a process wants, at any moment. */
export const passesProc = (path: string): boolean => trace(path).passed.hasProc;

/** Walks as far as a path leads. There is no `file` if it is missing, or behind a refused link. */
function trace(path: string): { passed: Resolution['passed']; file?: Entry } {
  using resolution = new Resolution();
  try {
    return { passed: resolution.passed, file: resolution.walk(resolve(path)) };
  } catch {
    return { passed: resolution.passed };
  }
}

const isWritableOnlyByRoot = ({ uid, mode }: fs.Stats): boolean =>
  uid === 0 && (mode & WRITABLE_BY_OTHERS) === 0;

function isReplaceable(directory: fs.Stats, entry: fs.Stats): boolean {
  const isKeptBySticky = directory.uid === 0 && (directory.mode & STICKY) !== 0 && entry.uid === 0;
  return !isKeptBySticky && !isWritableOnlyByRoot(directory);
}

const startAt = (path: '/' | '.'): Entry => ({
  address: path,
  name: path,
  stat: fs.statSync(path),
  isFixed: path === '/',
});

/** The descriptors that the addresses of one path depend on. */
class Resolution implements Disposable {
  /** The directories on the way that other users can write to, and whether `/proc` was on the way. */
  readonly passed = { shared: [] as Entry[], hasProc: false };
  readonly #descriptors: number[] = [];
  #linkCount = 0;

  walk(path: string, from?: Entry): Entry {
    let entry = isAbsolute(path) ? startAt('/') : (from ?? startAt('.'));
    for (const name of path.split('/')) if (name !== '' && name !== '.') entry = this.#step(entry, name);
    return entry;
  }

  /** Like `walk`, but after a refusal it starts again at the longest part that the operator has named. */
  walkFromNamed(path: string): Entry {
    try {
      return this.walk(path);
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error;
      let named = resolve(path);
      while (named !== '/' && !namedFiles.get(named)) named = dirname(named);
      const start = this.#open(named, named, { follows: true });
      const [then, now] = [namedFiles.get(named), identityIfVisible(start.address)];
      if (!then || then.dev !== now?.dev || then.ino !== now.ino) throw error;
      return this.walk(relative(named, path), start);
    }
  }

  #step(directory: Entry, child: string): Entry {
    const address = directory.address === '/' ? `/${child}` : `${directory.address}/${child}`;
    const name = join(directory.name, child);
    const isInProc = BigInt(directory.stat.dev) === PROC_DEVICE;
    this.passed.hasProc ||= isInProc;
    const found = fs.lstatSync(address, { throwIfNoEntry: false });
    const isShared = found ? isReplaceable(directory.stat, found) : !isWritableOnlyByRoot(directory.stat);
    if (isShared) this.passed.shared.push(directory);
    // This throws for a missing entry.
    const stat = found ?? fs.lstatSync(address);
    // Only the kernel knows where a link such as /proc/PID/root leads.
    if (isInProc) return this.#open(address, name, { follows: true });
    if (isReplaceable(directory.stat, stat)) {
      const entry = this.#open(address, name, { follows: false });
      return entry.stat.isSymbolicLink() ? this.#followReplaceable(directory, { ...entry, address }) : entry;
    }
    if (!stat.isSymbolicLink()) return { address, name, stat, isFixed: directory.isFixed };
    const target = this.#follow(directory, fs.readlinkSync(address));
    return { ...target, name, isFixed: directory.isFixed && target.isFixed };
  }

  #followReplaceable(directory: Entry, link: Entry): Entry {
    const text = readSameLink(link);
    const target = this.#follow(directory, text);
    // In a directory of root that others can write to, the other user is the one that made the link.
    const user = directory.stat.uid || link.stat.uid;
    const staysWithUser = user !== 0 && target.stat.uid === user;
    const isFromRoot = link.stat.uid === 0 && target.isFixed;
    if (staysWithUser || isFromRoot) return { ...target, name: link.name, isFixed: false };
    throw refusal(link, `another user can redirect it, and does not own its target ${text}`);
  }

  #follow(directory: Entry, text: string): Entry {
    if (++this.#linkCount > LINKS_MAX) throw ioError({ code: 'ELOOP' }, { operation: 'open', path: text });
    return this.walk(text, directory);
  }

  #open(address: string, name: string, { follows }: { follows: boolean }): Entry {
    if (PROC_DEVICE === undefined)
      return { address, name, stat: follows ? fs.statSync(address) : fs.lstatSync(address), isFixed: false };
    const fd = fs.openSync(address, follows ? O_PATH : O_PATH | fs.constants.O_NOFOLLOW);
    this.#descriptors.push(fd);
    return { address: `${DESCRIPTORS}/${fd}`, name, stat: fs.fstatSync(fd), isFixed: false };
  }

  [Symbol.dispose](): void {
    for (const fd of this.#descriptors) fs.closeSync(fd);
  }
}

/**
 * Returns the text of the link that was opened. Node reads a link only by its path. A rename sets its change time, so
 * an equal time afterwards shows that it stayed in place, provided that the clock had moved on.
 */
function readSameLink(link: Entry): string {
  if (Date.now() - link.stat.ctimeMs < CLOCK_TICK_MS)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, CLOCK_TICK_MS);
  const text = fs.readlinkSync(link.address);
  const { ino, ctimeMs } = fs.lstatSync(link.address);
  if (ino !== link.stat.ino || ctimeMs !== link.stat.ctimeMs)
    throw refusal(link, 'it was replaced while it was read');
  return text;
}

function refusal({ name }: Entry, reason: string): RefusedError {
  return new RefusedError('io.link', `root does not follow the link ${name}: ${reason}`, {
    where: { file: name },
    hint: 'only if you know who made the link and why, create it again as root, with an absolute target',
  });
}

/** Names of staged files and directories: hidden, next to the target, and recognisable as etcdkit's. */
import { randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';

/**
 * Returns a unique string for use in a file name. It includes random bytes, because in containers the process id is
 * usually the same in every run.
 */
export function newMark(): string {
  return `etcdkit-${process.pid}-${randomBytes(4).toString('hex')}`;
}

/** Returns a unique path in the directory of `path`. */
export function temporaryPath(path: string): string {
  return join(dirname(path), `.${basename(path)}.${newMark()}`);
}

const TEMPORARY_NAME = /^\.(.+)\.etcdkit-(\d+)-[0-9a-f]{8}$/;

/** Returns whether `name` has the form that {@link temporaryPath} produces. */
export function isTemporaryName(name: string): boolean {
  return TEMPORARY_NAME.test(name);
}

/** Returns the final name and the process of a temporary name. */
export function parseTemporaryName(name: string): { final: string; pid: number } | undefined {
  const match = TEMPORARY_NAME.exec(name);
  return match ? { final: match[1]!, pid: Number(match[2]) } : undefined;
}

export function hasEnded(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

const MARK = String.raw`etcdkit-\d+-[0-9a-f]{8}`;

/** The source of a pattern for the staged part of a path in a text. */
export const STAGED_PATH = [
  String.raw`(?:/|(?<=^| ))\.[^/]+?(?:\.${MARK})+`,
  String.raw`\bdb\.tmp\.${MARK}(?:\.old)?`,
  String.raw`/(?:tmp\.)?${MARK}(?:\.old)?(?:\.tmp)?`,
].join('|');

/** Returns the path that a staged file has after its commit. */
export function finalPath(path: string): string {
  // A path must not come to begin with a dash, because it can stand in a command.
  return path
    .replaceAll(/(?<=^|[/ ])\.\.(?!(?<!\/\.\.)-)([^/]+?)(?:\.etcdkit-\d+-[0-9a-f]{8}){2}/g, '$1')
    .replaceAll(/(?<=^|[/ ])\.(?!(?<!\/\.)-)([^/]+?)\.etcdkit-\d+-[0-9a-f]{8}/g, '$1')
    .replaceAll(/\bdb\.tmp\.etcdkit-\d+-[0-9a-f]{8}(?:\.old)?/g, 'db')
    .replaceAll(/\/(?:tmp\.)?etcdkit-\d+-[0-9a-f]{8}(?:\.old)?(?:\.tmp)?/g, '');
}

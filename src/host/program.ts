/** Finds the program of a unit, and tells whether it is etcd itself. */
import { join } from 'node:path';
import { isFile } from '../bytes/disk/directory.ts';
import { openFile, readAt } from '../bytes/disk/source.ts';
import { ToolError } from '../errors.ts';
import type { Root } from './root.ts';

const ELF_MAGIC = '\x7fELF';
const HEAD_BYTES = 4096;
const PROGRAM_DIRECTORIES = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];

/** Returns the path on this machine of a program of the host, or undefined if it is missing. */
export function findProgram(root: Root, program: string): string | undefined {
  const paths = program.includes('/') ? [program] : PROGRAM_DIRECTORIES.map((one) => join(one, program));
  return paths.flatMap((path) => [root.resolve(path), join(root.path, path)]).find(isFile);
}

/** Returns whether a file is a binary, or a script that only runs one. Any other script may add settings, or start a member. */
export function passesArguments(path: string): boolean {
  const head = headOf(path);
  if (head.startsWith(ELF_MAGIC)) return true;
  const [, target] = /^#!.*\nexec '?(\/[^\s']+)'?(?: etcd)? "\$@"\s*$/.exec(head) ?? [];
  return target !== undefined && isFile(target) && headOf(target).startsWith(ELF_MAGIC);
}

/** Returns whether a file is a script that does more than run one binary. */
export const isWrapperScript = (path: string): boolean =>
  headOf(path).startsWith('#!') && !passesArguments(path);

/** Returns an empty text for a file that may only be executed. */
function headOf(path: string): string {
  try {
    using source = openFile(path);
    return Buffer.from(readAt(source, 0, Math.min(source.size, HEAD_BYTES))).toString();
  } catch (error) {
    if (error instanceof ToolError) return '';
    throw error;
  }
}

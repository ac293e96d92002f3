/** Finds the program of a unit, and reads its version. */
import { join } from 'node:path';
import { isFile } from '../base/fs/directory.ts';
import { isControlledByRoot } from '../base/fs/resolution.ts';
import { openFile, readAt } from '../base/fs/source.ts';
import { ToolError } from '../errors.ts';
import { type MinorVersion, parseVersion } from '../store/versions.ts';
import { readProgramOutput } from './program-output.ts';
import type { Root } from './root.ts';

const ELF_MAGIC = '\x7fELF';
const HEAD_BYTES = 4096;
const SEARCH_BYTES = 1 << 20;
const BINARY_BYTES_MAX = 256 << 20;
/** A line of the build information that Go puts into a binary. */
const API_MODULE = /\ndep\tgo\.etcd\.io\/etcd\/api\/v3\tv(3\.\d+\.\d+)/;
/** etcd 3.4 has no such module. It is the only version with this import path. */
const MAIN_OF_3_4 = 'go.etcd.io/etcd/etcdmain.Main';
const PROGRAM_DIRECTORIES = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];

/** The version of a program or an image. */
export interface InstalledVersion extends MinorVersion {
  /** The patch release, such as `3.6.5`, if it is known. */
  release?: string | undefined;
}

function parseRelease(release: string): InstalledVersion | undefined {
  const version = parseVersion(release);
  return version && { ...version, release };
}

/** Returns the path on this machine of a program of the host, or undefined if it is missing. */
export function findProgram(root: Root, program: string): string | undefined {
  const paths = program.includes('/') ? [program] : PROGRAM_DIRECTORIES.map((one) => join(one, program));
  return paths.flatMap((path) => [root.resolve(path), join(root.path, path)]).find(isFile);
}

/** Returns the file if it is a binary, or the binary of a script that only runs one. Any other script may add settings. */
function binaryOf(path: string): string | undefined {
  const head = headOf(path);
  if (head.startsWith(ELF_MAGIC)) return path;
  const [, target] = /^#!.*\nexec '?(\/[^\s']+)'?(?: etcd)? "\$@"\s*$/.exec(head) ?? [];
  return target !== undefined && headOf(target).startsWith(ELF_MAGIC) ? target : undefined;
}

/**
 * Returns the version of etcd's program, or undefined if it is unknown. Runs the program only if it is a binary of this
 * machine that only root can change. Any other one is searched for the names of etcd's Go modules.
 */
export async function readProgramVersion(root: Root, program: string): Promise<InstalledVersion | undefined> {
  const path = findProgram(root, program);
  const binary = path && binaryOf(path);
  if (!binary || root.isForeign) return undefined;
  if (root.path !== '/' || binary !== path || !isControlledByRoot(path)) return searchVersion(binary);
  const text = await readProgramOutput(path, ['--version'], { env: {} });
  return parseRelease(/^etcd Version: (\S+)/m.exec(text)?.[1] ?? '');
}

function searchVersion(binary: string): InstalledVersion | undefined {
  using source = openFile(binary);
  for (let at = 0; at < Math.min(source.size, BINARY_BYTES_MAX); at += SEARCH_BYTES) {
    const bytes = Buffer.from(
      readAt(source, at, Math.min(SEARCH_BYTES + HEAD_BYTES, source.size - at)).buffer,
    );
    if (bytes.includes(MAIN_OF_3_4)) return parseVersion('3.4.0');
    const [, version] = API_MODULE.exec(bytes.toString('latin1')) ?? [];
    if (version) return parseRelease(version);
  }
  return undefined;
}

/** Returns whether a file is a script that does more than run one binary. */
export const isWrapperScript = (path: string): boolean => headOf(path).startsWith('#!') && !binaryOf(path);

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

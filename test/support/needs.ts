/** Options that skip a test, with the reason, on a host that lacks something. Only Node, npm and `sh` are certain. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

interface Need {
  skip: string | false;
}

/** Returns the path of a program on PATH. */
export function findOnPath(program: string): string | undefined {
  const folders = process.env['PATH']?.split(delimiter) ?? [];
  return folders.map((folder) => join(folder, program)).find((path) => existsSync(path));
}

/** Skips the test unless all programs are on PATH. */
export function needs(...programs: string[]): Need {
  const missing = programs.find((program) => !findOnPath(program));
  return { skip: missing !== undefined && `needs the program ${missing}` };
}

/** Like {@link needs}, for a test that also relies on `/proc`, or on the flags that the programs have on Linux. */
export function needsLinux(...programs: string[]): Need {
  return process.platform === 'linux' ? needs(...programs) : { skip: 'needs Linux' };
}

export const NEEDS_ROOT: Need = { skip: process.getuid?.() !== 0 && 'needs root' };

/** For a test in which etcdkit locks a file. */
export const NEEDS_LOCKS: Need = process.platform === 'darwin' ? needs() : needs('flock');

const hasLevel = await import('classic-level' as string).then(Boolean, () => false);

/** For a test that writes a LevelDB. The package is optional. */
export const NEEDS_LEVELDB: Need = { skip: !hasLevel && 'needs classic-level' };

/** Temporary directories under `TMPDIR`. Each is named after its process, so that a later run can remove it. */
import { mkdtempSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { ToolError } from '../../errors.ts';
import { entryAt } from './directory.ts';
import { ioError } from './io-error.ts';
import { identityIfVisible } from './open-file-holders.ts';
import { hasEnded } from './temporary-name.ts';

/** Hint for errors caused by a full temporary directory. */
export const MORE_ROOM_HINT = 'set TMPDIR to a directory with more free space';

const NAME = /^etcdkit-[a-z-]+-([0-9a-f]{1,8})-(\d+)-\w{6}$/;

/** Identifies the host and the PID namespace. A pid from another one says nothing here, although TMPDIR may be shared. */
const pidScope = (): string =>
  crc32(`${hostname()} ${identityIfVisible('/proc/self/ns/pid')?.ino}`).toString(16);

/** Removes this user's directories whose process has ended. They can hold decrypted data. Never throws. */
export function removeAbandonedDirectories(): void {
  try {
    for (const name of readdirSync(tmpdir())) {
      const [, scope, pid] = NAME.exec(name) ?? [];
      if (!scope || scope !== pidScope() || !hasEnded(Number(pid))) continue;
      const path = join(tmpdir(), name);
      if (entryAt(path)?.uid === process.geteuid?.()) rmSync(path, { recursive: true, force: true });
    }
  } catch {
    // Another run may be removing the same files. The next one tries again.
  }
}

/** Creates an empty directory with `purpose` in its name. Throws `io.` errors. */
export function makeTemporaryDirectory(purpose: string): string {
  removeAbandonedDirectories();
  try {
    return mkdtempSync(join(tmpdir(), `etcdkit-${purpose}-${pidScope()}-${process.pid}-`));
  } catch (error) {
    const { code, message } = ioError(error, { operation: 'make a directory in', path: tmpdir() });
    throw new ToolError(code, message, {
      where: { file: tmpdir() },
      hint: 'set TMPDIR to a writable directory',
      cause: error,
    });
  }
}

const existing = new Set<TemporaryDirectory>();

// Removes the directories at exit, because a second Ctrl-C ends the process without running `finally` blocks.
process.on('exit', () => existing.forEach((directory) => directory.remove()));

/** A temporary directory that is removed on every exit except SIGKILL. */
export class TemporaryDirectory {
  readonly path: string;

  /** Throws `io.` errors with a hint that names TMPDIR. */
  constructor(purpose: string) {
    this.path = makeTemporaryDirectory(purpose);
    existing.add(this);
  }

  remove(): void {
    existing.delete(this);
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Returns the free space of `TMPDIR` in bytes. */
export function freeTemporaryBytes(): number {
  const { bavail, bsize } = statfsSync(tmpdir());
  return bavail * bsize;
}

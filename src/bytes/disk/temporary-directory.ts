/** Temporary directories under `TMPDIR`. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ToolError } from '../../errors.ts';
import { ioError } from './io-error.ts';

/** Hint for errors caused by a full temporary directory. */
export const MORE_ROOM_HINT = 'set TMPDIR to a directory with more free space';

/** Creates an empty directory with `purpose` in its name. Throws `io.` errors. */
export function makeTemporaryDirectory(purpose: string): string {
  try {
    return mkdtempSync(join(tmpdir(), `etcdkit-${purpose}-`));
  } catch (error) {
    const { code, message } = ioError(error, { operation: 'make a directory in', path: tmpdir() });
    throw new ToolError(code, message, {
      where: { file: tmpdir() },
      hint: 'set TMPDIR to a writable directory',
      cause: error,
    });
  }
}

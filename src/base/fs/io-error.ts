/**
 * Converts operating system errors to `ToolError`. The messages match Go's `os` package, because scripts rely on them.
 */
import { type ErrorCode, ToolError } from '../../errors.ts';
import { finalPath } from './temporary-name.ts';

const KNOWN: Record<string, { code: ErrorCode; text: string; hint?: string }> = {
  ENOENT: { code: 'io.not-found', text: 'no such file or directory' },
  EACCES: {
    code: 'io.permission',
    text: 'permission denied',
    hint: 'run as the user that owns the file, or as root',
  },
  EPERM: { code: 'io.permission', text: 'operation not permitted' },
  EEXIST: { code: 'io.exists', text: 'file exists', hint: 'choose a path that does not exist yet' },
  EISDIR: { code: 'io.not-a-file', text: 'is a directory' },
  ENOTDIR: { code: 'io.not-a-directory', text: 'not a directory' },
  ELOOP: { code: 'io.failed', text: 'too many levels of symbolic links' },
  ENOSPC: {
    code: 'io.no-space',
    text: 'no space left on device',
    hint: 'free space, or write to another disk',
  },
  EDQUOT: { code: 'io.no-space', text: 'disk quota exceeded' },
  EFBIG: {
    code: 'io.failed',
    text: 'file too large',
    hint: 'write to a file system that allows larger files, or raise ulimit -f',
  },
  EROFS: { code: 'io.permission', text: 'read-only file system' },
  EIO: {
    code: 'io.failed',
    text: 'input/output error',
    hint: 'the disk is failing: copy the readable files to another disk first',
  },
};

/** Wraps a system error. `operation` uses Go's names: open, read, write, stat, rename. */
export function ioError(error: unknown, at: { operation: string; path: string }): ToolError {
  if (error instanceof ToolError) return error;
  const system = error as NodeJS.ErrnoException;
  // The system's message repeats the path too.
  if (at.path.includes('PRIVATE KEY-----'))
    return new ToolError('io.not-found', 'a private key was given in place of a path', {
      hint: 'write the key to a file, and pass the path of that file',
    });
  const known = KNOWN[system.code ?? ''];
  const text = known?.text ?? system.message ?? String(error);
  const path = finalPath(at.path);
  const isStdin = at.path === '-' && system.code === 'ENOENT';
  const hint = isStdin ? 'standard input is not read here: write it to a file first' : known?.hint;
  return new ToolError(known?.code ?? 'io.failed', `${at.operation} ${path}: ${text}`, {
    where: { file: path },
    cause: error,
    ...(system.code === 'EIO' && { affects: 'disk' }),
    hint,
  });
}

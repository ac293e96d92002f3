/** Opens an input that may be on a failing disk. */
import { isFile } from '../base/fs/directory.ts';
import { ToolError } from '../errors.ts';
import type { Context } from '../context.ts';
import { type InputOptions, OpenedInput, openInput } from './input.ts';
import { findStreamSource } from './sources.ts';

/** Like `openInput`, but treats a file whose first sector is unreadable as a plain file. */
export async function openDamagedInput(
  path: string,
  options: InputOptions,
  context: Context,
): Promise<OpenedInput> {
  try {
    return await openInput(path, options, context);
  } catch (error) {
    const cause = error instanceof ToolError ? (error.cause as NodeJS.ErrnoException | undefined) : undefined;
    if (cause?.code !== 'EIO' || findStreamSource(path) || !isFile(path)) throw error;
    return new OpenedInput(path, options, context);
  }
}

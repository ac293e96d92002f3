/** Looks into objects that are not inputs, to tell text from data. */
import { ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { childPath } from '../folder-entry.ts';
import { HEAD_SIZE } from '../file-type.ts';
import { isNamedAsText } from '../../backups/layouts.ts';
import { isPlainText } from '../member-files.ts';
import { listPrefix, readObject, statObject } from './read.ts';

const REQUESTS_MAX = 64;

/** Like `mayHoldData`, for an object or a prefix. Returns true if it is unreadable, or has too many objects to look at. */
export async function mayHoldRemoteData(url: string, context: Context): Promise<boolean> {
  const { progress: _, ...quiet } = context;
  try {
    const pending = [{ url, isDirectory: (await statObject(url, quiet)) === undefined }];
    for (const [count, next] of pending.entries()) {
      if (count === REQUESTS_MAX) return true;
      if (!next.isDirectory && !isPlainText(await readHead(next.url, quiet))) return true;
      for (const { name, isDirectory } of next.isDirectory ? await listPrefix(next.url, quiet) : [])
        if (isDirectory || !isNamedAsText(name))
          pending.push({ url: childPath(next.url, name), isDirectory });
    }
    return false;
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return true;
    throw error;
  }
}

async function readHead(url: string, context: Context): Promise<Uint8Array> {
  let head = Buffer.alloc(0);
  for await (const chunk of readObject(url, context)) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= HEAD_SIZE) break;
  }
  return head.subarray(0, HEAD_SIZE);
}

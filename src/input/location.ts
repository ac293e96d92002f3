/** Finds out what an operand names: a file, a folder, or a path inside an archive. Only S3 needs requests for that. */
import { dirname } from 'node:path/posix';
import { isDirectory } from '../base/fs/directory.ts';
import { ToolError, UsageError } from '../errors.ts';
import type { Context } from '../context.ts';
import type { FolderEntry } from './folder-entry.ts';
import { type Folder, readFolder } from './folder.ts';
import { assertNoOtherCloud, isS3Url, parseS3Url } from './s3/url.ts';
import { findStreamSource } from './sources.ts';

/** All fields are absent for a local file and for a stream. */
export interface Location {
  folder?: Folder;
  /** The object in S3, and the path inside it if it is an archive. */
  object?: FolderEntry & { url: string; inner: string };
}

/** Throws `s3.` and `io.` errors for a URL. A local error is left to the reader of the input. */
export async function locate(operand: string, context: Context): Promise<Location> {
  if (isS3Url(operand)) return await locateInS3(operand, context);
  assertReadableScheme(operand);
  try {
    const isFolder = !findStreamSource(operand) && isDirectory(operand);
    return isFolder ? { folder: await readFolder(operand, context) } : {};
  } catch (error) {
    if (error instanceof ToolError) return {};
    throw error;
  }
}

async function locateInS3(operand: string, context: Context): Promise<Location> {
  const { statObject } = await import('./s3/read.ts');
  const found = await statObject(operand, context);
  const object = found && { ...found, url: operand, inner: '' };
  // An empty object can mark a folder of the same name.
  if (object && object.sizeBytes !== 0) return { object };
  const folder = await readFolder(operand, context);
  if (folder.entries.length > 0) return { folder };
  if (object) return { object };
  const { Bucket, Key } = parseS3Url(operand);
  for (let key = dirname(Key); key !== dirname(key); key = dirname(key)) {
    const url = `s3://${Bucket}/${key}`;
    const archive = await statObject(url, context).catch((error: unknown) => {
      // A policy may allow only the prefix of the operand.
      if (!(error instanceof ToolError) || error.code !== 'io.permission') throw error;
    });
    if (archive) return { object: { ...archive, url, inner: Key.slice(key.length + 1).replace(/\/$/, '') } };
  }
  throw new ToolError('io.not-found', `there is no object at or below ${operand}`, {
    where: { file: operand },
  });
}

/** Throws `usage` for a URL that is not of S3. */
export function assertReadableScheme(operand: string): void {
  assertNoOtherCloud(operand);
  // The message omits the URL, because a presigned one is a secret.
  if (/^https?:\/\//i.test(operand))
    throw new UsageError('usage', 'cannot read a URL of HTTP', {
      hint: 'pass s3://BUCKET/KEY, or download the file with curl and pass its path',
    });
}

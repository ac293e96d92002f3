/** An entry of a folder, which is a local directory or a prefix in S3. */
import { join } from 'node:path';
import { isS3Url } from './s3/url.ts';

export interface FolderEntry {
  name: string;
  isDirectory: boolean;
  /** Undefined if the entry cannot be examined, or is a prefix. */
  sizeBytes?: number | undefined;
  /** Modification time in milliseconds since 1970. */
  modifiedMs?: number | undefined;
}

/** Returns the path or URL of `name` in a folder. */
export function childPath(folder: string, name: string): string {
  if (!isS3Url(folder)) return join(folder, name);
  return name === '.' ? folder : `${folder.replace(/\/$/, '')}/${name}`;
}

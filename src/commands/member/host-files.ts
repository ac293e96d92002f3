/** Reads and writes the small files of a host: the settings of etcd, and the record of a stop. */
import { isUtf8 } from 'node:buffer';
import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { readFileAttributes } from '../../base/fs/ownership.ts';
import { readResolved, withResolved } from '../../base/fs/resolution.ts';
import { stageFile } from '../../base/fs/staging.ts';
import type { FileTexts } from '../../host/edit.ts';
import { decodeText } from '../../base/fs/small-file.ts';

/** Creates the missing directories above a path. */
export function makeParents(disk: Disk, path: string): void {
  if (isThere(dirname(path))) return;
  makeParents(disk, dirname(path));
  disk.makeDirectory(dirname(path), 0o755);
  disk.syncDirectory(dirname(dirname(path)));
}

/** Returns the text of a file that is to be edited, or an empty text. Throws `io.link` if another user redirects it. */
export function readForEdit(path: string): string {
  const bytes = isThere(path) ? readResolved(path) : Buffer.alloc(0);
  // The mark of UTF-8 stays, because it has an effect on systemd. YAML in UTF-16 means the same in UTF-8.
  return isUtf8(bytes) ? bytes.toString() : decodeText(bytes);
}

/** Replaces each file atomically, and keeps its owner and its mode. Throws `io.` errors. */
export function writeFiles(disk: Disk, texts: FileTexts): void {
  for (const [path, text] of texts) {
    makeParents(disk, path);
    const exists = isThere(path);
    const target = exists ? withResolved(path, 'write', (address) => realpathSync.native(address)) : path;
    using file = stageFile(disk, target, exists ? readFileAttributes(target) : { mode: 0o644 });
    file.write(Buffer.from(text), 0);
    file.commit();
  }
}

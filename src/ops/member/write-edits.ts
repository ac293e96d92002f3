/** Writes the changed settings of etcd. */
import { dirname } from 'node:path';
import { isThere, realPathOf } from '../../bytes/disk/directory.ts';
import type { Disk } from '../../bytes/disk/disk.ts';
import { fileAttributesOf } from '../../bytes/disk/ownership.ts';
import { stageFile } from '../../bytes/disk/staging.ts';
import type { FileTexts } from '../../host/edit.ts';

/** Replaces each file atomically, and keeps its owner and its mode. */
export function writeEdits(disk: Disk, texts: FileTexts): void {
  for (const [path, text] of texts) {
    if (!isThere(dirname(path))) disk.makeDirectory(dirname(path), 0o755);
    const attributes = isThere(path) ? fileAttributesOf(path) : { mode: 0o644 };
    using file = stageFile(disk, realPathOf(path), attributes);
    file.write(Buffer.from(text), 0);
    file.commit();
  }
}

/**
 * Repairs a WAL with a torn last write: saves a copy of the segment and truncates it after the last valid record.
 * etcd v3.6 server/storage/wal/repair.go.
 */
import { existsSync } from 'node:fs';
import { type Disk, truncateSynced } from '../../base/fs/disk.ts';
import { openFile } from '../../base/fs/source.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { Cut } from '../../datadir/startup-files.ts';
import type { ServerLog } from '../log.ts';

const SEGMENT_MODE = 0o600;
const CHUNK_SIZE = 1 << 20;

interface Tools {
  disk: Disk;
  pacer: Pacer;
  log?: ServerLog | undefined;
}

export async function repairLog({ path, offset, reason }: Cut, { disk, pacer, log }: Tools): Promise<void> {
  const broken = `${path}.broken`;
  log?.warn({ path, offset, reason }, 'repairing a torn write at the end of the WAL');
  if (existsSync(broken)) disk.remove(broken);
  await copy(path, broken, { disk, pacer });
  truncateSynced(disk, path, offset);
  log?.info({ path, copy: broken }, 'repaired');
}

async function copy(from: string, to: string, { disk, pacer }: Tools): Promise<void> {
  using source = openFile(from);
  const fd = disk.create(to, SEGMENT_MODE);
  try {
    const chunk = new Uint8Array(Math.min(CHUNK_SIZE, source.size));
    for (let at = 0; at < source.size; at += chunk.length) {
      const part = chunk.subarray(0, Math.min(chunk.length, source.size - at));
      source.readInto(at, part);
      // Skip chunks that contain only zeros. The copy is then a sparse file, which can fit on a nearly full disk.
      if (part.some((byte) => byte !== 0)) disk.write(fd, part, at);
      if (pacer.isDue()) await pacer.yieldIfDue(at, source.size);
    }
    disk.truncate(fd, source.size);
    disk.sync(fd);
  } finally {
    disk.close(fd);
  }
}

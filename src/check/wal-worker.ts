/** The worker thread of `concurrent-wal.ts`. It scans a WAL, and compares the revisions above the compaction with it. */
import { limitSource, openFile } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { serveJob } from '../base/work/worker-job.ts';
import { listSegments } from '../format/wal/reader.ts';
import type { EffectiveWal, PlainWal } from '../datadir/effective-wal.ts';
import { readWal, type WalReading } from '../datadir/wal-reading.ts';
import { type ConfirmedContent, confirmContent } from './agreement/content.ts';

export interface WalRequest {
  walDir: string;
  policy: 'check' | 'salvage';
  /** The database as the main thread has opened it, if its records are compared. */
  database: { name: string; fingerprint: string } | undefined;
}

export interface WalAnswer extends Omit<WalReading, 'wal'> {
  wal: PlainWal;
  content: ConfirmedContent | undefined;
}

async function compare({ database }: WalRequest, wal: EffectiveWal): Promise<ConfirmedContent | undefined> {
  if (!database) return undefined;
  using source = openFile(database.name);
  if (source.fingerprint !== database.fingerprint) return undefined;
  // This view does not prefetch, because the main thread does that for a cold file.
  return await confirmContent(limitSource(source, source.size), wal);
}

serveJob(async (request: WalRequest): Promise<WalAnswer | undefined> => {
  const reading = await readWal(listSegments(request.walDir).segments, request.policy, new Pacer());
  const wal = reading.isDamaged || reading.badSectorCount > 0 ? undefined : reading.wal.toPlain();
  // The main thread repeats a comparison that fails, and so meets the same error.
  return wal && { ...reading, wal, content: await compare(request, reading.wal).catch(() => undefined) };
});

/** The worker thread of `concurrent-history.ts`. It walks all buckets, and throws at the first damage. */
import { openFile } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { serveJob } from '../base/work/worker-job.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { type CopiedRows, copyBolt, NULL_WRITER } from '../store/rewrite.ts';
import { HistoryCheck, type CheckedRecords } from './history.ts';

export interface WalkRequest {
  path: string;
  skipsHash: boolean;
}

export interface CheckedHistory {
  /** Identifies the file that was checked. */
  fingerprint: string;
  summary: CheckedRecords;
  rows: CopiedRows;
}

serveJob(async ({ path, skipsHash }: WalkRequest): Promise<CheckedHistory> => {
  using source = openFile(path);
  const bolt = new BoltFile(source);
  const history = new HistoryCheck(bolt);
  const observers = new Map([['key', history]]);
  const rows = await copyBolt(bolt, NULL_WRITER, { observers, skipsHash, pacer: new Pacer() });
  return { fingerprint: source.fingerprint, summary: history.summary, rows };
});

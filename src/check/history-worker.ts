/** The worker thread of `concurrent-history.ts`. It throws at the first damage in bucket `key`. */
import { openFile } from '../base/fs/source.ts';
import { serveJob } from '../base/work/worker-job.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { HistoryCheck, type CheckedRecords } from './history.ts';

export interface CheckedHistory extends CheckedRecords {
  /** Identifies the file that was checked. */
  fingerprint: string;
}

serveJob((path: string): CheckedHistory => {
  using source = openFile(path);
  const bolt = new BoltFile(source);
  const bucket = bolt.bucket('key');
  const history = new HistoryCheck(bolt);
  const leaves = bucket && bolt.leaves(bucket);
  for (let leaf = leaves?.next(); leaf; leaf = leaves?.next()) history.leaf(leaf);
  return { fingerprint: source.fingerprint, ...history.summary };
});

/** The worker thread that scans a damaged database for its last position. A read error ends it. */
import { openFile } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { serveJob } from '../base/work/worker-job.ts';
import { type LastPosition, scanLastPosition } from './last-position.ts';

export interface ScannedPosition {
  position: LastPosition;
  /** Identifies the file that was scanned. */
  fingerprint: string;
}

serveJob(async ({ path, pageSize }: { path: string; pageSize: number }): Promise<ScannedPosition> => {
  using source = openFile(path);
  const position = await scanLastPosition({ source, pageSize, pacer: new Pacer() });
  return { position, fingerprint: source.fingerprint };
});

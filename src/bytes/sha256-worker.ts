/** The worker thread of `sha256.ts`. */
import { type DigestRequest, hashFile } from './sha256.ts';
import { serveJob } from './worker-job.ts';

serveJob((request: DigestRequest) => hashFile(request));

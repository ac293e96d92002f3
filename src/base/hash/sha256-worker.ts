/** The worker thread of `sha256.ts`. */
import { serveJob } from '../work/worker-job.ts';
import { type DigestRequest, hashFile } from './sha256.ts';

serveJob((request: DigestRequest) => hashFile(request));

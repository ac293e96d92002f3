/** The table `follow`: a restore over an hour of pieces, beside one of their backup alone. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { cacheFolder } from '../oracle/cache.ts';
import { startEtcd } from '../oracle/etcd.ts';
import { FollowJob } from '../oracle/followed-cluster.ts';
import { writeAsKubernetes } from '../oracle/kubernetes-load.ts';
import { measure, type Measurement, median } from './measure.ts';

/** After the backup, their writes are 54,000 entries: an hour at 15 revisions a second. */
const OBJECT_COUNT = 94_000;
/** The job's interval is 200 ms, so this pace gives about the 360 pieces of an hour. */
const BATCH_MS = 200;

/** Returns the destination of a job that has followed a member. Real etcd creates it once in the cache. */
async function followedDestination(): Promise<string> {
  const path = join(cacheFolder(), 'bench-followed');
  if (existsSync(path)) return path;
  await using stack = new AsyncDisposableStack();
  const scratch = mkdtempSync(join(cacheFolder(), 'bench-making-'));
  stack.defer(() => rmSync(scratch, { recursive: true, force: true }));
  const server = await startEtcd('3.6', { dataDir: join(scratch, 'data'), unsafeNoFsync: true });
  stack.defer(() => server.kill());
  const folder = join(scratch, 'destination');
  mkdirSync(folder);
  let job: FollowJob | undefined;
  let pause = Promise.resolve();
  await writeAsKubernetes(server.endpoint, {
    objectCount: OBJECT_COUNT,
    seed: 1,
    async onGrown() {
      job = new FollowJob({ after: (end) => stack.defer(end) }, server, folder, '--compress=zstd');
      await job.catchUp();
    },
    async onBatch() {
      await pause;
      if (job) pause = delay(BATCH_MS);
    },
  });
  await job!.catchUp();
  await job!.stop('SIGTERM');
  renameSync(folder, path);
  return path;
}

interface TableOptions {
  root: string;
  /** An empty directory. */
  scratch: string;
  runs: number;
  setCache: (path: string) => void;
}

export async function followTable({ root, scratch, runs, setCache }: TableOptions): Promise<string[]> {
  const folder = await followedDestination();
  const backup = join(folder, readdirSync(folder).sort()[0]!);
  const output = join(scratch, 'restored');
  const restore = (input: string): Measurement =>
    measure({
      label: `restore ${input}`,
      file: process.execPath,
      args: [join(root, 'bin', 'etcdkit.js'), 'restore', input, '--data-dir', output],
      prepare() {
        rmSync(output, { recursive: true, force: true });
        setCache(folder);
      },
    });
  const pairs = Array.from({ length: runs }, () => [restore(backup), restore(folder)]);
  const names = ['the backup alone', `with ${readdirSync(join(folder, 'pieces')).length} pieces`];
  const rows = names.map((name, side) => {
    const all = pairs.map((pair) => pair[side]!);
    const seconds = median(all.map(({ wallSeconds }) => wallSeconds));
    const peakBytes = Math.max(...all.map(({ peakBytes = Number.NaN }) => peakBytes));
    return `| ${name} | ${seconds.toFixed(2)} | ${(peakBytes / 1e6).toFixed(0)} |`;
  });
  return ['| restore | s | peak, MB |\n|---|--:|--:|', ...rows];
}

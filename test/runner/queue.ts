/** Runs jobs in the order of one queue, several at a time. A failure stops only the jobs that need the failed one. */
import { type Job, type JobResult, type JobSettings, runJob } from './job.ts';

export interface QueueSettings extends JobSettings {
  concurrency: number;
}

export interface QueueResult extends JobResult {
  name: string;
}

/** Returns the results of the jobs that started, or that could not start because a prerequisite failed. */
export async function runQueue(jobs: readonly Job[], settings: QueueSettings): Promise<QueueResult[]> {
  const waiting = [...jobs];
  const running = new Set<Promise<void>>();
  const results = new Map<string, QueueResult>();
  const isReady = ({ needs = [] }: Job): boolean => needs.every((name) => results.has(name));

  for (;;) {
    const canStart = running.size < settings.concurrency && !settings.signal.aborted;
    const next = canStart ? waiting.findIndex(isReady) : -1;
    if (next >= 0) {
      const job = waiting.splice(next, 1)[0]!;
      const broken = job.needs?.find((name) => results.get(name)!.failures.length > 0);
      const run = runAndPrint(job, broken, settings).then((result) => {
        results.set(job.name, result);
        running.delete(run);
      });
      running.add(run);
    } else if (running.size > 0) await Promise.race(running);
    else return [...results.values()];
  }
}

async function runAndPrint(
  job: Job,
  brokenNeed: string | undefined,
  settings: JobSettings,
): Promise<QueueResult> {
  const { name } = job;
  if (brokenNeed !== undefined) {
    const failures = [`${name}: did not run, because "${brokenNeed}" failed`];
    return {
      name,
      passedCount: 0,
      skips: [],
      deferredFiles: [],
      failures,
      cpuSeconds: 0,
      fileCosts: new Map(),
    };
  }
  const began = performance.now();
  const result: QueueResult = { ...(await runJob(job, settings)), name };
  let verdict = settings.signal.aborted ? 'ended' : 'ok';
  if (result.failures.length > 0) verdict = 'FAIL';
  const tests = result.passedCount > 0 ? `${result.passedCount} passed, ` : '';
  const seconds = (performance.now() - began) / 1000;
  const cost = `${seconds.toFixed(1)} s, ${result.cpuSeconds.toFixed(1)} CPU s`;
  settings.print(`${verdict.padEnd(5)} ${name.padEnd(36)} ${tests}${cost}`);
  return result;
}

/** Runs a command that monitoring watches. It writes metrics after a failure too, so those of an earlier success never stay. */
import { isFile } from '../base/fs/directory.ts';
import { plainContext } from '../context.ts';
import type { BackupList } from '../input/backup-list.ts';
import { operandDirectory } from '../input/operand.ts';
import type { CommandCall } from './command.ts';
import { writeNotice, writeReport } from './output.ts';
import { formatOrMetrics, type Gauge, metricsText } from './print/metrics.ts';

type Inputs = ReadonlyArray<Pick<BackupList, 'path' | 'isFolder'>>;

type MetricsCall = Pick<CommandCall, 'style' | 'operands' | 'context'> & {
  flags: { 'write-out': string; output?: string | undefined };
};

interface MetricsJob<Result> {
  /** The inputs that the file of metrics must not change. If they are not known yet, `run` passes them to its argument. */
  inputs?: Inputs;
  /** Does the work, and prints everything but the metrics. A job that goes on passes its current gauges to `publish`. */
  run(assertInputs: (inputs: Inputs) => void, publish: (gauges: Gauge[]) => Promise<void>): Promise<Result>;
  gauges(result: Result): Gauge[];
  /** Returns the gauges after `run` has thrown, or undefined to write none. */
  failureGauges(error: unknown): Gauge[] | undefined | Promise<Gauge[] | undefined>;
}

/**
 * Runs a job, and with `-w prometheus` writes its metrics to `-o` or to stdout. Throws `usage` for flags that contradict
 * each other or an unsuitable path, and the errors of the job.
 */
export async function runWithMetrics<Result>(call: MetricsCall, job: MetricsJob<Result>): Promise<Result> {
  if (formatOrMetrics(call) !== 'prometheus')
    return await job.run(
      () => {},
      async () => {},
    );
  const { assertMetricsPath, writeMetricsFile } = await import('../output/metrics-file.ts');
  const { output } = call.flags;
  // Until the inputs are known, a new file could lie in one of them.
  let isWritable = output === undefined || (output.endsWith('.prom') && isFile(output));
  const assertInputs = (inputs: Inputs): void => {
    isWritable = false;
    if (output !== undefined) assertMetricsPath(output, inputs);
    isWritable = true;
  };
  const write = async (gauges: Gauge[] | undefined): Promise<void> => {
    if (!gauges) return;
    const text = await metricsText(gauges, labelDirectories(call.operands));
    if (output === undefined) writeReport(text);
    else writeMetricsFile(output, text, await call.context().catch(() => plainContext()));
  };

  if (job.inputs) assertInputs(job.inputs);
  const warn = (error: unknown): void =>
    writeNotice(`Warning: cannot write the metrics: ${(error as Error).message}`);
  const publish = (gauges: Gauge[]): Promise<void> => write(gauges).catch(warn);
  const result = await job.run(assertInputs, publish).catch(async (error: unknown) => {
    try {
      if (isWritable) await write(await job.failureGauges(error));
    } catch (metricsError) {
      warn(metricsError);
    }
    throw error;
  });
  await write(job.gauges(result));
  return result;
}

/** Returns the directories of the operands, which stay the same while the files in them change. */
function labelDirectories(operands: readonly string[]): string {
  return [...new Set(operands.map((operand) => operandDirectory(operand)))].sort().join(',');
}

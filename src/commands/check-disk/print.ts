/** Formats the result of `check disk`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { labeledLine as line, wrapped } from '../../ui/print/text.ts';
import type { CheckDiskResult } from './check-disk.ts';

const SLOW_ADVICE =
  'Expect slow requests and leader changes. Find what else uses that disk, or give etcd an SSD of its own.';

const msText = (ms: number): string => `${ms.toFixed(ms < 100 ? 2 : 0)} ms`;

export function diskText(result: CheckDiskResult): string {
  const { path, verdict, p99Ms, limitMs, writeCount, writtenBytes, elapsedMs } = result;
  const isFast = verdict === 'fast-enough';
  const times = { median: result.p50Ms, '90%': result.p90Ms, '99%': p99Ms, slowest: result.maxMs };
  const timeTexts = Object.entries(times).map(([name, ms]) => `${name} ${msText(ms)}`);
  const seconds = (elapsedMs / 1000).toFixed(1);
  return [
    `${escapeControls(path)}: ${isFast ? 'FAST ENOUGH' : 'TOO SLOW'} for etcd\n`,
    line('result', `99% of the syncs took up to ${msText(p99Ms)}, and the limit is ${limitMs} ms`),
    line('syncs', timeTexts.join(', ')),
    line('wrote', `${humanizeBytes(writtenBytes)} in ${plural(writeCount, 'synced write')} and ${seconds} s`),
    isFast ? '' : wrapped('', SLOW_ADVICE),
  ].join('');
}

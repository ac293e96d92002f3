/** The text format of Prometheus, and the flags that select it. docs/reference/metrics.md lists the metrics. */
import { escapeControls } from '../../base/text/go-text.ts';
import { UsageError } from '../../errors.ts';
import type { CommandCall } from '../command.ts';
import { type Flags, flagText } from '../flags.ts';
import { GLOBAL_FLAGS, SHARED_FLAGS } from '../shared-flags.ts';
import { type Format, chooseFormat } from './printer.ts';

export const METRICS_FLAGS = {
  'write-out': { ...GLOBAL_FLAGS['write-out'], words: [...GLOBAL_FLAGS['write-out'].words, 'prometheus'] },
  output: { ...SHARED_FLAGS.output, text: 'Replace this *.prom file with the metrics of -w prometheus' },
} as const satisfies Flags;

/** Returns the output format. Throws `usage` if other flags contradict it. */
export function formatOrMetrics(
  call: Pick<CommandCall, 'style'> & { flags: { 'write-out': string; output?: string | undefined } },
): Format | 'prometheus' {
  const { output, 'write-out': name } = call.flags;
  const metrics = `${flagText('write-out')} prometheus`;
  if (name === 'prometheus') return name;
  if (output !== undefined) throw new UsageError('usage', `${flagText('output')} requires ${metrics}`);
  return chooseFormat(call);
}

export type GaugeSample = readonly [labels: Readonly<Record<string, string>>, value: number];
/** A gauge. It is omitted if its value is unknown. */
export type Gauge = readonly [
  name: string,
  help: string,
  value: number | boolean | undefined | readonly GaugeSample[],
];

/** Returns a time as the value of a gauge, or 0 if there is none. */
export const toSeconds = (time: string | null): number => (time ? Math.floor(Date.parse(time) / 1000) : 0);

/** Formats gauges. Every sample has the label `directory` if there is one, so that several jobs can share a node exporter. */
export async function metricsText(gauges: readonly Gauge[], directory: string): Promise<string> {
  const prometheus = await import('prom-client');
  const registry = new prometheus.Registry();
  const common = directory === '' ? {} : { directory };
  for (const [name, help, value = []] of gauges) {
    const samples: readonly GaugeSample[] = typeof value === 'object' ? value : [[{}, Number(value)]];
    if (samples.length === 0) continue;
    const labelNames = [...Object.keys(common), ...samples.flatMap(([labels]) => Object.keys(labels))];
    const gauge = new prometheus.Gauge({
      name,
      help,
      labelNames: [...new Set(labelNames)],
      registers: [registry],
    });
    for (const [labels, number] of samples) gauge.set(escapeValues({ ...common, ...labels }), number);
  }
  // prom-client leaves an empty line between metrics.
  return (await registry.metrics()).replaceAll('\n\n', '\n');
}

function escapeValues(labels: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, escapeControls(value)]));
}

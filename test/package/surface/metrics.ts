/** The metrics of `verify`, `backup`, `backup ls`, `drill`, `ctl defrag` and `serve`, with their types and labels. */
import { mock } from 'node:test';
import { Registry } from 'prom-client';
import type { ListedSeriesBackup } from '../../../src/commands/backup/listed-series.ts';
import { listGauges } from '../../../src/commands/backup/print-list.ts';
import { backupGauges, followGauges } from '../../../src/commands/backup/print.ts';
import { drillGauges } from '../../../src/commands/drill/print.ts';
import { verify } from '../../../src/commands/verify/command.ts';
import { summaryGauges } from '../../../src/commands/verify/print-metrics.ts';
import { CallStats } from '../../../src/server/monitor/measure.ts';
import { createMetrics } from '../../../src/server/monitor/metrics.ts';
import { Stats } from '../../../src/server/monitor/stats.ts';
import { type Gauge, metricsText } from '../../../src/ui/print/metrics.ts';
import { healthyView } from '../../server/monitor/healthy-view.ts';
import { fixture } from '../../support/fixtures.ts';
import { defragGauges } from '../../../src/commands/ctl/defrag.ts';
import { entry, type Entry } from './entry.ts';

interface Metric {
  name: string;
  type: string;
  labelNames: readonly string[];
}

function describeMetric({ name, type, labelNames }: Metric): Entry[] {
  return [entry('metric', name, type), ...labelNames.map((label) => entry('metric', `${name}{${label}}`))];
}

async function describeGauge([name, help, value]: Gauge): Promise<Entry[]> {
  const text = await metricsText([[name, help, value ?? 0]], '/');
  const type = /^# TYPE \w+ (\w+)/m.exec(text)?.[1];
  if (type === undefined) return [];
  const states = text.match(/\bstate="\w+"/g) ?? [];
  return [
    ...describeMetric({ name, type, labelNames: text.match(/\w+(?==")/g) ?? [] }),
    ...states.map((state) => entry('metric', `${name}{${state}}`)),
  ];
}

/** Returns the gauges of a check in which each of them has a value. */
async function listVerifyGauges(): Promise<Gauge[]> {
  const result = await verify([fixture('snap/snap-3.5.db'), fixture('snap/snap-3.6.db')], { maxAge: 1000 });
  const damaged = { ...result.inputs[0]!, path: 'damaged.db', verdict: 'damaged' as const };
  return summaryGauges({ ...result, inputs: [...result.inputs, damaged] });
}

/** Returns the gauges of a listing in which each of them has a value. */
function listLsGauges(): Gauge[] {
  const checkedAt = new Date(0).toISOString();
  const facts = { path: 'backup', takenAt: checkedAt, revision: 2, keyCount: 1, sizeBytes: 600 };
  const newestBackup: ListedSeriesBackup = {
    ...facts,
    clusterId: '7',
    state: 'good',
    compared: 'size',
    rules: null,
    keptFor: [],
  };
  const series = [{ clusterId: '7', source: 'job', backups: [newestBackup], newestBackup, falls: [] }];
  const outcome = {
    pieces: { pieceCount: 0, sizeBytes: 0, expiredCount: 0, windows: [], gaps: [], losses: [] },
    otherCount: 0,
    alteredPaths: [],
    uncheckedPaths: [],
    maxAgeMs: 1000,
    tooOld: false,
    warnings: [],
  };
  return listGauges({ destination: '/', checkedAt, series, newestBackup, ...outcome }, outcome.maxAgeMs);
}

/** Returns the metrics as the server registers them. A scrape lacks the labels of a metric without samples. */
function listServerMetrics(): Metric[] {
  const { mock: registration } = mock.method(Registry.prototype, 'registerMetric');
  try {
    createMetrics({ stats: new Stats(), calls: new CallStats(), view: healthyView(), isExtensive: true });
    return registration.calls.map((call) => call.arguments[0] as unknown as Metric);
  } finally {
    registration.restore();
  }
}

export async function describeMetrics(): Promise<Entry[]> {
  const gauges = [
    ...(await listVerifyGauges()),
    ...listLsGauges(),
    ...backupGauges(undefined),
    ...followGauges({ lagMs: 0, storesPieces: true, backup: null, backupAt: null, failure: null }),
    ...drillGauges(undefined),
    ...defragGauges(true, [{ endpoint: 'a', tookMs: 1 }]),
  ];
  return [
    ...(await Promise.all(gauges.map(describeGauge))).flat(),
    ...listServerMetrics().flatMap(describeMetric),
  ];
}

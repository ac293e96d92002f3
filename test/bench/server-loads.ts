/** Defines, runs and measures the loads of the server benchmark. */
import { runTool, succeeded } from '../oracle/etcd.ts';
import type { EtcdServer } from '../oracle/etcd.ts';
import { cpuSeconds, memory } from './server-process.ts';

/** One load. `goal` is the minimum ratio of our throughput to theirs. */
export interface Load {
  readonly name: string;
  readonly mode: 'put' | 'range' | 'txn' | 'mixed' | 'watch';
  readonly clients: number;
  readonly conns: number;
  readonly watchers?: number;
  readonly goal?: number;
  /** Maximum ratio of our 99th percentile latency to theirs. */
  readonly p99Goal?: number;
}

export const LOADS: readonly Load[] = [
  { name: 'put, 1 client', mode: 'put', clients: 1, conns: 1, goal: 0.6 },
  { name: 'put, 16 clients', mode: 'put', clients: 16, conns: 4, goal: 0.5, p99Goal: 1.5 },
  { name: 'put, 256 clients', mode: 'put', clients: 256, conns: 16, goal: 0.5 },
  { name: 'range of one key, 1 client', mode: 'range', clients: 1, conns: 1, goal: 0.5 },
  { name: 'range of one key, 16 clients', mode: 'range', clients: 16, conns: 4, goal: 0.5 },
  { name: 'range of one key, 256 clients', mode: 'range', clients: 256, conns: 16, goal: 0.5 },
  { name: 'txn of one compare and two puts, 16 clients', mode: 'txn', clients: 16, conns: 4, goal: 0.5 },
  { name: 'mixed, 16 clients', mode: 'mixed', clients: 16, conns: 4 },
  { name: 'events to 100 watchers', mode: 'watch', clients: 1, conns: 4, watchers: 100, goal: 0.35 },
  { name: 'events to 1000 watchers', mode: 'watch', clients: 1, conns: 10, watchers: 1000, goal: 0.45 },
];

/** Result of one load on one server. */
export interface LoadResult {
  /** Operations per second, or events per second with watchers. */
  perSecond: number;
  p50Ms: number;
  p99Ms: number;
  /** Server CPU time per operation or event. */
  cpuMicroseconds: number;
  residentBytes: number;
}

interface ClientReport {
  seconds: number;
  operations: number;
  errors: number;
  firstError?: string;
  opsPerSecond: number;
  p50: number;
  p99: number;
  events?: number;
  eventsExpected?: number;
  eventsPerSecond?: number;
}

async function runClient(server: EtcdServer, ...args: string[]): Promise<ClientReport> {
  const running = runTool('3.6', 'bench', [...args, `--endpoint=${server.endpoint}`], { timeoutMs: 180_000 });
  const report = JSON.parse((await succeeded(running)).stdout) as ClientReport;
  if (report.errors > 0)
    throw new TypeError(`${server.label}: ${report.errors} errors, first ${report.firstError}`);
  if (report.events !== report.eventsExpected) throw new TypeError(`${server.label}: events are missing`);
  return report;
}

/** Writes the keys that ranges and transactions read. */
export async function fill(server: EtcdServer, flags: readonly string[] = []): Promise<void> {
  await runClient(server, 'fill', '--clients=64', '--conns=4', ...flags);
}

interface RunOptions {
  seconds: number;
  /** Seed for choosing keys. */
  seed: number;
  /** Client flags with the credentials. */
  flags?: readonly string[];
}

/** Runs a load on a server for the given duration. */
export async function runLoadOn(
  server: EtcdServer,
  load: Load,
  { seconds, seed, flags = [] }: RunOptions,
): Promise<LoadResult> {
  const before = cpuSeconds(server.pid);
  const report = await runClient(
    server,
    load.mode,
    `--clients=${load.clients}`,
    `--conns=${load.conns}`,
    `--duration=${seconds}s`,
    `--watchers=${load.watchers ?? 1}`,
    `--seed=${seed}`,
    ...flags,
  );
  const count = report.events ?? report.operations;
  return {
    perSecond: report.eventsPerSecond ?? report.opsPerSecond,
    p50Ms: report.p50 / 1000,
    p99Ms: report.p99 / 1000,
    cpuMicroseconds: ((cpuSeconds(server.pid) - before) / count) * 1e6,
    residentBytes: memory(server.pid).residentBytes,
  };
}

/** Measures a server's startup time and memory on a large directory. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type BenchShape, makeBenchDatabase } from '../oracle/bench-database.ts';
import { cacheFolder } from '../oracle/cache.ts';
import { ask, freeMemberPorts, peerUrlOf } from '../oracle/etcd.ts';
import type { EtcdServer, Ports, StartOptions } from '../oracle/etcd.ts';
import { projectRoot } from '../support/project.ts';
import { cpuSeconds, memory } from './server-process.ts';

const SETTLE_MS = 1000;
const NAME = 'm1';

/** Measurements of one start. */
export interface StartResult {
  readySeconds: number;
  /** CPU time up to one second after the keys were counted. */
  cpuSeconds: number;
  residentBytes: number;
  peakBytes: number;
}

/** Returns the backup, which real etcd creates once in the oracle's cache. */
export async function backupOf(megabytes: number, shape: BenchShape = 'compacted'): Promise<string> {
  const path = join(cacheFolder(), `bench-${shape}-${megabytes}.db`);
  if (!existsSync(path)) await makeBenchDatabase(path, { sizeBytes: megabytes * 1_000_000, shape });
  return path;
}

/** Restores a member from the backup with etcdkit, and returns the options to start a server on it. */
export async function restored(backup: string, dataDir: string): Promise<StartOptions & { ports: Ports }> {
  const ports = await freeMemberPorts();
  const url = peerUrlOf(ports);
  execFileSync(process.execPath, [
    join(projectRoot(), 'bin', 'etcdkit.js'),
    'snapshot',
    'restore',
    backup,
    `--data-dir=${dataDir}`,
    '--bump-revision=0',
    `--name=${NAME}`,
    `--initial-cluster=${NAME}=${url}`,
    `--initial-advertise-peer-urls=${url}`,
  ]);
  return { dataDir, name: NAME, ports };
}

/** Starts a server, counts its keys, measures it, and stops it. */
export async function measureStart(start: () => Promise<EtcdServer>): Promise<StartResult> {
  const began = performance.now();
  const server = await start();
  try {
    const readySeconds = (performance.now() - began) / 1000;
    await ask(server, ['get', '', '--prefix', '--count-only', '--write-out=fields']);
    await delay(SETTLE_MS);
    return { readySeconds, cpuSeconds: cpuSeconds(server.pid), ...memory(server.pid) };
  } finally {
    await server.stop();
  }
}

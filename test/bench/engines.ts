/**
 * Compares our server's two engines in turn on one disk: `node dist/test/bench/engines.js [--rounds N] [--seconds S]
 * [--keys N]`. Measures the server benchmark's loads, disk usage during rewrites with and without a long-running
 * reader, defragmentation, and startup.
 */
import { mkdtempSync, readdirSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Channel } from '../../src/client/channel.ts';
import { ask, compactPhysically, hashKv, runLoad, snapshotSave } from '../oracle/etcd.ts';
import type { EtcdServer } from '../oracle/etcd.ts';
import { startSubject } from '../oracle/subject.ts';
import { median } from './measure.ts';
import { fill, LOADS, runLoadOn } from './server-loads.ts';
import { cpuSeconds, memory } from './server-process.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    keys: { type: 'string', default: '10000' },
  },
});
const ENGINES = ['bolt', 'level'] as const;
type EngineName = (typeof ENGINES)[number];
const REWRITES = 10;
const REWRITES_BESIDE_READER = 5;
const VALUE_BYTES = 1000;
const SAMPLE_MS = 5;
const FLAGS = ['--quota-backend-bytes=8000000000', '--snapshot-count=10000'];

const [rounds, seconds, keys] = [Number(values.rounds), Number(values.seconds), Number(values.keys)];
/** Results by measurement, then by engine. */
const results = new Map<string, Record<EngineName, number[]>>();

function note(what: string, engine: EngineName, value: number): void {
  const row = results.get(what) ?? { bolt: [], level: [] };
  row[engine].push(value);
  results.set(what, row);
}

const start = (engine: EngineName, dataDir: string): Promise<EtcdServer> =>
  startSubject({ dataDir, args: [`--backend=${engine}`, ...FLAGS], timeoutMs: 120_000 });

const blocksOf = (path: string): number => (statSync(path, { throwIfNoEntry: false })?.blocks ?? 0) * 512;

/** Returns the database's disk usage in MB, including unlinked files that the server has open. */
function spaceOf({ pid, dataDir }: EtcdServer): number {
  const snap = join(dataDir, 'member', 'snap');
  let bytes = 0;
  for (const name of readdirSync(snap, { recursive: true }) as string[]) bytes += blocksOf(join(snap, name));
  const unnamed = new Set<string>();
  for (const fd of readdirSync(`/proc/${pid}/fd`)) {
    try {
      const target = readlinkSync(`/proc/${pid}/fd/${fd}`);
      if (!target.startsWith(snap) || !target.endsWith(' (deleted)') || unnamed.has(target)) continue;
      unnamed.add(target);
      bytes += blocksOf(`/proc/${pid}/fd/${fd}`);
    } catch {
      // The descriptor was closed in the meantime.
    }
  }
  return bytes / 1e6;
}

async function rewrite(server: EtcdServer, seed: number): Promise<void> {
  const size = { valueMin: VALUE_BYTES, valueMax: VALUE_BYTES };
  await runLoad(server, { kind: 'bench', seed, revisions: keys, keys, parallel: 64, ...size });
  await compactPhysically(server, (await hashKvRevision(server)) - 1);
}

async function hashKvRevision(server: EtcdServer): Promise<number> {
  const { stdout } = await ask(server, ['get', 'x', '--write-out=json']);
  return Number(/"revision":(\d+)/.exec(stdout)?.[1]);
}

const secondsOf = async (run: () => Promise<unknown>): Promise<number> => {
  const began = performance.now();
  await run();
  return (performance.now() - began) / 1000;
};

async function measureSpace(engine: EngineName, folder: string): Promise<void> {
  const dataDir = join(folder, `space-${engine}`);
  let server = await start(engine, dataDir);
  try {
    await rewrite(server, 0);
    note('space with every key written once, MB', engine, spaceOf(server));
    for (let i = 1; i <= REWRITES; i++) await rewrite(server, i);
    note(`after ${REWRITES} rewrites, MB`, engine, spaceOf(server));
    // A stalled reader pins the state at which it started.
    const channel = await Channel.connect(server.endpoint);
    const reader = channel.stream('/etcdserverpb.Maintenance/Snapshot');
    reader.send(new Uint8Array());
    reader.end();
    for (let i = 1; i <= REWRITES_BESIDE_READER; i++) await rewrite(server, 100 + i);
    note(`after ${REWRITES_BESIDE_READER} more beside a reader, MB`, engine, spaceOf(server));
    channel.close();
    const before = spaceOf(server);
    let most = before;
    const timer = setInterval(() => (most = Math.max(most, spaceOf(server))), SAMPLE_MS);
    note('defrag, s', engine, await secondsOf(() => ask(server, ['defrag'])));
    clearInterval(timer);
    note('disk needed for it, MB', engine, most - before);
    note('space after it, MB', engine, spaceOf(server));
    note('HashKV, s', engine, await secondsOf(() => hashKv(server)));
    const backup = join(folder, `${engine}.db`);
    note('snapshot save, s', engine, await secondsOf(() => snapshotSave(server, backup)));
    rmSync(backup);
    await server.stop();
    note('start, s', engine, await secondsOf(async () => (server = await start(engine, dataDir))));
    note('CPU of it, s', engine, cpuSeconds(server.pid));
    note('memory then, MB', engine, memory(server.pid).residentBytes / 1e6);
  } finally {
    await server.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
}

async function measureLoads(engine: EngineName, folder: string, round: number): Promise<void> {
  const dataDir = join(folder, `load-${engine}`);
  const server = await start(engine, dataDir);
  try {
    await fill(server);
    for (const load of LOADS) {
      if (load.clients === 256 || load.watchers === 1000) continue;
      const { perSecond, cpuMicroseconds } = await runLoadOn(server, load, { seconds, seed: round + 1 });
      note(`${load.name}, /s`, engine, perSecond);
      note(`${load.name}, µs CPU`, engine, cpuMicroseconds);
    }
  } finally {
    await server.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
}

const folder = mkdtempSync(join(tmpdir(), 'etcdkit-engines-'));
try {
  for (let round = 0; round < rounds; round++) {
    const order = round % 2 === 0 ? ENGINES : ENGINES.toReversed();
    for (const engine of order) await measureLoads(engine, folder, round);
    for (const engine of order) await measureSpace(engine, folder);
  }
  process.stdout.write(
    `${rounds} rounds, ${keys} keys of ${VALUE_BYTES} B\n\n| | bolt | level |\n|---|---|---|\n`,
  );
  for (const [what, row] of results) {
    const cells = ENGINES.map((engine) => median(row[engine]).toPrecision(3));
    process.stdout.write(`| ${what} | ${cells.map((cell) => String(Number(cell))).join(' | ')} |\n`);
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/**
 * Measures a backend in isolation: commits, lookups of stored rows, scans and memory. Usage: `node
 * dist/test/bench/backend.js [bolt|level]`. Times are process CPU time, which is independent of machine load; `wait` is
 * wall time.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realDisk } from '../../src/base/fs/disk.ts';
import { BoltBackend } from '../../src/server/backend/bolt.ts';
import { LevelBackend } from '../../src/server/backend/level.ts';
import type { DurableBackend } from '../../src/store/backend/backend.ts';
import { encodeRevision } from '../../src/store/mvcc/record.ts';
import { median } from './measure.ts';

const VALUE_SIZE = 256;
const RUNS = 15;
const ROWS = 400_000;
const LOOK_UPS = 200_000;
const LIVE_ROWS = 50_000;
const LIVE_SIZE = 1000;

const say = (text: string): boolean => process.stdout.write(`${text}\n`);
const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`;

/** Returns the user and system time of `run` in milliseconds. */
async function cpuOf(run: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

const engine = process.argv[2] === 'level' ? LevelBackend : BoltBackend;
const open = (options: { isNew?: boolean } = {}, name = 'db'): Promise<DurableBackend> =>
  engine.open(realDisk(), join(directory, name), options);

/** Repeatedly rewrites every live row and deletes the old one, as a compacting server does. */
async function rewriteAll(): Promise<void> {
  const backend = await open({ isNew: true }, 'rewritten');
  const noise = randomBytes(1 << 20);
  let revision = 0;
  const rewrite = async (times: number): Promise<void> => {
    for (let i = 0; i < times * LIVE_ROWS; i++) {
      const at = Math.floor(Math.random() * (noise.length - LIVE_SIZE));
      backend.put('key', encodeRevision(++revision, 0), noise.subarray(at, at + LIVE_SIZE));
      if (revision > LIVE_ROWS) backend.delete('key', encodeRevision(revision - LIVE_ROWS, 0));
      if (i % 5000 === 4999) await backend.commit();
    }
  };
  await rewrite(1);
  say(`${LIVE_ROWS} rows of ${LIVE_SIZE} B: ${megabytes(backend.sizeBytes)}`);
  await rewrite(10);
  say(`after 10 rewrites: ${megabytes(backend.sizeBytes)}`);
  const view = await backend.openView();
  await rewrite(5);
  say(`after 5 more beside a reader: ${megabytes(backend.sizeBytes)}`);
  view.close();
  const began = performance.now();
  await backend.defrag();
  say(`defrag: ${((performance.now() - began) / 1000).toFixed(2)} s; then ${megabytes(backend.sizeBytes)}`);
  await backend.close();
}

const directory = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
try {
  const backend = await open({ isNew: true });
  let revision = 0;
  const put = (count: number): void => {
    for (let i = 0; i < count; i++)
      backend.put('key', encodeRevision(++revision, 0), new Uint8Array(VALUE_SIZE).fill(revision));
  };
  for (const count of [1000, 10_000]) {
    const onLoop: number[] = [];
    const wait: number[] = [];
    const cpu: number[] = [];
    for (let run = 0; run < RUNS; run++) {
      put(count);
      cpu.push(
        await cpuOf(async () => {
          const began = performance.now();
          const commit = backend.commit();
          onLoop.push(performance.now() - began);
          await commit;
          wait.push(performance.now() - began);
        }),
      );
    }
    say(
      `commit of ${count} puts of ${VALUE_SIZE} B: ${median(cpu).toFixed(1)} ms CPU; ` +
        `${median(onLoop).toFixed(1)} ms on the loop, ${median(wait).toFixed(1)} ms until durable`,
    );
  }
  while (revision < ROWS) {
    put(10_000);
    await backend.commit();
  }
  const lookUp = async (what: string, range: number): Promise<void> => {
    const keys = Array.from({ length: LOOK_UPS }, () =>
      encodeRevision(revision - Math.floor(Math.random() * range), 0),
    );
    const cpu: number[] = [];
    for (let run = 0; run < 5; run++)
      cpu.push(await cpuOf(() => keys.forEach((key) => backend.get('key', key))));
    say(`look-up ${what}: ${((median(cpu) * 1000) / LOOK_UPS).toFixed(2)} µs CPU`);
  };
  say(`file of ${megabytes(backend.sizeBytes)}, process of ${megabytes(process.memoryUsage.rss())}`);
  await lookUp('among 30,000 rows, all in memory', 30_000);
  await lookUp(`among ${ROWS} rows, a quarter in memory`, ROWS);
  let count = 0;
  const scan = await cpuOf(() => {
    for (const _ of backend.scan('key')) count++;
  });
  say(`scan of ${count} rows: ${((scan * 1000) / count).toFixed(2)} µs CPU each`);
  const view = await cpuOf(async () => (await backend.openView()).close());
  say(`view: ${view.toFixed(0)} ms CPU`);
  for (let i = 1; i <= 30_000; i += 3) backend.delete('key', encodeRevision(i, 0));
  say(`commit of 10,000 deletes, each third row: ${(await cpuOf(() => backend.commit())).toFixed(1)} ms CPU`);
  say(`rewrite: ${(await cpuOf(() => backend.defrag())).toFixed(0)} ms CPU`);
  say(`process of ${megabytes(process.memoryUsage.rss())}`);
  await backend.close();
  say(`open: ${(await cpuOf(async () => (await open()).close())).toFixed(0)} ms CPU`);
  await rewriteAll();
} finally {
  rmSync(directory, { recursive: true });
}

/**
 * Measures the peak memory of `ctl get --prefix`: `node dist/test/bench/ctl-get.js [key counts...]`. `etcdkit serve`
 * serves a database with values of 100 bytes. etcdctl 3.6 runs for comparison if it is built.
 */
import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { BulkWriter } from '../../src/format/bolt/bulk.ts';
import { BUCKETS } from '../../src/store/schema/buckets.ts';
import { program, skipReason } from '../oracle/cache.ts';
import { MEMBER, memberRow, metaRows, type Pair, put, text } from '../store/database-builder.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { serveInChild } from '../support/served.ts';
import { measure } from './measure.ts';

/** etcdctl and the server each hold the whole response, so larger counts need several gigabytes. */
const ETCDCTL_KEYS_MAX = 1_000_000;

function* records(keyCount: number): Generator<Pair> {
  const value = text('v'.repeat(100));
  for (let at = 0; at < keyCount; at++) yield put(at + 2, `/bench/${String(at).padStart(8, '0')}`, { value });
}

function writeDatabase(path: string, keyCount: number): void {
  const rows: Record<string, Iterable<Pair>> = {
    meta: metaRows().sort(([a], [b]) => Buffer.compare(a, b)),
    cluster: [[text('clusterVersion'), text('3.6.0')]],
    members: [memberRow(MEMBER)],
    key: records(keyCount),
  };
  const file = openSync(path, 'wx');
  const writer = new BulkWriter(
    { write: (bytes, at) => void writeSync(file, bytes, 0, bytes.length, at) },
    { pageSize: 4096 },
  );
  for (const name of BUCKETS.toSorted()) {
    writer.beginBucket(text(name));
    for (const [key, value] of rows[name] ?? []) writer.addPair(key, value);
    writer.endBucket();
  }
  writer.finish({ txid: 10n });
  closeSync(file);
}

const cleanups: (() => unknown)[] = [];
const scope = { after: (cleanup: () => unknown) => void cleanups.unshift(cleanup) };
const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [50_000, 500_000, 5_000_000];
try {
  for (const keyCount of counts) {
    const path = join(scratch(scope), 'db');
    writeDatabase(path, keyCount);
    const urls = ['--listen-client-urls=http://127.0.0.1:0', '--advertise-client-urls=http://127.0.0.1:2379'];
    const { child, endpoint, ended } = await serveInChild(scope, [path, '--emulate=3.7', ...urls]);
    const get = ['get', '/bench/', '--prefix', `--endpoints=${endpoint}`, '--command-timeout=10m'];
    const ours = { file: process.execPath, args: [join(projectRoot(), 'bin/etcdkit.js'), 'ctl'] };
    const tools = [
      { label: 'one key', ...ours, flags: ['--limit=1'] },
      { label: 'ctl', ...ours, flags: [] },
      { label: 'ctl --stream', ...ours, flags: ['--stream'] },
    ];
    if (keyCount <= ETCDCTL_KEYS_MAX && !skipReason('3.6')) {
      const { file, args } = program('3.6', 'etcdctl');
      tools.push({ label: 'etcdctl', file, args: [...args], flags: [] });
    }
    for (const { label, file, args, flags } of tools) {
      const {
        wallSeconds,
        cpuSeconds,
        peakBytes = NaN,
      } = measure({ label, file, args: [...args, ...get, ...flags] });
      const figures = `${(peakBytes / 1e6).toFixed(0)} MB, ${wallSeconds.toFixed(1)} s, CPU ${cpuSeconds.toFixed(1)} s`;
      process.stdout.write(`${String(keyCount).padStart(8)} keys  ${label.padEnd(13)} ${figures}\n`);
    }
    child.kill('SIGTERM');
    await ended;
    rmSync(path);
  }
} finally {
  for (const cleanup of cleanups) await cleanup();
}

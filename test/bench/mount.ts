/**
 * Measures `serve --snapshot` on a large backup: time to listen and to respond, key loading speed, and memory. Usage:
 * `node dist/test/bench/mount.js [FILE]`. The default is the 900 MB backup made by real etcd.
 */
import { readFileSync, statSync } from 'node:fs';
import { Channel } from '../../src/client/channel.ts';
import { rangeResponse } from '../../src/format/proto/kvpb.ts';
import { rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { startMountProcess } from '../oracle/mounted.ts';
import { memory } from './server-process.ts';
import { backupOf } from './server-start.ts';

const MEGABYTES = 900;
const ROUNDS = 3;

interface Round {
  listensSeconds: number;
  answersSeconds: number;
  keys: number;
  residentBytes: number;
}

async function measureMount(path: string): Promise<Round> {
  const began = performance.now();
  const since = (): number => (performance.now() - began) / 1000;
  const mount = await startMountProcess(path);
  try {
    const listensSeconds = since();
    const channel = await Channel.connect(mount.endpoint);
    const request = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true };
    const reply = await channel.unary('/etcdserverpb.KV/Range', rangeRequest.encode(request));
    const answersSeconds = since();
    channel.close();
    const keys = rangeResponse.decode(reply).count;
    return { listensSeconds, answersSeconds, keys, residentBytes: memory(mount.pid).residentBytes };
  } finally {
    await mount.stop();
  }
}

const path = process.argv[2] ?? (await backupOf(MEGABYTES));
readFileSync(path); // warms the page cache
const { size } = statSync(path);
for (let round = 0; round < ROUNDS; round++) {
  const { listensSeconds, answersSeconds, keys, residentBytes } = await measureMount(path);
  const rate = size / 1e9 / (answersSeconds - listensSeconds);
  process.stdout.write(
    `listens after ${listensSeconds.toFixed(2)} s, answers after ${answersSeconds.toFixed(2)} s: ` +
      `${rate.toFixed(2)} GB/s; ${keys} keys, ${(residentBytes / 1e6).toFixed(0)} MB resident\n`,
  );
}

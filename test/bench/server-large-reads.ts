/** Scenarios of the server benchmark in which some clients read large ranges while another client is timed. */
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { Channel } from '../../src/client/channel.ts';
import { putRequest, rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { watchRequest } from '../../src/format/proto/watchpb.ts';
import type { EtcdServer } from '../oracle/etcd.ts';
import {
  callFrame,
  encodeFrame,
  FLAG,
  FRAME,
  framed,
  RawClient,
  resetFrame,
} from '../server/transport/raw-client.ts';
import { memory } from './server-process.ts';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const WINDOW = 16 << 20;

/** The ranges that are read, by key prefix. */
const RANGES = {
  '5mb': { count: 2500, valueBytes: 2000 },
  '8mb': { count: 8, valueBytes: 1_000_000 },
  '32mb': { count: 320, valueBytes: 100_000 },
};

interface Readers {
  endpoint: string;
  seconds: number;
}

export interface Scenario {
  name: string;
  /** Runs the readers, and returns the number of reads that were answered. */
  read(readers: Readers): Promise<number>;
  /** The timed operation: a put until its event arrives, or a read of one key. */
  probe: 'event' | 'read';
  /** The quantile of the delays that is compared. */
  quantile: number;
  /** Maximum ratio of our delay to theirs, and minimum ratio of our throughput. */
  delayGoal?: number;
  throughputGoal?: number;
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: '10 clients read 5 MB; put to event, p90',
    read: (readers) => readInLoops(readers, { clients: 10, prefix: '5mb' }),
    probe: 'event',
    quantile: 0.9,
    delayGoal: 3,
    throughputGoal: 0.6,
  },
  {
    name: '30 clients read 8 MB with a deadline of 300 ms; longest read',
    read: (readers) => readInLoops(readers, { clients: 30, prefix: '8mb', timeoutMs: 300 }),
    probe: 'read',
    quantile: 1,
    delayGoal: 3,
  },
  {
    name: '100 reads of 8 MB, cancelled after 5 ms; longest read',
    read: async ({ endpoint }) => {
      const session = await dial(endpoint);
      await Promise.all(Array.from({ length: 100 }, () => answered(ask(session, '8mb'), 5)));
      await pause(500);
      session.destroy();
      return 0;
    },
    probe: 'read',
    quantile: 1,
    delayGoal: 3,
  },
  {
    name: '500 reads of 8 MB and their resets in one write; longest read',
    read: async ({ endpoint }) => {
      const calls = Array.from({ length: 500 }, (_, i) => 2 * i + 1).flatMap((id) => [
        callFrame(id, RANGE),
        encodeFrame(FRAME.data, FLAG.endStream, id, bodyOf('8mb')),
        resetFrame(id),
      ]);
      const client = new RawClient(Number(new URL(endpoint).port)).greet().write(...calls);
      await pause(500);
      client.socket.destroy();
      return 0;
    },
    probe: 'read',
    quantile: 1,
    delayGoal: 3,
  },
  {
    name: '100 reads of 32 MB by a client that leaves; longest read',
    read: async ({ endpoint }) => {
      const session = await dial(endpoint);
      for (let i = 0; i < 100; i++) ask(session, '32mb');
      await pause(300);
      session.destroy();
      await pause(500);
      return 0;
    },
    probe: 'read',
    quantile: 1,
  },
];

function bodyOf(prefix: keyof typeof RANGES): Buffer {
  const request = { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`) };
  return framed(rangeRequest.encode(request));
}

async function dial(endpoint: string): Promise<ClientHttp2Session> {
  const session = connect(endpoint, { settings: { initialWindowSize: WINDOW }, maxSessionMemory: 1024 });
  session.on('error', () => {});
  await once(session, 'connect');
  session.setLocalWindowSize(WINDOW);
  return session;
}

function ask(
  session: ClientHttp2Session,
  prefix: keyof typeof RANGES,
  timeoutMs?: number,
): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': RANGE, 'content-type': 'application/grpc', te: 'trailers' };
  const stream = session.request({ ...headers, ...(timeoutMs && { 'grpc-timeout': `${timeoutMs}m` }) });
  stream.on('error', () => {});
  return stream.end(bodyOf(prefix));
}

/** Discards the response, and returns whether the call succeeded. Cancels the call after `timeoutMs`. */
function answered(stream: ClientHttp2Stream, timeoutMs?: number): Promise<boolean> {
  const timer = timeoutMs && setTimeout(() => stream.close(constants.NGHTTP2_CANCEL), timeoutMs);
  let isGood = false;
  stream.on('trailers', (trailers: Record<string, string>) => (isGood = trailers['grpc-status'] === '0'));
  return new Promise((resolve) => {
    stream.resume().on('close', () => {
      clearTimeout(timer);
      resolve(isGood);
    });
  });
}

async function readInLoops(
  { endpoint, seconds }: Readers,
  { clients, prefix, timeoutMs }: { clients: number; prefix: keyof typeof RANGES; timeoutMs?: number },
): Promise<number> {
  const endMs = performance.now() + seconds * 1000;
  let count = 0;
  const loop = async (): Promise<void> => {
    const session = await dial(endpoint);
    while (performance.now() < endMs) if (await answered(ask(session, prefix, timeoutMs), timeoutMs)) count++;
    session.destroy();
  };
  await Promise.all(Array.from({ length: clients }, loop));
  return count;
}

/** Writes the ranges that the scenarios read. */
export async function fillRanges(server: EtcdServer): Promise<void> {
  const channel = await Channel.connect(server.endpoint);
  for (const [prefix, { count, valueBytes }] of Object.entries(RANGES)) {
    const value = Buffer.alloc(valueBytes, 'v');
    const put = (i: number) =>
      channel.unary(PUT, putRequest.encode({ key: Buffer.from(`${prefix}/${i}`), value }));
    await Promise.all(Array.from({ length: count }, (_, i) => put(i)));
  }
  channel.close();
}

export interface ScenarioResult {
  delayMs: number;
  readsPerSecond: number;
  /** Highest resident memory of the server since its start. */
  peakBytes: number;
}

/** Runs a scenario. The readers have their own thread, so that they do not delay the timed client. */
export async function runScenario(
  server: EtcdServer,
  scenario: Scenario,
  seconds: number,
): Promise<ScenarioResult> {
  const { endpoint } = server;
  const channel = await Channel.connect(endpoint);
  const key = Buffer.from('probe');
  const watch = channel.stream('/etcdserverpb.Watch/Watch');
  watch.send(watchRequest.encode({ createRequest: { key } }));
  await watch.receive();
  const probe = (): Promise<unknown> =>
    scenario.probe === 'read'
      ? channel.unary(RANGE, rangeRequest.encode({ key }))
      : Promise.all([channel.unary(PUT, putRequest.encode({ key })), watch.receive()]);
  await probe();

  const worker = new Worker(new URL(import.meta.url), {
    workerData: { name: scenario.name, endpoint, seconds },
  });
  const readers = { isDone: false };
  const done = once(worker, 'message').finally(() => (readers.isDone = true));
  await once(worker, 'online');
  const delays: number[] = [];
  while (!readers.isDone) {
    const began = performance.now();
    await probe();
    delays.push(performance.now() - began);
    await pause(10);
  }
  const [readsPerSecond] = (await done) as [number];
  await worker.terminate();
  watch.cancel();
  channel.close();
  delays.sort((a, b) => a - b);
  const delayMs = delays[Math.ceil(scenario.quantile * delays.length) - 1]!;
  return { delayMs, readsPerSecond, peakBytes: memory(server.pid).peakBytes };
}

if (!isMainThread) {
  const { name, ...readers } = workerData as Readers & { name: string };
  const began = performance.now();
  const count = await SCENARIOS.find((scenario) => scenario.name === name)!.read(readers);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  parentPort!.postMessage((count * 1000) / (performance.now() - began));
}

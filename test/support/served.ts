/** Runs servers in this process or in a child process, with clients that record acknowledged writes. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Disk, realDisk } from '../../src/base/fs/disk.ts';
import { verify } from '../../src/check/verify.ts';
import type { Channel } from '../../src/client/channel.ts';
import { rangeResponse } from '../../src/format/proto/kvpb.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { putRequest, rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import { defaultConfig, type RunningServer, type ServerConfig } from '../../src/server/config.ts';
import { startServer } from '../../src/server/server.ts';
import { engineAt } from '../../src/store/backend/engine-name.ts';
import { BIN } from '../cli/program.ts';
import { openChannel } from './channel.ts';
import { NEVER_MS } from './fake-time.ts';
import { assertLevelSound } from './level-content.ts';
import { rememberingLog } from './opened-member.ts';
import { isFull } from './tier.ts';

const NO_ROOM = 'etcdserver: mvcc: database space exceeded';
const URL = 'http://127.0.0.1:0';

export const isNoRoom = (error: unknown): boolean =>
  error instanceof RpcError && error.status === STATUS.resourceExhausted && error.message === NO_ROOM;

/** Returns the configuration of a single member on a free port. */
export function configAt(dataDir: string, over: Partial<ServerConfig> = {}): ServerConfig {
  return {
    ...defaultConfig(),
    target: { kind: 'member', dataDir, walDir: undefined, isForcedNew: false },
    listenClientUrls: [URL],
    noLock: true,
    ...over,
  };
}

interface Served {
  server: RunningServer;
  endpoint: string;
}

/** Starts a server in this process. */
export async function serveAt(
  dataDir: string,
  { disk = realDisk(), ...over }: Partial<ServerConfig> & { disk?: Disk } = {},
): Promise<Served> {
  const { log } = rememberingLog();
  const server = await startServer(configAt(dataDir, over), {
    log,
    disk,
    signal: new AbortController().signal,
  });
  return { server, endpoint: server.urls[0]! };
}

/** Calls have a deadline only in `test:full`, because a busy machine can exceed it. */
const PUT_TIMEOUT_MS = isFull ? 10_000 : NEVER_MS;
const READ_TIMEOUT_MS = isFull ? 30_000 : NEVER_MS;

export async function put(
  channel: Channel,
  key: string,
  value: string,
  timeoutMs = PUT_TIMEOUT_MS,
): Promise<void> {
  const request = putRequest.encode({ key: Buffer.from(key), value: Buffer.from(value) });
  await channel.unary('/etcdserverpb.KV/Put', request, { timeoutMs });
}

/** Returns all keys with their values. */
export async function readAll(channel: Channel, prefix = '\0'): Promise<Map<string, string>> {
  const rangeEnd =
    prefix === '\0'
      ? prefix
      : `${prefix.slice(0, -1)}${String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)}`;
  const request = rangeRequest.encode({ key: Buffer.from(prefix), rangeEnd: Buffer.from(rangeEnd) });
  const { kvs } = rangeResponse.decode(
    await channel.unary('/etcdserverpb.KV/Range', request, { timeoutMs: READ_TIMEOUT_MS }),
  );
  return new Map(
    kvs.map((bytes) => {
      const { key, value } = keyValue.decode(bytes);
      return [Buffer.from(key).toString(), Buffer.from(value).toString()];
    }),
  );
}

/** Puts new keys sequentially until it is stopped or loses its connection. */
export class Writer {
  readonly acknowledged = new Map<string, string>();
  readonly errors: unknown[] = [];
  readonly #channel: Channel;
  readonly #name: string;
  readonly #valueBytes: number;
  readonly #pauseMs: number;
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(channel: Channel, name: string, { valueBytes = 100, pauseMs = 0 } = {}) {
    this.#channel = channel;
    this.#name = name;
    this.#valueBytes = valueBytes;
    this.#pauseMs = pauseMs;
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    for (let i = 0; !this.#isStopped && !this.#channel.isClosed; i++) {
      const key = `${this.#name}/${String(i).padStart(6, '0')}`;
      const value = `${i}`.padEnd(this.#valueBytes, '.');
      try {
        await put(this.#channel, key, value);
        this.acknowledged.set(key, value);
      } catch (error) {
        this.errors.push(error);
        await sleep(2);
      }
      if (this.#pauseMs > 0) await sleep(this.#pauseMs);
    }
  }

  /** Resolves when the last put has completed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }
}

/** Returns the acknowledged writes that are missing or have a different value. */
export function lost(
  found: ReadonlyMap<string, string>,
  acknowledged: ReadonlyMap<string, string>,
): string[] {
  return [...acknowledged].filter(([key, value]) => found.get(key) !== value).map(([key]) => key);
}

/** Verifies every byte of a server's data directory, with either engine. */
export async function assertSound(dataDir: string): Promise<void> {
  const database = join(dataDir, 'member', 'snap', 'db');
  if (engineAt(database) === 'level') {
    await assertLevelSound(database);
    return;
  }
  const { verdict, findings } = await verify(dataDir);
  const damage = findings.filter(({ severity }) => severity !== 'note');
  assert.deepEqual(damage, [], verdict);
}

/** Starts a server on the directory and asserts that it has every acknowledged write. */
export async function assertHolds(dataDir: string, acknowledged: ReadonlyMap<string, string>): Promise<void> {
  await assertSound(dataDir);
  const { server, endpoint } = await serveAt(dataDir);
  try {
    const channel = await openChannel(endpoint);
    assert.deepEqual(lost(await readAll(channel), acknowledged).slice(0, 5), []);
    channel.close();
  } finally {
    await server.stop(1000);
  }
  await assertSound(dataDir);
}

/** A server in a child process. */
export interface ServedChild {
  child: ChildProcess;
  endpoint: string;
  /** Returns the log output so far. */
  log(): string;
  ended: Promise<{ code: number | null; signal: NodeJS.Signals | null }>;
}

/** Resolves when the server is ready or has exited, or immediately if the caller does not wait for readiness. */
export async function serveInChild(
  t: { after(run: () => void): void },
  args: readonly string[],
  { program = [BIN, 'serve'], isWaited = true }: { program?: readonly string[]; isWaited?: boolean } = {},
): Promise<ServedChild> {
  const child = spawn(process.execPath, [...program, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
  t.after(() => void child.kill('SIGKILL'));
  let log = '';
  const ended = once(child, 'close').then((end) => {
    const [code, signal] = end as [number | null, NodeJS.Signals | null];
    return { code, signal };
  });
  const listening = new Promise<string>((resolve) => {
    child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      log += text;
      const found = /"address":"127\.0\.0\.1:(\d+)"/.exec(log)?.[1];
      if (found !== undefined) resolve(found);
    });
    void ended.then(() => resolve('0'));
  });
  const port = isWaited ? await listening : '0';
  return { child, endpoint: `http://127.0.0.1:${port}`, log: () => log, ended };
}

/** Returns the flags for a child that serves a member on a free port. */
export function flagsAt(dataDir: string, ...more: readonly string[]): string[] {
  return [
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${URL}`,
    `--advertise-client-urls=http://127.0.0.1:2379`,
    ...more,
  ];
}

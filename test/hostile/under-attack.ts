/** Runs a server in a child process under attack, and observes its memory, responsiveness and metrics. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Channel } from '../../src/client/channel.ts';
import type { ChannelOptions, ChannelTls } from '../../src/client/endpoint.ts';
import { scratch } from '../support/scratch.ts';
import { flagsAt, put, serveInChild } from '../support/served.ts';
import { HANG_MS } from '../support/tier.ts';

export const MB = 1 << 20;

/** Waits until a condition holds. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what: string,
  limitMs = HANG_MS,
): Promise<void> {
  const deadline = performance.now() + limitMs;
  while (!(await condition())) {
    assert.ok(performance.now() < deadline, `${what} within ${limitMs} ms`);
    await delay(20);
  }
}

interface Bounds {
  /** Maximum memory growth in MB. */
  growthMb?: number;
  /** Maximum latency for the well-behaved client. */
  waitMs?: number;
}

export interface AttackOutcome {
  grownMb: number;
  slowestMs: number;
  answers: number;
}

export interface Attacked {
  endpoint: string;
  port: number;
  pid: number;
  /** Opens a well-behaved connection that is closed after the test. */
  connect(options?: ChannelOptions): Promise<Channel>;
  /** Reads the metrics port, and returns values by name and labels. */
  metrics(): Promise<Map<string, number>>;
  /** Replaces the well-behaved client, for example with an authenticated one. */
  setOther(other: Channel): void;
  /** Returns the server's log output. */
  log(): string;
  /** Opens a raw connection and sends the given data. */
  dial(...said: (string | Buffer)[]): Victim;
  /** Runs the attack, and asserts that the well-behaved client is served and memory stays bounded. */
  bears(t: TestContext, attack: () => Promise<void>, bounds?: Bounds): Promise<AttackOutcome>;
}

/** An attacker's connection. */
export interface Victim {
  socket: Socket;
  isClosed: boolean;
  heard: string;
}

/** Unit of the CPU times in `/proc`. */
const TICK_MS = 10;
const WARM_UP_PUTS = 300;

/** Starts a server that stops after the test. It must not exit earlier or log an error. */
export function underAttack(t: TestContext, ...flags: string[]): Promise<Attacked> {
  return attacked(t, flags);
}

/** Like `underAttack`, with TLS. `flags` configure the server and `tls` the client. */
export function underAttackByTls(t: TestContext, tls: ChannelTls, flags: string[]): Promise<Attacked> {
  return attacked(t, flags, tls);
}

async function attacked(t: TestContext, flags: string[], tls?: ChannelTls): Promise<Attacked> {
  const cleanups: (() => void)[] = [];
  // Defers cleanup until the server has exited.
  const suite = { after: (run: () => void) => void cleanups.push(run) };
  const folder = scratch(suite);
  const metricsPath = join(folder, 'metrics.sock');
  const args = flagsAt(join(folder, 'data'), `--listen-metrics-urls=unix://${metricsPath}`, ...flags);
  const secured = args.map((arg) => (tls ? arg.replace(/^(--\w+-client-urls=http):/, '$1s:') : arg));
  const served = await serveInChild(suite, secured);
  const { child } = served;
  const endpoint = tls ? served.endpoint.replace(/^http:/, 'https:') : served.endpoint;
  const channels = new Set<Channel>();
  const connect = async (options: ChannelOptions = {}): Promise<Channel> => {
    const channel = await Channel.connect(endpoint, { tls, timeoutMs: HANG_MS, ...options });
    channels.add(channel);
    return channel;
  };
  let other = await connect();
  const sockets = new Set<Socket>();
  t.after(async () => {
    for (const socket of sockets) socket.destroy();
    for (const channel of channels) channel.close();
    child.kill('SIGTERM');
    const { code } = await served.ended;
    for (const clean of cleanups) clean();
    assert.equal(code, 0, served.log().slice(-2000));
    assert.doesNotMatch(served.log(), /"level":"(?:error|fatal)"/);
  });
  for (let i = 0; i < WARM_UP_PUTS; i++) await put(other, `warm/${i % 10}`, 'x'.repeat(10_000));
  const port = Number(new URL(endpoint).port);
  const metrics = (): Promise<Map<string, number>> => readMetrics(metricsPath);
  return {
    endpoint,
    port,
    pid: child.pid!,
    connect,
    metrics,
    setOther: (next) => {
      other = next;
    },
    log: () => served.log(),
    dial: (...said) => {
      const victim = dial(port, said);
      sockets.add(victim.socket);
      return victim;
    },
    bears: (t, attack, bounds) => bears({ t, pid: child.pid!, other, attack }, bounds),
  };
}

function dial(port: number, said: readonly (string | Buffer)[]): Victim {
  const socket = connect(port, '127.0.0.1');
  const victim: Victim = { socket, isClosed: false, heard: '' };
  socket.on('error', () => {});
  socket.on('close', () => {
    victim.isClosed = true;
  });
  socket.on('data', (chunk: Buffer) => {
    if (victim.heard.length < MB) victim.heard += chunk.toString('latin1');
  });
  for (const text of said) socket.write(text);
  return victim;
}

async function readMetrics(socketPath: string): Promise<Map<string, number>> {
  const text = await new Promise<string>((resolve, reject) => {
    const call = request({ socketPath, path: '/metrics', agent: false }, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (body += chunk));
      response.on('end', () => resolve(body));
    });
    call.on('error', reject).end();
  });
  const lines = text.split('\n').filter((line) => /^[a-z]/.test(line));
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.split(' ').at(-1))]));
}

/** Returns the private memory of the process in MB. */
function memoryMb(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(status)![1]) / 1024;
}

/**
 * Returns a function that measures a client's wait in milliseconds. It counts no more than the CPU time that the server
 * has used meanwhile, so the load of other processes does not add to it.
 */
export function startWait(pid: number): () => number {
  const usedMs = (): number => {
    // utime and stime.
    const [user, system] = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]!.split(' ').slice(11);
    return TICK_MS * (Number(user) + Number(system));
  };
  const [began, usedBefore] = [performance.now(), usedMs()];
  return () => Math.round(Math.min(performance.now() - began, usedMs() - usedBefore + TICK_MS));
}

interface Attack {
  t: TestContext;
  pid: number;
  other: Channel;
  attack: () => Promise<void>;
}

async function bears(
  { t, pid, other, attack }: Attack,
  { growthMb = 200, waitMs = 15_000 }: Bounds = {},
): Promise<AttackOutcome> {
  const start = memoryMb(pid);
  let isOver = false;
  let highest = start;
  const borne: AttackOutcome = { grownMb: 0, slowestMs: 0, answers: 0 };
  const watching = (async () => {
    while (!isOver || borne.answers === 0) {
      const waitedMs = startWait(pid);
      await put(other, 'other', String(borne.answers++), HANG_MS);
      borne.slowestMs = Math.max(borne.slowestMs, waitedMs());
      highest = Math.max(highest, memoryMb(pid));
      await delay(20);
    }
  })();
  try {
    await attack();
  } finally {
    isOver = true;
  }
  await watching;
  borne.grownMb = Math.round(highest - start);
  t.diagnostic(JSON.stringify(borne));
  assert.ok(borne.grownMb < growthMb, `memory grew by ${borne.grownMb} MB`);
  assert.ok(borne.slowestMs < waitMs, `another client waited ${borne.slowestMs} ms`);
  return borne;
}

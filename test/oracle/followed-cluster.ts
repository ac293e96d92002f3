/** Real members with jobs of `backup --follow`, and the hashes that real etcd has reported. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { hashkv, recover, type RecoverOptions } from '../../src/index.ts';
import { BIN } from '../cli/program.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { type EtcdServer, hashKv, runLoad } from './etcd.ts';

/** A job as a process. */
export class FollowJob {
  readonly #child: ReturnType<typeof spawn>;
  readonly #metrics: string;
  log = '';

  constructor(
    t: { after(end: () => void): void },
    { endpoint, dataDir, name }: EtcdServer,
    folder: string,
    ...flags: string[]
  ) {
    this.#metrics = join(scratch(t), 'job.prom');
    const place = [`--endpoints=${endpoint}`, `--data-dir=${dataDir}`, `--source=${name}`];
    const metrics = ['-w', 'prometheus', '-o', this.#metrics];
    const args = [
      BIN,
      'backup',
      folder,
      '--follow',
      '--keep=2',
      '--interval=200ms',
      ...place,
      ...metrics,
      ...flags,
    ];
    this.#child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#child.stderr!.on('data', (chunk: Buffer) => (this.log += String(chunk)));
    const kill = (): boolean => this.#child.kill('SIGKILL');
    process.once('exit', kill);
    t.after(kill);
  }

  /** Returns a gauge, or NaN if there is none yet. Throws if the job has ended. */
  read(name: string): number {
    assert.equal(this.#child.exitCode, null, this.log);
    const text = existsSync(this.#metrics) ? readFileSync(this.#metrics, 'utf8') : '';
    return Number(new RegExp(`^etcdkit_${name}\\{.* (\\S+)$`, 'm').exec(text)?.[1] ?? NaN);
  }

  /** Waits until the metrics say that every write up to now can be restored. */
  async catchUp(): Promise<void> {
    const nowSeconds = Date.now() / 1000;
    await until(
      () => this.read('follow_timestamp_seconds') - this.read('follow_lag_seconds') > nowSeconds,
      50,
    );
  }

  /** Returns the exit code. */
  async stop(signal: NodeJS.Signals): Promise<number | null> {
    const exited = once(this.#child, 'exit');
    this.#child.kill(signal);
    return ((await exited) as [number | null])[0];
  }
}

/** A state as real etcd has hashed it. */
export interface Truth {
  revision: number;
  hash: number;
}

let loadCount = 0;

/** Writes a seeded mix of requests, and returns the state after it. */
export async function write(server: EtcdServer, operations = 60): Promise<Truth> {
  const prefix = `/load-${++loadCount}/`;
  await runLoad(server, { kind: 'mixed', seed: SEED + loadCount, operations, prefix, users: false });
  // The last write follows the last compaction, which changes the hash of its revision.
  await runLoad(server, { kind: 'bench', seed: SEED, revisions: 1, keys: 1 });
  const { header, hash } = await hashKv(server);
  return { revision: header.revision, hash };
}

/** Returns the state of a recovery. Throws unless it is CONSISTENT. */
export async function recoverTruth(
  t: TestContext,
  folder: string,
  options: RecoverOptions = {},
): Promise<Truth> {
  const output = join(scratch(t), 'recovered.db');
  const { verdict, revision, summary, losses } = await recover(folder, { ...options, output });
  assert.equal(verdict, 'consistent', [summary, ...losses.map(({ message }) => message)].join('\n'));
  return { revision, hash: (await hashkv(output)).hash };
}

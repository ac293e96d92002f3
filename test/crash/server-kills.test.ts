/**
 * Kills `serve` at random times under load. Every acknowledged write survives the restart, incomplete changes are
 * harmless, and the directory verifies after every kill.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Channel } from '../../src/client/channel.ts';
import { compactionRequest } from '../../src/format/proto/rpcpb.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import {
  assertSound,
  flagsAt,
  lost,
  readAll,
  serveInChild,
  type ServedChild,
  Writer,
} from '../support/served.ts';
import { SEED } from '../support/tier.ts';

/** Number of kills under load, by engine. */
const KILLS = { bolt: 15, level: 12 };
const CLIENTS = 4;
/** Maximum number of puts between two kills. A few more complete while the signal is delivered. */
const PUTS_MAX = 200;
const SPECIAL_KILLS = { bolt: 5, level: 3 };
const FIRST_STARTS = { bolt: 12, level: 6 };
const STAGES = ['', 'member/snap', 'member/snap/db', 'member/wal'];

/** Returns the files that only an incomplete change leaves behind. */
function leftOvers(dataDir: string): string[] {
  if (!existsSync(dataDir)) return [];
  const names = readdirSync(dataDir, { recursive: true }) as string[];
  return names.filter((name) => /\.etcdkit-|wal\.tmp|snap\.tmp/.test(name));
}

/** Tracks the acknowledged writes of all clients across restarts. */
class Load {
  readonly acknowledged = new Map<string, string>();
  #count = 0;
  #channels: Channel[] = [];
  #writers: Writer[] = [];

  async begin(endpoint: string): Promise<void> {
    this.#count++;
    this.#channels = await Promise.all(Array.from({ length: CLIENTS }, () => Channel.connect(endpoint)));
    this.#writers = this.#channels.map(
      (channel, i) => new Writer(channel, `${this.#count}.${i}`, { valueBytes: 40 + 200 * i }),
    );
  }

  /** Waits until `count` puts have been acknowledged since the load began. */
  async until(count: number): Promise<void> {
    while (this.#writers.reduce((sum, { acknowledged }) => sum + acknowledged.size, 0) < count)
      await delay(2);
  }

  /** Stops the clients after the server has exited. */
  async end(): Promise<void> {
    for (const channel of this.#channels) channel.close();
    for (const writer of this.#writers) {
      await writer.stop();
      for (const [key, value] of writer.acknowledged) this.acknowledged.set(key, value);
    }
  }
}

async function kill(served: ServedChild): Promise<void> {
  served.child.kill('SIGKILL');
  await served.ended;
}

/** Starts a server and checks that it has the acknowledged writes. */
async function restart(
  t: TestContext,
  dataDir: string,
  { acknowledged }: Load,
  flags: readonly string[] = [],
): Promise<ServedChild> {
  await assertSound(dataDir);
  const served = await serveInChild(t, flagsAt(dataDir, ...flags));
  assert.notEqual(served.endpoint, 'http://127.0.0.1:0', served.log().slice(-2000));
  const channel = await Channel.connect(served.endpoint);
  assert.deepEqual(lost(await readAll(channel), acknowledged).slice(0, 5), []);
  channel.close();
  return served;
}

async function finish(t: TestContext, dataDir: string, load: Load): Promise<void> {
  const last = await restart(t, dataDir, load);
  assert.deepEqual(leftOvers(dataDir), []);
  last.child.kill('SIGTERM');
  assert.deepEqual(await last.ended, { code: 0, signal: null });
  await assertSound(dataDir);
}

const call = async (endpoint: string, path: string, request: Uint8Array): Promise<void> => {
  try {
    const channel = await Channel.connect(endpoint);
    await channel.unary(path, request);
    channel.close();
  } catch {
    // The kill is expected to interrupt the call.
  }
};

for (const engine of ['bolt', 'level'] as const) {
  const kills = KILLS[engine];
  describe(`killed with engine ${engine}`, () => {
    test(`${kills} times under load, with a raft snapshot every 50 entries`, async (t) => {
      const random = randomFor(SEED, 1);
      const dataDir = join(scratch(t), 'data');
      const flags = [`--backend=${engine}`, '--snapshot-count=50', '--max-wals=2', '--max-snapshots=2'];
      const load = new Load();
      let served = await serveInChild(t, flagsAt(dataDir, ...flags));
      for (let i = 0; i < kills; i++) {
        await load.begin(served.endpoint);
        await load.until(random.below(PUTS_MAX));
        await delay(random.below(50));
        await kill(served);
        await load.end();
        served = await restart(t, dataDir, load, flags);
      }
      await kill(served);
      assert.ok(load.acknowledged.size > kills * 10, `${load.acknowledged.size}`);
      assert.ok(readdirSync(join(dataDir, 'member/snap')).some((name) => name.endsWith('.snap')));
      await finish(t, dataDir, load);
      t.diagnostic(`${load.acknowledged.size} acknowledged puts, ${kills + 1} kills`);
    });

    for (const [name, path, requestAt] of [
      ['during defrag', '/etcdserverpb.Maintenance/Defragment', () => new Uint8Array()],
      [
        'during a compaction',
        '/etcdserverpb.KV/Compact',
        (revision: number) => compactionRequest.encode({ revision: BigInt(revision) }),
      ],
    ] as const) {
      test(`${SPECIAL_KILLS[engine]} times ${name}`, async (t) => {
        const random = randomFor(SEED, 2, name.length);
        const dataDir = join(scratch(t), 'data');
        const load = new Load();
        let served = await serveInChild(t, flagsAt(dataDir, `--backend=${engine}`));
        for (let i = 0; i < SPECIAL_KILLS[engine]; i++) {
          await load.begin(served.endpoint);
          await load.until(PUTS_MAX);
          const called = call(served.endpoint, path, requestAt(1 + (i + 1) * 40));
          await delay(random.below(30));
          await kill(served);
          await called;
          await load.end();
          served = await restart(t, dataDir, load);
        }
        await kill(served);
        await finish(t, dataDir, load);
      });
    }

    test(`${FIRST_STARTS[engine]} times during the first start`, async (t) => {
      const random = randomFor(SEED, 3);
      const root = scratch(t);
      const stages = new Set<string>();
      // On a busy machine, the kills can be late and all hit the same stage.
      const isEnough = (count: number): boolean => count >= FIRST_STARTS[engine] * (stages.size > 1 ? 1 : 10);
      for (let i = 0; !isEnough(i); i++) {
        const dataDir = join(root, `${i}`);
        const { child, ended } = await serveInChild(t, flagsAt(dataDir, `--backend=${engine}`), {
          isWaited: false,
        });
        const stage = join(dataDir, STAGES[i % STAGES.length]!);
        for (let wait = 0; !existsSync(stage) && child.exitCode === null && wait < 5000; wait++)
          await delay(1);
        await delay(random.below(10));
        child.kill('SIGKILL');
        await ended;
        stages.add(stageOf(dataDir));
        const load = new Load();
        const served = await serveInChild(t, flagsAt(dataDir, `--backend=${engine}`));
        await load.begin(served.endpoint);
        await load.until(1);
        await kill(served);
        await load.end();
        assert.ok(load.acknowledged.size > 0, served.log().slice(-2000));
        await finish(t, dataDir, load);
      }
      t.diagnostic(`killed when there was: ${[...stages].join(', ')}`);
      assert.ok(stages.size > 1);
    });
  });
}

test('restarts from scratch after any incomplete step of the first start', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const member = join(dataDir, 'member');
  mkdirSync(join(member, 'wal.tmp'), { recursive: true });
  mkdirSync(join(member, 'snap'));
  const torn = Buffer.alloc(5000, 0x5a);
  for (const name of ['wal.tmp/0000000000000000-0000000000000000.wal', 'snap/.db.etcdkit-99999-0badcafe'])
    writeFileSync(join(member, name), torn);
  const load = new Load();
  const served = await serveInChild(t, flagsAt(dataDir));
  await load.begin(served.endpoint);
  await load.until(1);
  await kill(served);
  await load.end();
  assert.ok(load.acknowledged.size > 0);
  await finish(t, dataDir, load);
});

/** Returns the stage that a first start reached. */
function stageOf(dataDir: string): string {
  const has = (name: string): boolean => existsSync(join(dataDir, 'member', name));
  if (has('wal')) return 'a log';
  if (has('wal.tmp')) return 'half a log';
  if (has('snap/db')) return 'a database';
  return leftOvers(dataDir).length > 0 ? 'half a database' : 'a directory';
}

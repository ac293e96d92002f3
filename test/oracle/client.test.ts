/** Runs the client against real etcd: a cluster under load that loses and regains members, and a member with users. */
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '../../src/client/client.ts';
import { decodeEvent, decodeKeyValue, prefixRange } from '../../src/client/kv.ts';
import { type Watch, WatchCanceledError } from '../../src/client/watch.ts';
import type { WatchResponse } from '../../src/format/proto/watchpb.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { BUILT_VERSIONS, freeMemberPorts, skipReason, startAlone } from './etcd.ts';
import { type Fault, FaultyCluster } from './faulty-cluster.ts';

const ROUND: readonly Fault[] = ['kill', 'freeze', 'partition'];
const FAULTS = [...ROUND, 'stop' as const];
const WRITER_COUNT = 4;
const TIMEOUT_MS = 1000;
const SLACK_MS = 250;
const WAIT_MS = 90_000;
const KEYS = prefixRange('load/');

const responsesOf = (watch: Watch): AsyncGenerator<WatchResponse, void> => watch[Symbol.asyncIterator]();

/** Writers, a reader and a watcher that record what the client reports. */
class Load {
  /** Revisions of the acknowledged writes, by key. */
  readonly acknowledged = new Map<string, number>();
  readonly watched: Array<[key: string, revision: number]> = [];
  readonly problems: unknown[] = [];
  failedCount = 0;
  /** The member that sent the last event. */
  watchedMember = 0n;
  readonly #client: Client;
  #lastRevision = 0;
  #isStopped = false;
  #running: Array<Promise<void>> = [];

  constructor(client: Client) {
    this.#client = client;
  }

  /** Resolves when the watch is confirmed, and starts the calls then. */
  async start(watcher: Client): Promise<void> {
    const watch = responsesOf(watcher.watch(KEYS, { yieldsCreated: true }));
    await watch.next();
    const follow = async (): Promise<void> => {
      for await (const { header, events } of watch) {
        this.watchedMember = header!.memberId;
        for (const { kv } of events.map(decodeEvent))
          this.watched.push([Buffer.from(kv!.key).toString(), kv!.modRevision]);
      }
    };
    follow().catch((error: unknown) => this.problems.push(error));
    const writers = Array.from({ length: WRITER_COUNT }, (_, writer) =>
      this.#repeat((i) => this.#write(`load/${writer}/${i}`)),
    );
    this.#running = [...writers, this.#repeat(() => this.#read())];
  }

  async #write(key: string): Promise<void> {
    const { header } = await this.#client.call('Put', { key: Buffer.from(key) }, { timeoutMs: TIMEOUT_MS });
    this.acknowledged.set(key, header!.revision);
    this.#lastRevision = Math.max(this.#lastRevision, header!.revision);
  }

  async #read(): Promise<void> {
    const known = this.#lastRevision;
    const { header } = await this.#client.call('Range', { key: KEYS.key }, { timeoutMs: TIMEOUT_MS });
    assert.ok(header!.revision >= known, 'a read is older than an acknowledged write');
  }

  async #repeat(call: (index: number) => Promise<void>): Promise<void> {
    for (let index = 0; !this.#isStopped; index++) {
      let isOver = false;
      const calling = call(index);
      // Timers fire in order, so a slow machine delays this one as much as the deadline.
      const check = (): unknown => isOver || this.problems.push('a call exceeded its deadline');
      const late = setTimeout(() => setImmediate(check), TIMEOUT_MS + SLACK_MS);
      await calling.catch((error: unknown) => {
        if (error instanceof RpcError) this.failedCount++;
        else this.problems.push(error);
      });
      isOver = true;
      clearTimeout(late);
      await delay(10);
    }
  }

  /** Waits for further acknowledged writes, and until the watch has reached them. */
  async untilProgress(): Promise<void> {
    const wanted = this.acknowledged.size + 50;
    await until(() => this.acknowledged.size >= wanted);
    await this.untilWatched(this.#lastRevision);
  }

  async untilWatched(revision: number): Promise<void> {
    await until(() => this.problems.length > 0 || (this.watched.at(-1)?.[1] ?? 0) >= revision);
    assert.deepEqual(this.problems, []);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }
}

/** Grants a lease and renews it in the background. Returns a function that checks that it still exists. */
async function holdLease(client: Client): Promise<() => Promise<void>> {
  const { id } = await client.call('LeaseGrant', { ttl: 12n });
  const renewals = client.keepAlive(id);
  await renewals.next();
  return async () => {
    assert.equal((await renewals.next()).value?.ttl, 12n);
    assert.ok((await client.call('LeaseTimeToLive', { id })).ttl > 0n);
  };
}

for (const version of BUILT_VERSIONS) {
  const skip = skipReason(version);

  test(`loses no write and no event while members of etcd ${version} fail`, { skip }, async (t) => {
    const cluster = new FaultyCluster();
    t.after(() => cluster.end());
    await cluster.start(version, scratch(t));
    const endpoints = cluster.servers.map(({ endpoint }) => endpoint);
    const options = { endpoints, keepAlive: { intervalMs: 500, timeoutMs: 1500 } };
    // The watcher has its own client, so that failed writes do not choose its member.
    const [client, watcher] = [new Client(options), new Client(options)];
    const load = new Load(client);
    t.after(() => Promise.all([load.stop(), client.close(), watcher.close()]));
    await load.start(watcher);
    const checkLease = await holdLease(client);
    await load.untilProgress();
    for (const fault of FAULTS) {
      const victim = load.watchedMember;
      await cluster.without(cluster.ids.indexOf(victim), fault, async () => {
        await load.untilProgress();
        assert.notEqual(load.watchedMember, victim, `the watch has moved after the ${fault}`);
      });
      await load.untilProgress();
    }
    await load.stop();
    await checkLease();

    const { header, kvs } = await client.call('Range', KEYS, { timeoutMs: WAIT_MS });
    await load.untilWatched(header!.revision);
    const stored = kvs.map(decodeKeyValue).sort((a, b) => a.modRevision - b.modRevision);
    const writes = stored.map(({ key, modRevision }) => [Buffer.from(key).toString(), modRevision] as const);
    const revisions = new Map(writes);
    assert.deepEqual(
      [...load.acknowledged].filter(([key, revision]) => revisions.get(key) !== revision),
      [],
    );
    assert.deepEqual(
      stored.filter((kv) => kv.version !== 1),
      [],
      'a write was repeated',
    );
    // A write that timed out can still be committed after the read.
    assert.deepEqual(
      load.watched.filter(([, revision]) => revision <= header!.revision),
      writes,
    );
    t.diagnostic(
      `${FAULTS.length} faults, ${load.acknowledged.size} acknowledged writes, ${writes.length} stored, ${load.failedCount} failed calls`,
    );
  });

  test(
    `renews its token, joins fragments and reports a compaction with etcd ${version}`,
    { skip },
    async (t) => {
      const args = ['--bcrypt-cost=4', '--max-request-bytes=200000'];
      const start = { dataDir: join(scratch(t), 'data'), ports: await freeMemberPorts(), args };
      let server = await startAlone(version, start);
      const user = { name: 'root', password: 'secret' };
      const client = new Client({ endpoints: [server.endpoint], user, callTimeoutMs: WAIT_MS });
      t.after(() => Promise.all([client.close(), server.kill()]));
      await client.call('UserAdd', user);
      await client.call('UserGrantRole', { user: 'root', role: 'root' });
      await client.call('AuthEnable', {});
      const watch = responsesOf(client.watch({ ...KEYS, startRevision: 2n, fragment: true, prevKv: true }));
      for (let i = 0; i < 8; i++) {
        // A change of the password invalidates the user's tokens.
        await client.call('UserChangePassword', user);
        await client.call('Put', { key: Buffer.from(`load/${i}`), value: Buffer.alloc(150_000) });
      }
      await client.call('UserChangePassword', user);
      for (let count = 0; count < 8;) count += (await watch.next()).value!.events.length;

      await server.kill();
      server = await startAlone(version, start);
      await client.call('Status', {});
      const { header } = await client.call('DeleteRange', KEYS);
      assert.equal((await watch.next()).value!.events.length, 8);

      await client.call('Compact', { revision: BigInt(header!.revision) });
      await assert.rejects(
        responsesOf(client.watch({ ...KEYS, startRevision: 2n })).next(),
        (error) => error instanceof WatchCanceledError && error.response.compactRevision === header!.revision,
      );
      const { id } = await client.call('LeaseGrant', { ttl: 600n });
      assert.equal((await client.call('LeaseKeepAlive', { id })).ttl, 600n);
      await client.call('LeaseRevoke', { id });
      assert.equal((await client.call('LeaseKeepAlive', { id })).ttl, 0n);
      await client.close();
      await assert.rejects(watch.next(), { status: STATUS.cancelled });
    },
  );
}

/** Three real members and a client that keeps writing, for tests that change the files of a member. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { decodeKeyValue, grantLease, prefixRange } from '../../src/client/kv.ts';
import { readDatabaseSchema } from '../../src/datadir/schema-reader.ts';
import { RpcError } from '../../src/rpc/status.ts';
import { databaseOf } from '../support/migration.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  type EtcdServer,
  freeMemberPorts,
  hashKv,
  peerUrlOf,
  type Ports,
  startEtcd,
  type StartOptions,
  type Version,
} from './etcd.ts';
import { readWal } from './killed-cluster.ts';

const FLAGS = [
  '--heartbeat-interval=50',
  '--election-timeout=500',
  // Allows a change of membership right after a restart.
  '--strict-reconfig-check=false',
  // Keeps the database behind the WAL.
  '--backend-batch-interval=1h',
];
const CALL_TIMEOUT_MS = 2000;
const LEASE_TTL_SECONDS = 3600;
const PREFIX = 'load/';

export type Stop = 'SIGTERM' | 'SIGKILL';
type Member = StartOptions & { name: string; ports: Ports; initialCluster: string };

export class BusyCluster {
  readonly members: Member[];
  readonly servers: EtcdServer[] = [];
  readonly #client: Client;
  /** Keys of the acknowledged writes. */
  readonly #acknowledged: string[] = [];
  #writeCount = 0;
  #isWriting = false;
  #writer: Promise<void> | undefined;

  private constructor(members: Member[]) {
    this.members = members;
    this.#client = new Client({ endpoints: members.map(({ ports }) => `http://127.0.0.1:${ports.client}`) });
  }

  /** Starts the members and the client. Both end with the test. */
  static async start(
    t: TestContext,
    version: Version,
    options: Pick<StartOptions, 'args' | 'snapshotCount'> = {},
  ): Promise<BusyCluster> {
    let cluster: BusyCluster | undefined;
    t.after(() => cluster && cluster.#end());
    const folder = scratch(t);
    const places = [];
    for (const name of ['a', 'b', 'c'])
      places.push({ name, dataDir: join(folder, name), ports: await freeMemberPorts() });
    const initialCluster = places.map(({ name, ports }) => `${name}=${peerUrlOf(ports)}`).join(',');
    const args = [...FLAGS, ...(options.args ?? [])];
    cluster = new BusyCluster(places.map((place) => ({ ...options, ...place, initialCluster, args })));
    await cluster.startAll(version);
    return cluster;
  }

  /** Starts all members, and waits until each has the cluster version `version`. */
  async startAll(version: Version): Promise<void> {
    await Promise.all(this.members.map((_, index) => this.start(index, version)));
    for (const server of this.servers)
      await until(async () => (await clusterVersionOf(server)) === `${version}.0`, 50);
    await this.write();
  }

  async start(index: number, version: Version): Promise<void> {
    this.servers[index] = await startEtcd(version, this.members[index]!);
  }

  /** Starts the client if it is paused, and waits for `count` more acknowledged writes. */
  async write(count = 30): Promise<void> {
    this.#isWriting = true;
    this.#writer ??= this.#keepWriting();
    const goal = this.#acknowledged.length + count;
    await Promise.race([this.#writer, until(() => !this.#isWriting || this.#acknowledged.length >= goal)]);
  }

  async pause(): Promise<void> {
    this.#isWriting = false;
    await this.#writer;
    this.#writer = undefined;
  }

  async #keepWriting(): Promise<void> {
    while (this.#isWriting) {
      const number = this.#writeCount++;
      try {
        await this.#writeOne(number);
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
      }
    }
  }

  /** Writes a new key: in turn with a put, a put with a lease, and a guarded transaction. */
  async #writeOne(number: number): Promise<void> {
    const options = { timeoutMs: CALL_TIMEOUT_MS };
    const key = Buffer.from(`${PREFIX}${number}`);
    const put = { key, value: key };
    if (number % 3 === 0) await this.#client.call('Put', put, options);
    else if (number % 3 === 1) {
      const { id } = await this.#client.call('LeaseGrant', { ttl: BigInt(LEASE_TTL_SECONDS) }, options);
      await this.#client.call('Put', { ...put, lease: id }, options);
    } else {
      // The branch depends on the previous write, so a member that lacks it gets another hash.
      const previous = Buffer.from(`${PREFIX}${number - 1}`);
      const request = {
        compare: [{ key: previous, version: 1n }],
        success: [{ requestPut: put }],
        failure: [{ requestPut: { key, value: Buffer.from('alone') } }],
      };
      await this.#client.call('Txn', request, options);
    }
    this.#acknowledged.push(key.toString());
  }

  #at(index: number): Client {
    return this.#client.at(this.servers[index]!.endpoint);
  }

  /** Stops a member, and waits until the others accept writes. SIGKILL leaves uncommitted entries in its WAL. */
  async stop(index: number, how: Stop): Promise<void> {
    await (how === 'SIGTERM' ? this.servers[index]!.stop() : this.#killWithTail(index));
    await this.write();
  }

  /** Kills a member as the leader, after it has appended an entry that its frozen peers cannot confirm. */
  async #killWithTail(index: number): Promise<void> {
    const server = this.servers[index]!;
    const peers = this.servers.filter((peer) => peer !== server);
    let hasTail = false;
    while (!hasTail) {
      await this.lead(index);
      await this.write();
      for (const { pid } of peers) process.kill(pid, 'SIGSTOP');
      await until(() => peers.every(({ pid }) => isFrozen(pid)));
      hasTail = await this.#tryAppend(index);
      if (hasTail) await server.kill();
      for (const { pid } of peers) process.kill(pid, 'SIGCONT');
    }
    const { commit, lastIndex } = readWal(server.dataDir);
    assert.ok(lastIndex > commit, 'the WAL has no uncommitted entry');
  }

  /** Returns whether a new put has reached the WAL of a member. It does not if the member has lost the leadership. */
  async #tryAppend(index: number): Promise<boolean> {
    const { dataDir } = this.servers[index]!;
    const key = `tail/${this.#writeCount}`;
    const put = this.#at(index).call('Put', { key: Buffer.from(key) }, { timeoutMs: CALL_TIMEOUT_MS });
    let hasFailed = false;
    put.catch(() => (hasFailed = true));
    await until(() => hasFailed || isInWal(dataDir, key), 20);
    return isInWal(dataDir, key);
  }

  /** Makes a member the leader. */
  async lead(index: number): Promise<void> {
    await until(async () => {
      const { header, leader } = await this.#at(index).call('Status', {});
      if (leader === header!.memberId) return true;
      // Only the leader accepts the request.
      const request = { targetId: header!.memberId };
      await Promise.allSettled(
        this.servers.map((_, i) => this.#at(i).call('MoveLeader', request, { timeoutMs: CALL_TIMEOUT_MS })),
      );
      return false;
    }, 50);
  }

  /** Replaces a member with an empty one, which gets its state in a raft snapshot from the member `leader`. */
  async replace(index: number, leader: number): Promise<void> {
    const member = this.members[index]!;
    const old = this.servers[index]!;
    const { header } = await this.#at(index).call('Status', {});
    await this.lead(leader);
    await old.kill();
    rmSync(member.dataDir, { recursive: true });
    await this.#at(leader).call('MemberRemove', { id: header!.memberId });
    await ask(this.servers[leader]!, ['member', 'add', member.name, `--peer-urls=${old.peerUrl}`]);
    // The new member asks any peer for the membership, so each must have applied the change.
    for (const i of this.servers.keys()) if (i !== index) await this.#keysAt(i);
    member.args = [...member.args!, '--initial-cluster-state=existing'];
    await this.start(index, old.version);
    await this.write();
    assert.ok(
      this.servers[leader]!.log().includes('sending merged snapshot'),
      'the leader sent no raft snapshot',
    );
  }

  /** Returns the keys of the client. The read is linearizable, so the member catches up first. */
  async #keysAt(index: number): Promise<Set<string>> {
    const read = this.#at(index).call('Range', prefixRange(PREFIX), { timeoutMs: 60_000 });
    const { kvs } = await read.catch((cause: unknown) => {
      const logs = this.servers.map(
        (server) => `${server.name}, ${server.label}:\n${server.log().slice(-4000)}`,
      );
      throw new Error(`${this.members[index]!.name} serves no read; the logs end:\n${logs.join('\n')}`, {
        cause,
      });
    });
    return new Set(kvs.map((bytes) => Buffer.from(decodeKeyValue(bytes).key).toString()));
  }

  /** Checks that all members have the same state and every acknowledged write, and that all start again. */
  async assertAgreement(): Promise<void> {
    await this.pause();
    await grantLease(this.#client, LEASE_TTL_SECONDS);
    const served = [];
    for (const [index, server] of this.servers.entries()) {
      const keys = await this.#keysAt(index);
      const lost = this.#acknowledged.filter((key) => !keys.has(key));
      assert.deepEqual(lost, [], `${server.name} lacks acknowledged writes`);
      const { header, hash } = await hashKv(server);
      const { leases } = await this.#at(index).call('LeaseLeases', {});
      served.push({
        revision: header.revision,
        hash,
        leaseCount: leases.length,
        members: (await ask(server, ['member', 'list'])).stdout,
        clusterVersion: await clusterVersionOf(server),
        v2: (await (await fetch(`${server.endpoint}/v2/keys?recursive=true&sorted=true`)).text()).trim(),
      });
    }
    assertAllEqual(served.map(({ v2, ...rest }) => ({ ...rest, v2: v2.startsWith('{"action"') ? v2 : '' })));
    for (const server of this.servers) await server.stop();
    assertAllEqual(
      this.members.map(({ dataDir }) => {
        const { clusterVersion, downgrade, members } = readDatabaseSchema(databaseOf(dataDir));
        return { clusterVersion, isDowngrading: downgrade?.isEnabled ?? false, members };
      }),
    );
    await Promise.all(this.servers.map(({ version }, index) => this.start(index, version)));
    await this.write();
  }

  async #end(): Promise<void> {
    await this.pause();
    await this.#client.close();
    await Promise.all(this.servers.map((server) => server.kill()));
  }
}

export async function clusterVersionOf({ endpoint }: EtcdServer): Promise<string> {
  return ((await (await fetch(`${endpoint}/version`)).json()) as { etcdcluster: string }).etcdcluster;
}

/** SIGSTOP takes effect only when the process next runs. Until then, its threads can confirm an entry. */
function isFrozen(pid: number): boolean {
  const tasks = `/proc/${pid}/task`;
  return readdirSync(tasks).every((id) =>
    /^State:\s+T/m.test(readFileSync(join(tasks, id, 'status'), 'utf8')),
  );
}

function isInWal(dataDir: string, key: string): boolean {
  try {
    return readWal(dataDir).puts.has(key);
  } catch {
    // The WAL is being written.
    return false;
  }
}

function assertAllEqual(states: readonly unknown[]): void {
  for (const state of states) assert.deepEqual(state, states[0]);
}

/** A cluster of three hosts. It remembers each acknowledged write, and checks it with etcdctl and kubectl. */
import assert from 'node:assert/strict';
import { Host, outputOf, runScript } from './host.ts';

export type Installation = 'systemd' | 'kubeadm' | 'compose';

/** A key in the middle of the first batch, which each member has long since written to its database. */
export const OLD_KEY = '/rig/0/50';

const KEYS_PER_BATCH = 100;
const VALUE_BYTES = 500;

interface Member {
  name?: string;
  isLearner?: boolean;
}

export class Cluster {
  readonly installation: Installation;
  readonly h1: Host;
  readonly h2: Host;
  readonly h3: Host;
  readonly hosts: Host[];
  /** Acknowledged writes. */
  readonly #values = new Map<string, string>();
  #batchCount = 0;
  #objectCount = 0;

  private constructor(installation: Installation) {
    this.installation = installation;
    this.hosts = ['h1', 'h2', 'h3'].map((name) => new Host(name, installation === 'compose' ? 'h1' : name));
    [this.h1, this.h2, this.h3] = this.hosts as [Host, Host, Host];
  }

  /** Replaces the hosts of the rig with a new cluster. */
  static async start(installation: Installation): Promise<Cluster> {
    outputOf(await runScript('cluster.sh', [installation]), `cluster.sh ${installation}`);
    const cluster = new Cluster(installation);
    await cluster.writeKeys(cluster.h1);
    return cluster;
  }

  /** Runs a command on all hosts at once. */
  async runOnEach(command: string): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.run(command)));
  }

  /** Stops a member, and writes keys that it misses. */
  async stopMember(host: Host): Promise<void> {
    await host.run('stop_etcd');
    await this.writeKeys(this.hosts.find((other) => other !== host)!);
  }

  /** Writes a batch of new keys through a member. Repeats the write if it fails, as during an election. */
  async writeKeys(host: Host): Promise<void> {
    const batch = new Map<string, string>();
    for (let index = 0; index < KEYS_PER_BATCH; index++) {
      const key = `/rig/${this.#batchCount}/${index}`;
      batch.set(key, `${this.#batchCount}-${index}`.padEnd(VALUE_BYTES, 'x'));
    }
    const puts = Array.from(batch, ([key, value]) => `put ${key} ${value}\n`);
    await host.run('cat >transaction; wait_until commit transaction', `\n${puts.join('')}\n\n`);
    for (const [key, value] of batch) this.#values.set(key, value);
    this.#batchCount++;
  }

  /** Creates a ConfigMap and deletes the previous one, so that a stale API server shows the wrong one. */
  async writeObject(): Promise<void> {
    await this.h1.waitUntil('kube get --raw /readyz');
    await this.h1.run(`kube delete configmap rig-${this.#objectCount} --ignore-not-found --wait=false`);
    this.#objectCount++;
    await this.h1.run(`kube create configmap rig-${this.#objectCount}`);
  }

  /** Asserts that there are three voters, and that each member and API server has every acknowledged write. */
  async assertIntact(): Promise<void> {
    for (const host of this.hosts) {
      await host.waitUntil('is_serving');
      await this.#assertVoters(host);
      await this.#assertKeys(host);
      if (this.installation === 'kubeadm') await this.#assertObjects(host);
    }
  }

  async #assertVoters(host: Host): Promise<void> {
    const { members } = JSON.parse(await host.run('ctl member list -w json')) as { members: Member[] };
    const names = members.map(({ name, isLearner }) => (isLearner ? `learner ${name}` : String(name)));
    assert.deepEqual(names.sort(), ['h1', 'h2', 'h3'], `${host.name} lists the members ${names.join(', ')}`);
  }

  async #assertKeys(host: Host): Promise<void> {
    const lines = (await host.run('ctl get --prefix /rig/')).split('\n');
    const values = new Map<string, string>();
    for (let at = 0; at + 1 < lines.length; at += 2) values.set(lines[at]!, lines[at + 1]!);
    const lost = [...this.#values.keys()].filter((key) => values.get(key) !== this.#values.get(key));
    assert.equal(lost.length, 0, `${host.name} lacks ${lost.length} writes, such as ${lost[0]}`);
    assert.equal(values.size, this.#values.size, `${host.name} has keys that were never written`);
  }

  async #assertObjects(host: Host): Promise<void> {
    await host.waitUntil('kube get --raw /readyz');
    await host.waitUntil(`lists_only rig-${this.#objectCount}`);
  }
}

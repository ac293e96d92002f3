// Runs the runbooks that edit a cluster on three real members, while a client writes. Then replaces one member.
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { HANG_MS } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { ask, BUILT_VERSIONS, getAll, hashKv, skipReason, type Target } from './etcd.ts';
import { BY_HAND, editNewest, type Host, newHosts, Runbook } from './runbook-hosts.ts';

const DELETABLE_COUNT = 5000;
const TXN_OPS_MAX = 125;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Calls the JSON gateway. Returns undefined unless the request is acknowledged. */
async function post(
  { etcd }: Host,
  path: string,
  body: object,
  { token = '', signal = AbortSignal.timeout(HANG_MS) } = {},
): Promise<Record<string, string> | undefined> {
  try {
    const request = {
      method: 'POST',
      body: JSON.stringify(body),
      headers: token ? { authorization: token } : {},
    };
    const response = await fetch(`${etcd.endpoint}/v3/${path}`, { ...request, signal });
    const answer = (await response.json()) as Record<string, string>;
    return response.ok ? answer : undefined;
  } catch {
    return undefined;
  }
}

/** Puts and deletes keys through every member, and records what was acknowledged. Under NOSPACE only deletes are. */
class Writer {
  readonly present = new Set<string>();
  readonly absent = new Set<string>();
  /** Number of acknowledged writes, by the member that received them. */
  readonly counts = new Map<Host, number>();
  highestRevision = 0;
  readonly #stopping = new AbortController();
  readonly #loops: Promise<void>[];
  #next = 0;

  constructor(hosts: readonly Host[], token: string) {
    this.#loops = hosts.map((host) => this.#loop(host, token));
  }

  async #loop(host: Host, token: string): Promise<void> {
    const options = { token, signal: this.#stopping.signal };
    let isRunning = true;
    void host.etcd.exited.then(() => (isRunning = false));
    while (isRunning && !options.signal.aborted) {
      const i = this.#next++;
      const writes = [
        ['kv/put', `new/${i}`, this.present],
        ['kv/deleterange', `old/${i % DELETABLE_COUNT}`, this.absent],
      ] as const;
      for (const [path, key, acknowledged] of writes) {
        const answer = await post(host, path, { key: base64(key) }, options);
        if (!answer) continue;
        acknowledged.add(key);
        this.counts.set(host, (this.counts.get(host) ?? 0) + 1);
        const { revision } = answer['header'] as unknown as { revision: string };
        this.highestRevision = Math.max(this.highestRevision, Number(revision));
      }
    }
  }

  /** Waits until `host` has acknowledged more writes. */
  async progress(host: Host): Promise<void> {
    const before = this.counts.get(host) ?? 0;
    await until(() => (this.counts.get(host) ?? 0) > before + 10);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#loops);
  }
}

interface Procedure {
  /** Causes the disaster, and returns the token of a client that can still write. */
  cause(host: Host): Promise<string>;
  /** The block with the edit. */
  block: string;
  args: string[];
  /** Login after the runbook, and the password that the operator types. */
  user?: string;
  input?: string;
}

const PROCEDURES: Record<string, Procedure> = {
  nospace: {
    args: ['--quota-backend-bytes=4000000'],
    block: '3a',
    async cause(host) {
      const event = { key: base64('/registry/events/e'), value: base64('x'.repeat(200_000)) };
      while (!(await ask(host.etcd, ['alarm', 'list'])).stdout.includes('NOSPACE'))
        for (let i = 0; i < 5; i++) await post(host, 'kv/put', event);
      return '';
    },
  },
  'lost-root-password': {
    args: ['--bcrypt-cost=4'],
    block: '1a',
    user: 'root:new-secret',
    input: 'new-secret\n',
    async cause(host) {
      const lines = [
        'user add root:forgotten',
        'user add app:app',
        'role add app',
        'role grant-permission app readwrite a z',
        'user grant-role app app',
        'auth enable',
      ];
      for (const line of lines) await ask(host.etcd, line.split(' '));
      return (await post(host, 'auth/authenticate', { name: 'app', password: 'app' }))!['token']!;
    },
  },
};

const ENDINGS: Record<
  string,
  (stop: (host: Host) => Promise<void>, hosts: Host[], writer: Writer) => Promise<void>
> = {
  async 'stop one after another'(stop, hosts, writer) {
    // The first host is the one on which the operator works, so its own directory is the oldest.
    await stop(hosts[0]!);
    await writer.progress(hosts[1]!);
    for (const host of hosts.slice(1)) await stop(host);
  },
  async 'are killed at once'(stop, hosts) {
    await Promise.all(hosts.map((host) => host.etcd.kill()));
    await Promise.all(hosts.map(stop));
  },
};

async function writeDeletable(host: Host): Promise<void> {
  for (let first = 0; first < DELETABLE_COUNT; first += TXN_OPS_MAX) {
    const put = (_: unknown, i: number): object => ({ requestPut: { key: base64(`old/${first + i}`) } });
    assert.ok(await post(host, 'kv/txn', { success: Array.from({ length: TXN_OPS_MAX }, put) }));
  }
}

/** Replaces the last member by its runbook, with an empty directory. */
async function replaceMember(hosts: readonly Host[], user: string | undefined): Promise<void> {
  const host = hosts.at(-1)!;
  const others = hosts.slice(0, -1).map(({ etcd }) => etcd.endpoint);
  Object.assign(host.variables, { ETCDCTL_ENDPOINTS: others.join(','), ...(user && { ETCDCTL_USER: user }) });
  // The runbook expects that the others have a leader.
  await host.etcd.stop();
  await until(async () => (await host.shell('etcdctl put probe 1 --command-timeout 5s')).code === 0);
  await new Runbook('corrupt-member').run('1a 2a 3a', [host]);
  rmSync(host.variables['ENV_FILE']!);
}

async function assertAgree(targets: readonly Target[], writer: Writer): Promise<void> {
  const { modRevision } = (await getAll(targets[0]!)).kvs.find(({ key }) => key.toString() === 'probe')!;
  assert.ok(modRevision > writer.highestRevision);
  const states = [];
  for (const target of targets) {
    const keys = new Set((await getAll(target)).kvs.map(({ key }) => key.toString()));
    assert.deepEqual(
      [...writer.present].filter((key) => !keys.has(key)),
      [],
    );
    assert.deepEqual(
      [...writer.absent, '/registry/events/e'].filter((key) => keys.has(key)),
      [],
    );
    const { header, hash } = await hashKv(target);
    states.push({ revision: header.revision, hash, keyCount: keys.size });
  }
  assert.deepEqual(states.slice(1), [states[0], states[0]]);
}

for (const version of BUILT_VERSIONS) {
  describe(`three members of etcd ${version}`, { concurrency: 2, skip: skipReason(version) }, () => {
    for (const [name, procedure] of Object.entries(PROCEDURES)) {
      for (const [ending, end] of Object.entries(ENDINGS)) {
        test(`agree and keep every acknowledged write if they ${ending} for ${name}`, async (t) => {
          const { block, args, user, input = '' } = procedure;
          const book = new Runbook(name);
          const hosts = await newHosts(scratch(t), ['a', 'b', 'c']);
          for (const host of hosts) {
            host.version = version;
            // etcd 3.5 would start from a new database and an old WAL without an error.
            if (version === '3.5') host.separateWal();
            host.options = { ...host.options, unsafeNoFsync: false, args: [...host.options.args!, ...args] };
          }
          let writer: Writer | undefined;
          try {
            await Promise.all(hosts.map((host) => host.start()));
            for (const host of hosts) await host.linkWal();
            await writeDeletable(hosts[0]!);
            writer = new Writer(hosts, await procedure.cause(hosts[0]!));
            for (const host of hosts) await writer.progress(host);
            await end((host) => BY_HAND.run('1a', [host]), hosts, writer);
            await writer.stop();

            await editNewest(book, block, hosts[0]!, input);
            const compared = readFileSync(join(hosts[0]!.home, 'compare.txt'), 'utf8');
            assert.match(
              compared,
              /^ {2}1 .*\n +its WAL contains every acknowledged write: 3 of 3 voters were compared$/m,
            );
            for (const { variables } of hosts)
              Object.assign(variables, { BACKUP: 'edited.db', ...(user && { ETCDCTL_USER: user }) });
            await BY_HAND.run('3a', hosts.slice(0, 1));
            await BY_HAND.run('4a', hosts);
            await replaceMember(hosts, user);
            await assertAgree(
              hosts.map(({ etcd }) => ({ ...etcd, ...(user && { user }) })),
              writer,
            );
          } finally {
            await writer?.stop();
            for (const host of hosts) await host.server?.kill();
          }
        });
      }
    }
  });
}

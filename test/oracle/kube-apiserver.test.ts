// A real kube-apiserver keeps running through the restore of the runbook, and its watchers see no revision twice.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { commandsIn } from '../support/pages.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { cacheFolder } from './cache.ts';
import { skipReason, snapshotSave } from './etcd.ts';
import { newHosts } from './runbook-hosts.ts';
import { freePorts } from './server.ts';

const PACKAGE = 'kubernetes-server=1.34';
const TOKEN = 'test-token';
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

const prefix = join(cacheFolder(), PACKAGE.replace('=', '-'));
const program = join(prefix, 'bin', 'kube-apiserver');
const canInstall = existsSync(program) || spawnSync('micromamba', ['--version']).status === 0;

interface KubeObject {
  metadata: { name: string; resourceVersion: string };
}

type Call = (path: string, body?: object) => Promise<IncomingMessage>;

async function startApiServer(t: TestContext, endpoints: readonly string[]): Promise<Call> {
  if (!existsSync(program))
    execFileSync('micromamba', ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', PACKAGE]);
  const cwd = scratch(t);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(cwd, 'key.pem'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(cwd, 'tokens.csv'), `${TOKEN},admin,1,system:masters\n`);
  const [port] = await freePorts(1);
  const flags = {
    'etcd-servers': endpoints.join(','),
    'bind-address': '127.0.0.1',
    'advertise-address': '192.0.2.1',
    'secure-port': port,
    'cert-dir': 'certificates',
    'token-auth-file': 'tokens.csv',
    'service-account-issuer': 'https://test',
    'service-account-key-file': 'key.pem',
    'service-account-signing-key-file': 'key.pem',
    'service-cluster-ip-range': '10.0.0.0/24',
  };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const child = spawn(program, args, { cwd, stdio: 'ignore' });
  t.after(() => child.kill('SIGKILL'));
  return async (path, body) => {
    assert.equal(child.exitCode, null, 'kube-apiserver has exited');
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    const method = body ? 'POST' : 'GET';
    const call = request({ host: '127.0.0.1', port, path, method, headers, rejectUnauthorized: false });
    call.end(JSON.stringify(body));
    return ((await once(call, 'response')) as [IncomingMessage])[0];
  };
}

/** Follows the ConfigMaps as an informer does: it resumes a watch that ends, and lists again after an error. */
class Informer {
  names = new Set<string>();
  /** Resource versions of all events and lists, in order. */
  readonly seen: Array<{ revision: number; isEvent: boolean }> = [];
  watchCount = 0;

  async run(call: Call): Promise<never> {
    for (;;) {
      const list = (await json(await call(CONFIG_MAPS))) as KubeObject & { items?: KubeObject[] };
      if (!list.items) continue;
      this.names = new Set(list.items.map(({ metadata }) => metadata.name));
      this.seen.push({ revision: Number(list.metadata.resourceVersion), isEvent: false });
      while (await this.#watch(call));
    }
  }

  async #watch(call: Call): Promise<boolean> {
    const response = await call(`${CONFIG_MAPS}?watch=1&resourceVersion=${this.seen.at(-1)!.revision}`);
    this.watchCount++;
    for await (const line of createInterface(response)) {
      const { type, object } = JSON.parse(line) as { type?: string; object: KubeObject };
      if (type !== 'ADDED') return false;
      this.names.add(object.metadata.name);
      this.seen.push({ revision: Number(object.metadata.resourceVersion), isEvent: true });
    }
    return true;
  }
}

const skip = skipReason('3.6') || (!canInstall && 'needs micromamba');

test('kube-apiserver and its watchers survive the restore of the runbook', { skip }, async (t) => {
  const hosts = await newHosts(scratch(t), ['a', 'b', 'c']);
  const first = hosts[0]!;
  t.after(() => Promise.all(hosts.map(async (host) => await host.server?.kill())));
  await Promise.all(hosts.map((host) => host.start()));
  const call = await startApiServer(
    t,
    hosts.map(({ etcd }) => etcd.endpoint),
  );
  const create = (name: string): Promise<void> =>
    until(async () => {
      const response = await call(CONFIG_MAPS, { metadata: { name } }).catch(() => undefined);
      return [201, 409].includes(response?.resume().statusCode ?? 0);
    });

  await create('saved');
  await snapshotSave(first.etcd, join(first.home, 'backup.db'));
  const informer = new Informer();
  // The informer ends with an error when the test kills the server.
  informer.run(call).catch(() => {});
  await until(() => informer.watchCount > 0);
  for (let i = 0; i < 20; i++) await create(`lost-${i}`);
  await until(() => informer.names.size === 21);

  await Promise.all(hosts.map((host) => host.etcd.kill()));
  const { code, output } = await first.shell(commandsIn('allMembersGone').join('\n'));
  assert.equal(code, 0, output);
  for (const host of hosts) host.options.dataDir = join(first.home, 'out', `${host.options.name}.etcd`);
  await Promise.all(hosts.map((host) => host.start()));

  const later = Array.from({ length: 40 }, (_, i) => `later-${i}`);
  for (const name of later) await create(name);
  await until(() => informer.names.has(later.at(-1)!));
  assert.deepEqual([...informer.names].sort(), ['saved', ...later].sort());
  for (const [i, { revision, isEvent }] of informer.seen.slice(1).entries())
    assert.ok(revision >= informer.seen[i]!.revision + Number(isEvent), JSON.stringify(informer.seen));
});

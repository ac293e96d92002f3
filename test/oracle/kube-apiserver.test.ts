// A real kube-apiserver keeps running through the restore of the runbook, and its watchers see no revision twice.
// @needs etcd
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { commandsIn } from '../support/pages.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { ControlPlane, skipWithoutKubernetes as skip, TOKEN } from './control-plane.ts';
import { snapshotSave } from './etcd.ts';
import { newHosts } from './runbook-hosts.ts';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

interface KubeObject {
  metadata: { name: string; resourceVersion: string };
}

type Call = (path: string, body?: object) => Promise<IncomingMessage>;

function connect({ port }: ControlPlane): Call {
  return async (path, body) => {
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

test('kube-apiserver and its watchers survive the restore of the runbook', { skip }, async (t) => {
  const hosts = await newHosts(scratch(t), ['a', 'b', 'c']);
  const first = hosts[0]!;
  t.after(() => Promise.all(hosts.map(async (host) => await host.server?.kill())));
  await Promise.all(hosts.map((host) => host.start()));
  const endpoints = hosts.map(({ etcd }) => etcd.endpoint);
  using plane = await ControlPlane.start(scratch(t), endpoints);
  const call = connect(plane);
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

/** Calls the read-only API as a client of Kubernetes does. test/oracle/kubectl.test.ts has the real clients. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { k8sServe, type K8sServeOptions, type K8sServer } from '../../../src/index.ts';
import { KubeObjects } from '../../../src/inspect/kube/objects.ts';
import { kubernetesDatabase, writeKubeBackup } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';

interface Body {
  message: string;
  metadata: { continue?: string };
  items: Array<{ metadata: { name: string } }>;
  rows: Array<{ cells: unknown[] }>;
  resources: Array<{ name: string; namespaced: boolean; shortNames: string[] }>;
  status: { allowed: boolean };
}

async function startApi(t: TestContext, path = kubernetesDatabase('k8s-small'), options?: K8sServeOptions) {
  const server = await k8sServe(path, options);
  t.after(() => server.stop().catch(() => {}));
  const send = connect(server);
  const call = async (...request: Parameters<typeof send>) => {
    const response = await send(...request);
    return {
      code: response.statusCode,
      warning: response.headers.warning ?? '',
      body: (await json(response)) as Body,
    };
  };
  const list = async (url: string): Promise<string[]> =>
    (await call(url)).body.items.map(({ metadata }) => metadata.name);
  return { server, send, call, list };
}

function connect({ url, kubeconfig }: K8sServer) {
  const { clusters, users } = parse(readFileSync(kubeconfig, 'utf8')) as {
    clusters: [{ cluster: Record<string, string> }];
    users: [{ user: { token: string } }];
  };
  const ca = Buffer.from(clusters[0].cluster['certificate-authority-data']!, 'base64');
  return async (path: string, options: RequestOptions = {}, body?: object): Promise<IncomingMessage> => {
    const headers = { authorization: `Bearer ${users[0].user.token}`, ...(options.headers as object) };
    const call = request(url + path, { ...options, ca, headers }).end(JSON.stringify(body));
    return ((await once(call, 'response')) as [IncomingMessage])[0];
  };
}

test('gives nothing to a request without the token, or from a web page', async (t) => {
  const { call } = await startApi(t);
  const strangers = [
    { authorization: '' },
    { authorization: 'Bearer x' },
    { origin: 'null' },
    { 'sec-fetch-site': 'none' },
  ];
  for (const path of ['/version', '/apis', '/api/v1/secrets', '/absent']) {
    for (const headers of strangers) {
      const { code, warning, body } = await call(path, { headers });
      assert.deepEqual([code, warning, body.message], [401, '', 'Unauthorized']);
    }
  }
});

test('stops a list when its client has gone', async (t) => {
  const writes = Array.from({ length: 2000 }, (_, at) => [`configmaps/a/c${at}`, ['ConfigMap']] as const);
  const { server, send } = await startApi(t, writeKubeBackup(join(scratch(t), 'b.db'), writes));
  const client = new AbortController();
  t.mock.method(Pacer.prototype, 'isDue', () => true);
  const decode = t.mock.method(KubeObjects.prototype, 'decode', () => {
    client.abort();
    return { encoding: 'json', object: {} };
  });
  await assert.rejects(send('/api/v1/configmaps?labelSelector=a', { signal: client.signal }));
  await server.stop();
  assert.ok(decode.mock.callCount() < writes.length / 2, `${decode.mock.callCount()} objects were decoded`);
});

test('keeps a watch open and silent, and stops with it, without the kubeconfig', async (t) => {
  const { server, send, list } = await startApi(t);
  assert.match(server.url, /^https:\/\/127\.0\.0\.1:/);
  assert.equal(statSync(server.kubeconfig).mode & 0o777, 0o600);
  const watch = await send('/api/v1/pods?watch=true');
  await list('/api/v1/pods');
  assert.deepEqual([watch.statusCode, watch.complete, watch.read()], [200, false, null]);
  await Promise.all([once(watch, 'error'), server.stop()]);
  assert.ok(!existsSync(server.kubeconfig));
});

test('discovers empty built-in kinds and custom resources, but no internal keys', async (t) => {
  const { call, list } = await startApi(t);
  const describe = async (path: string): Promise<string[]> =>
    (await call(path)).body.resources.map(
      ({ name, namespaced, shortNames }) => `${name} ${namespaced} ${shortNames.join()}`,
    );
  const core = await describe('/api/v1');
  assert.ok(core.includes('limitranges true limits') && core.includes('nodes false no'));
  assert.doesNotMatch(core.join(), /masterleases|\branges/);
  assert.deepEqual(await describe('/apis/example.com/v1'), ['widgets true wg']);
  assert.deepEqual(await list('/api/v1/limitranges'), []);
});

test('selects by namespace, labels and fields, and continues a page', async (t) => {
  const { call, list } = await startApi(t);
  assert.deepEqual(await list('/api/v1/namespaces/shop/pods?labelSelector=app%3Ddb'), ['db-0']);
  assert.deepEqual(await list('/api/v1/namespaces/sho/pods'), []);
  assert.deepEqual(await list('/api/v1/pods?fieldSelector=status.phase!%3DRunning'), [
    'report-29540060-rdv7n',
  ]);
  assert.equal((await call('/api/v1/pods?fieldSelector=status.phaze%3DRunning')).code, 400);
  const paged: string[] = [];
  for (let token: string | undefined = ''; token !== undefined;) {
    const { body }: { body: Body } = await call(`/api/v1/pods?limit=3&continue=${token}`);
    assert.ok(body.items.length <= 3);
    paged.push(...body.items.map(({ metadata }) => metadata.name));
    token = body.metadata.continue;
  }
  assert.deepEqual(paged, await list('/api/v1/pods'));
});

test('answers with a table, at an earlier revision', async (t) => {
  const { call } = await startApi(t, kubernetesDatabase('k8s-small-after'), { rev: 312 });
  const headers = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
  const { body } = await call('/api/v1/namespaces/shop/pods/db-0', { headers });
  assert.deepEqual(body.rows[0]!.cells.slice(0, 4), ['db-0', '1/1', 'Running', '0']);
  assert.equal((await call('/api/v1/namespaces/shop/pods/db-', { headers })).code, 404);
});

test('refuses every write with its reason, and allows only reads in an access review', async (t) => {
  const { call } = await startApi(t);
  for (const method of ['POST', 'PUT', 'PATCH', 'DELETE']) {
    const { code, body } = await call('/api/v1/namespaces/shop/pods/db-0', { method });
    assert.equal(code, 405);
    assert.match(body.message, /not a cluster: .* only reads/);
  }
  for (const verb of ['list', 'delete']) {
    const review = { spec: { resourceAttributes: { verb } } };
    const { body } = await call(
      '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
      { method: 'POST' },
      review,
    );
    assert.equal(body.status.allowed, verb === 'list');
  }
});

test('refuses impersonation, because it does not evaluate roles', async (t) => {
  const { call } = await startApi(t);
  const review = { spec: { resourceAttributes: { verb: 'list', resource: 'secrets' } } };
  for (const name of ['Impersonate-User', 'Impersonate-Group', 'Impersonate-Uid']) {
    const headers = { [name]: 'web' };
    const path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
    const answers = [
      await call(path, { method: 'POST', headers }, review),
      await call('/api/v1/secrets', { headers }),
    ];
    for (const { code, body } of answers) {
      assert.equal(code, 403);
      assert.match(body.message, /^impersonation is not supported/);
    }
  }
});

test('warns of each object that it cannot show, whatever the selector', async (t) => {
  const path = writeKubeBackup(join(scratch(t), 'backup.db'), [
    ['example.com/gadgets/a/locked', 'k8s:enc:aescbc:v1:key1:xyz'],
    ['secrets/a/cut\n"é', '{"cut'],
    ['secrets/a/locked', 'k8s:enc:aescbc:v1:key1:xyz'],
    ['secrets/a/plain', ['Secret']],
  ]);
  const notices: string[] = [];
  const { call, server } = await startApi(t, path, { onNotice: (text) => void notices.push(text) });
  const { warning } = await call('/api/v1/secrets?labelSelector=owner%3Dhelm');
  assert.match(
    warning,
    /secrets\/a\/cut.*does not decode.*secrets\/a\/locked: encrypted by aescbc, key key1/,
  );
  assert.equal((await call('/api/v1/namespaces/a/secrets/locked')).code, 500);
  assert.match((await call('/apis/example.com/v1/gadgets')).warning, /gadgets\/a\/locked/);
  await server.stop();
  assert.match(notices.join(), /not every object was served in full: cannot show .*secrets\/a\/cut/);
});

test('warns of a backup whose SHA-256 does not match, and throws that at the end', async (t) => {
  const path = writeKubeBackup(join(scratch(t), 'backup.db'), [['secrets/a/b', ['Secret']]]);
  writeFileSync(path, Buffer.concat([readFileSync(path).subarray(0, -32), Buffer.alloc(32, 1)]));
  const { server, call } = await startApi(t, path);
  await until(async () => (await call('/api/v1/secrets')).warning.includes('is damaged'));
  await assert.rejects(server.stop(), { code: 'backup.digest' });
});

test('answers nothing once the input has changed', async (t) => {
  const path = writeKubeBackup(join(scratch(t), 'backup.db'), [['secrets/a/b', ['Secret']]]);
  const { call } = await startApi(t, path);
  appendFileSync(path, 'x');
  const { code, body } = await call('/api/v1/secrets');
  assert.deepEqual([code, body.items], [500, undefined]);
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import { askOwn } from '../../../src/host/doctor/own-member.ts';
import { accessOf } from '../../../src/host/doctor/peers.ts';
import { findHost } from '../../../src/host/find.ts';
import { diagnoseCluster, pod } from '../../support/doctor-facts.ts';
import { hostTree } from '../../support/host-trees.ts';

const CLOSED = 'http://127.0.0.1:2381';
const METRICS = 'etcd_server_has_leader 1\netcd_server_version{server_version="3.6.0"} 1\n';

test('asks the client port if the metrics port does not answer', async (t) => {
  const server = createServer(({ url }, response) =>
    response.end(url === '/metrics' ? METRICS : '{"health":"true"}'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  // The local port of a connection is taken, and refuses others.
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  t.after(() => socket.destroy());
  const closed = `http://127.0.0.1:${socket.localPort}`;
  const host = findHost({
    root: hostTree(
      t,
      pod(`--listen-metrics-urls=${closed}`, `--listen-client-urls=${url}`, `--advertise-client-urls=${url}`),
    ),
  });
  const { client } = accessOf([], { timeoutMs: 60_000, signal: undefined });
  const own = await askOwn(host, { data: { wal: 'used' }, pairs: [], loaded: undefined }, client);
  assert.deepEqual([own.health?.isHealthy, own.silentMetricsPort?.url], [true, closed]);
});

test('warns of a silent metrics port only if the kubelet probes it', async (t) => {
  const found = findHost({ root: hostTree(t, pod('--name=a', `--listen-metrics-urls=${CLOSED}`)) });
  const silentMetricsPort = {
    url: CLOSED,
    kind: 'silent',
    reason: 'no answer',
    isAboutCertificate: false,
  } as const;
  for (const probeUrls of [[], [CLOSED]]) {
    const { warnings } = await diagnoseCluster(t, (peer) => peer, {
      hasLeader: true,
      host: { ...found, probeUrls },
      own: { silentMetricsPort },
    });
    assert.equal(warnings.filter(({ id }) => id === 'probe-failing').length, probeUrls.length);
  }
});

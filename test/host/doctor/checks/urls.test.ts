import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { diagnose, type Diagnosis } from '../../../../src/host/doctor/diagnosis.ts';
import { findHost } from '../../../../src/host/find.ts';
import {
  commandsOf,
  diagnoseCluster,
  factsOf,
  HEALTH,
  idsOf,
  MACHINE,
  MEMBERS,
  METRICS,
  pod,
} from '../../../support/doctor-facts.ts';
import { hostTree } from '../../../support/host-trees.ts';

for (const [listened, registered, causeIds] of [
  ['localhost', '10.0.0.1', ['peer-url-changed']],
  ['0.0.0.0', '10.0.0.9', ['peer-url-changed']],
  ['0.0.0.0', '192.0.2.9', []],
] as const)
  test(`judges a silent peer URL with ${registered} for a listener on ${listened}`, async (t) => {
    const url = `http://${registered}:2380`;
    const members = MEMBERS.with(0, { ...MEMBERS[0]!, peerUrls: [url] });
    const { causes, warnings } = await diagnoseCluster(t, (peer) => ({ ...peer, members }), {
      host: findHost({ root: hostTree(t, pod(`--listen-peer-urls=http://${listened}:2380`)) }),
      hasLeader: true,
      machine: { ...MACHINE, sharesNetwork: true, addresses: ['10.0.0.1'], subnets: ['10.0.0.1/24'] },
      registered: [{ url, failure: { kind: 'silent', reason: '', isAboutCertificate: false } }],
    });
    assert.deepEqual(idsOf(causes), causeIds);
    assert.ok(idsOf([...causes, ...warnings]).includes('peer-url-changed'));
  });

test('only warns of a silent URL in the network of the host while peers are connected', async (t) => {
  const url = 'http://10.0.0.9:2380';
  const members = MEMBERS.with(0, { ...MEMBERS[0]!, peerUrls: [url] });
  const { causes, warnings } = await diagnoseCluster(t, (peer) => ({ ...peer, members }), {
    host: findHost({ root: hostTree(t, pod('--listen-peer-urls=http://0.0.0.0:2380')) }),
    hasLeader: true,
    machine: {
      ...MACHINE,
      sharesNetwork: true,
      addresses: ['10.0.0.1'],
      subnets: ['10.0.0.1/24'],
      isPeerPortIdle: false,
    },
    registered: [{ url, failure: { kind: 'silent', reason: '', isAboutCertificate: false } }],
  });
  assert.deepEqual(causes, []);
  assert.ok(idsOf(warnings).includes('peer-url-changed'));
});

test('registers the advertised URL of a single member that was restored at localhost', async (t) => {
  const url = 'http://10.0.0.1:2380';
  const host = findHost({
    root: hostTree(t, pod(`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`)),
  });
  const members = [{ ...MEMBERS[0]!, peerUrls: ['http://localhost:2380'] }];
  const { warnings } = diagnose(
    await factsOf(t, { host, own: { metrics: METRICS, peer: { url, members } } }),
  );
  assert.match(
    commandsOf(warnings.find(({ id }) => id === 'peer-url-changed')),
    /member update 1 --peer-urls http:\/\/10/,
  );
});

test('does not register the default peer URL of a member that has lost its settings', async (t) => {
  const failure = { kind: 'silent', reason: 'connection refused', isAboutCertificate: false } as const;
  const registered = [{ url: 'http://a:2380', failure }];
  const { causes } = await diagnoseCluster(t, (peer) => peer, { hasLeader: true, registered });
  assert.deepEqual(idsOf(causes), ['peer-url-changed']);
  assert.doesNotMatch(JSON.stringify(causes), /member update/);
});

/** Diagnoses a member of three that listens on all addresses, and answers here at its registered URL `localhost`. */
function diagnoseAtLoopback(t: TestContext, scheme: string, isPeerPortIdle: boolean): Promise<Diagnosis> {
  const url = 'http://localhost:2380';
  const members = MEMBERS.with(0, { ...MEMBERS[0]!, peerUrls: [url] });
  const flags = [
    `--listen-peer-urls=${scheme}://0.0.0.0:2380`,
    `--initial-advertise-peer-urls=${scheme}://10.0.0.1:2380`,
    '--peer-auto-tls',
  ];
  return diagnoseCluster(t, (peer) => ({ ...peer, members }), {
    host: findHost({ root: hostTree(t, pod(...flags)) }),
    hasLeader: true,
    machine: { ...MACHINE, isPeerPortIdle },
    registered: [{ url, members }],
  });
}

test('registers the advertised URL of a member that other hosts call at localhost', async (t) => {
  const { causes } = await diagnoseAtLoopback(t, 'http', true);
  assert.deepEqual(idsOf(causes), ['peer-url-changed']);
  assert.match(commandsOf(causes[0]), /member update 1 --peer-urls http:\/\/10/);
});

test('raises no failure for localhost while peers are connected', async (t) => {
  assert.equal((await diagnoseAtLoopback(t, 'http', false)).verdict, 'HEALTHY');
});

test('registers https among peers without TLS only under a condition', async (t) => {
  const [cause] = (await diagnoseAtLoopback(t, 'https', true)).causes;
  assert.equal(commandsOf(cause), '');
  assert.match(cause!.steps[0]!.conditionalCommands!.join(), /member update/);
});

test('warns of an advertised URL that names the host of another member', async (t) => {
  const warnsOf = async (url: string): Promise<boolean> => {
    const host = findHost({ root: hostTree(t, pod(`--advertise-client-urls=${url}`)) });
    const { warnings } = await diagnoseCluster(t, (peer) => peer, { host, hasLeader: true });
    return idsOf(warnings).includes('client-url');
  };
  assert.deepEqual([await warnsOf('http://a:2379'), await warnsOf('http://b:2379')], [false, true]);
});

test('names an advertised client URL with another scheme than its listener', async (t) => {
  const url = 'https://127.0.0.1:2379';
  const clientFailures = [{ url, kind: 'rejected', reason: '', isAboutCertificate: false } as const];
  const { causes } = diagnose(
    await factsOf(t, { machine: MACHINE, own: { health: HEALTH, clientFailures } }),
  );
  assert.deepEqual(idsOf(causes), ['client-url']);
});

test('does not judge a URL whose name leads elsewhere only on this host', async (t) => {
  const failure = { kind: 'silent', reason: '', isAboutCertificate: false, isLocalAlias: true } as const;
  const host = findHost({ root: hostTree(t, pod('--listen-peer-urls=http://10.0.0.1:2380')) });
  const own = {
    peer: { url: 'http://10.0.0.1:2380', clusterId: 7n, members: MEMBERS },
    metrics: METRICS,
    health: HEALTH,
    clientFailures: [{ ...failure, url: 'http://a:2379' }],
  };
  const registered = [{ url: 'http://a:2380', failure }];
  const { notChecked } = await diagnoseCluster(t, (peer) => peer, { host, hasLeader: true, own, registered });
  assert.deepEqual(
    notChecked.map(({ id }) => id).filter((id) => id.includes('url')),
    ['peer-url-changed', 'client-url'],
  );
});

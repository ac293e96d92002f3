import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../src/index.ts';
import { makeSelfSigned } from '../../src/server/tls/self-signed.ts';
import { runCommand } from '../support/command.ts';
import {
  aescbc,
  encryptedWith,
  encryptionConfig,
  IDENTITY_PROVIDER,
  PLAIN_SECRET,
  secretNamed,
  writeValues,
} from '../support/encryption.ts';
import { fixture } from '../support/fixtures.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { scratch } from '../support/scratch.ts';

/** Returns the verdict, and then each needed key. */
async function check(
  t: TestContext,
  writes: Parameters<typeof writeValues>[1],
  rules?: Record<string, object[]>,
) {
  const folder = scratch(t);
  const config = join(folder, 'keys.json');
  writeFileSync(config, encryptionConfig(rules ?? {}));
  const { verdict, inputs } = await verify(writeValues(join(folder, 'backup.db'), writes), {
    encryptionConfig: rules && config,
  });
  const keys = inputs[0]!.kubernetes?.encryptionKeys ?? [];
  return [verdict, ...keys.map((key) => `${key.provider}:${key.name} ${key.objectCount} ${key.status}`)];
}

test('counts only the live objects of each key', async (t) => {
  const keys = await check(t, [
    ['secrets/a/rotated', encryptedWith('old')],
    ['secrets/a/deleted', encryptedWith('old')],
    ['secrets/a/kept', encryptedWith('second')],
    ['secrets/a/rotated', encryptedWith('new')],
    ['secrets/a/deleted', null],
    ['secrets/a/deleted', encryptedWith('new')],
  ]);
  assert.deepEqual(keys, ['good', 'aescbc:new 2 unchecked', 'aescbc:second 1 unchecked']);
});

const ENCRYPTED = encryptedWith('a');
const KMS = 'k8s:enc:kms:v2:vault:data';

const CASES: Array<
  [title: string, value: Buffer | string, rules: Record<string, object[]>, expected: string[]]
> = [
  ['a later key', ENCRYPTED, { secrets: [aescbc('b'), aescbc('a')] }, ['good', 'aescbc:a 1 decrypted']],
  ['a key for all resources', ENCRYPTED, { '*.*': [aescbc('a')] }, ['good', 'aescbc:a 1 decrypted']],
  ['a key for the core group', ENCRYPTED, { '*.': [aescbc('a')] }, ['good', 'aescbc:a 1 decrypted']],
  ['another key', ENCRYPTED, { secrets: [aescbc('b')] }, ['unchecked', 'aescbc:a 1 missing']],
  [
    'another secret',
    ENCRYPTED,
    { secrets: [aescbc('a', secretNamed('b'))] },
    ['unchecked', 'aescbc:a 1 wrong'],
  ],
  [
    'a key for another resource',
    ENCRYPTED,
    { configmaps: [aescbc('a')] },
    ['unchecked', 'aescbc:a 1 missing'],
  ],
  [
    'a key that a more specific rule hides',
    ENCRYPTED,
    { secrets: [aescbc('b')], '*.*': [aescbc('a')] },
    ['unchecked', 'aescbc:a 1 missing'],
  ],
  ['a plain object with identity', PLAIN_SECRET, { secrets: [aescbc('a'), IDENTITY_PROVIDER] }, ['good']],
  [
    'a plain object without identity',
    PLAIN_SECRET,
    { secrets: [aescbc('a')] },
    ['unchecked', 'identity: 1 missing'],
  ],
  ['a listed KMS', KMS, { secrets: [{ kms: { name: 'vault' } }] }, ['good', 'kms:vault 1 unchecked']],
  ['another KMS', KMS, { secrets: [{ kms: { name: 'other' } }] }, ['unchecked', 'kms:vault 1 missing']],
];

for (const [title, value, rules, expected] of CASES)
  test(`judges ${title} as the API server does`, async (t) => {
    assert.deepEqual(await check(t, [['secrets/a/b', value]], rules), expected);
  });

test('gives the fingerprint of the CA that the cluster has last published', async (t) => {
  const key = 'configmaps/kube-system/kube-root-ca.crt';
  const makeCa = async (): Promise<string> =>
    (await makeSelfSigned({ urls: ['https://127.0.0.1:1'], validityYears: 1 })).cert;
  const [old, current] = [await makeCa(), await makeCa()];
  const publish = (pem: string): [string, string] => [key, JSON.stringify({ data: { 'ca.crt': pem } })];
  const { inputs } = await verify(
    writeValues(join(scratch(t), 'backup.db'), [publish(old), publish(current)]),
  );
  const expected = new X509Certificate(current).fingerprint256.replaceAll(':', '').toLowerCase();
  assert.deepEqual(inputs[0]!.kubernetes!.caFingerprints, [expected]);
});

test('estimates the last write of a real cluster, and says nothing of other data', async () => {
  const { inputs } = await verify([kubernetesDatabase('k8s-small'), fixture('snap/snap-3.6.db')]);
  assert.match(inputs[0]!.kubernetes!.lastWriteAt!, /^2026-03-02T09:0/);
  assert.equal(inputs[1]!.kubernetes, null);
});

test('rejects a wrong key of the same name before the right one, which breaks one object in 256', async (t) => {
  const [right, wrong] = [aescbc('a'), aescbc('a', secretNamed('b'))];
  const writes = Array.from({ length: 2000 }, (_, at): [string, Buffer] => [
    `secrets/a/${at}`,
    encryptedWith('a', at),
  ]);
  assert.deepEqual(await check(t, writes, { secrets: [right, wrong] }), ['good', 'aescbc:a 2000 decrypted']);
  assert.match(
    (await check(t, writes, { secrets: [wrong, right] })).join(),
    /^unchecked,.*aescbc:a \d+ wrong$/,
  );
});

test('applies the rules of each resource under another prefix', async (t) => {
  const writes: Array<[string, Buffer]> = [
    ['/cluster-a/secrets/a/b', ENCRYPTED],
    ['/cluster-a/configmaps/a/b', ENCRYPTED],
    ['/cluster-a/example.com/widgets/a/b', ENCRYPTED],
  ];
  const expected = ['unchecked', 'aescbc:a 2 missing', 'aescbc:a 1 decrypted'];
  assert.deepEqual(await check(t, writes, { secrets: [aescbc('a')] }), expected);
});

test('counts the versions that the live Nodes report', async (t) => {
  const node = (kubeletVersion: string): string =>
    JSON.stringify({ kind: 'Node', status: { nodeInfo: { kubeletVersion } } });
  const path = writeValues(join(scratch(t), 'backup.db'), [
    ['minions/behind', node('v1.32.6')],
    ['minions/upgraded', node('v1.32.6')],
    ['minions/removed', node('v1.31.0')],
    ['minions/new', node('v1.33.2')],
    ['minions/malformed', 'k8s\0\x12\x7f'],
    ['configmaps/minions/other', node('v0')],
    ['minions/upgraded', node('v1.33.2')],
    ['minions/removed', null],
  ]);
  assert.deepEqual((await verify(path)).inputs[0]!.kubernetes!.nodeVersions, [
    { kubeletVersion: 'v1.33.2', nodeCount: 2 },
    { kubeletVersion: 'v1.32.6', nodeCount: 1 },
  ]);
  assert.match(
    (await runCommand(['verify', path])).stdout,
    /Kubernetes v1.33.2 on 2 nodes and v1.32.6 on 1 node\n/,
  );
});

test('reads the version of a Node in protobuf as the full decoder does', async () => {
  const path = kubernetesDatabase('k8s-small');
  const { stdout } = await runCommand(['k8s', 'get', path, 'nodes', '-o', 'json']);
  const versions = Array.from(stdout.matchAll(/"kubeletVersion": ?"([^"]+)"/g), ([, version]) => version);
  const { inputs } = await verify(path);
  assert.deepEqual(inputs[0]!.kubernetes!.nodeVersions, [
    { kubeletVersion: versions[0], nodeCount: versions.length },
  ]);
});

const leaseOf = (timeMs: number): string =>
  JSON.stringify({ kind: 'Lease', spec: { renewTime: new Date(timeMs).toISOString() } });

test('fails --max-age for a fresh copy of old data, and dates the metrics by its last write', async (t) => {
  const writtenMs = Date.parse('2026-03-02T09:00:00Z');
  const path = writeValues(join(scratch(t), 'backup.db'), [['leases/kube-node-lease/a', leaseOf(writtenMs)]]);
  const { stdout, stderr, exitCode } = await runCommand([
    'verify',
    path,
    '--max-age=26h',
    '-w',
    'prometheus',
  ]);
  assert.match(stderr, /Kubernetes last wrote to it at about\s+2026-03-02T09:00:00Z/);
  assert.match(
    stdout,
    new RegExp(`^etcdkit_backup_newest_good_timestamp_seconds\\S* ${writtenMs / 1000}$`, 'm'),
  );
  assert.equal(exitCode, 1);
});

test('passes --max-age if the last writes have rewritten old objects', async (t) => {
  const old = JSON.stringify({ kind: 'Secret', metadata: { creationTimestamp: '2020-01-01T00:00:00Z' } });
  const rewrites = Array.from({ length: 100 }, (_, i): [string, string] => [`secrets/a/${i}`, old]);
  const path = writeValues(join(scratch(t), 'backup.db'), [
    ['leases/kube-node-lease/a', leaseOf(Date.now())],
    ...rewrites,
  ]);
  assert.equal((await verify(path, { maxAge: 86_400_000 })).verdict, 'good');
});

test('names the live token of k3s or RKE2', async (t) => {
  const path = writeValues(join(scratch(t), 'backup.db'), [
    ['/bootstrap/aaaaaaaaaaaa', 'before the rotation'],
    ['/bootstrap/0123456789ab', 'data'],
    ['/bootstrap/not-any-hash', 'data'],
    ['/bootstrap/aaaaaaaaaaaa', null],
  ]);
  assert.deepEqual((await verify(path)).inputs[0]!.kubernetes?.tokenHashes, ['0123456789ab']);
  assert.match((await runCommand(['verify', path])).stdout, /needs the server token .*\(hash 0123456789ab\)/);
});

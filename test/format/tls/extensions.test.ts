import 'reflect-metadata';
import assert from 'node:assert/strict';
import { webcrypto, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { AsnConvert } from '@peculiar/asn1-schema';
import * as asn from '@peculiar/asn1-x509';
import { BasicConstraintsExtension, Extension, X509CertificateGenerator } from '@peculiar/x509';
import { allowsChain, hasUnknownCriticalExtension } from '../../../src/format/tls/extensions.ts';

type Name = Partial<asn.GeneralName>;

const keys = await webcrypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, false, [
  'sign',
  'verify',
]);

async function certify(...extensions: Extension[]): Promise<X509Certificate> {
  const signingAlgorithm = { name: 'ECDSA', hash: 'SHA-256' };
  const options = { name: 'CN=a', serialNumber: '01', keys, signingAlgorithm, extensions };
  return new X509Certificate(Buffer.from((await X509CertificateGenerator.createSelfSigned(options)).rawData));
}

async function allows(side: keyof asn.NameConstraints, base: Name, name: Name): Promise<boolean> {
  const subtrees = new asn.GeneralSubtrees([new asn.GeneralSubtree({ base: new asn.GeneralName(base) })]);
  const constraints = AsnConvert.serialize(new asn.NameConstraints({ [side]: subtrees }));
  const names = AsnConvert.serialize(new asn.SubjectAlternativeName([new asn.GeneralName(name)]));
  const issuer = await certify(new Extension(asn.id_ce_nameConstraints, true, constraints));
  return allowsChain(issuer, [await certify(new Extension(asn.id_ce_subjectAltName, false, names))]);
}

const MATCHES: Array<[kind: 'dNSName' | 'iPAddress', base: string, name: string, isInside: boolean]> = [
  ['dNSName', 'example.com', 'A.example.com', true],
  ['dNSName', 'example.com', 'badexample.com', false],
  ['dNSName', '.example.com', 'example.com', false],
  ['dNSName', '', 'example.com', true],
  ['iPAddress', '10.0.0.0/9', '10.127.0.1', true],
  ['iPAddress', '10.0.0.0/9', '10.128.0.1', false],
  ['iPAddress', '0.0.0.0/0', '10.0.0.1', true],
  ['iPAddress', '::/0', '10.0.0.1', false],
  ['iPAddress', 'fd00::/8', 'fd01::1', true],
  ['iPAddress', '10.0.0.1', '10.0.0.1', false],
];
for (const [kind, base, name, isInside] of MATCHES) {
  test(`${name} is ${isInside ? 'inside' : 'outside'} the constraint "${base}"`, async () => {
    assert.equal(await allows('permittedSubtrees', { [kind]: base }, { [kind]: name }), isInside);
    assert.equal(await allows('excludedSubtrees', { [kind]: base }, { [kind]: name }), !isInside);
  });
}

test('ignores a constraint on another kind of name, and rejects one that it cannot evaluate', async () => {
  const email = { rfc822Name: 'a@example.com' };
  assert.equal(await allows('permittedSubtrees', email, { dNSName: 'a' }), true);
  assert.equal(await allows('permittedSubtrees', email, email), false);
  assert.equal(await allows('permittedSubtrees', { registeredID: '1.2.3' }, { dNSName: 'a' }), false);
});

test('limits the length of a path', async () => {
  const [issuer, below] = [await certify(new BasicConstraintsExtension(true, 0)), await certify()];
  assert.equal(allowsChain(issuer, [below]), true);
  assert.equal(allowsChain(issuer, [below, below]), false);
});

test('reports an unknown extension only if it is critical', async () => {
  for (const isCritical of [true, false]) {
    const certificate = await certify(new Extension('1.2.3', isCritical, Uint8Array.of(5, 0)));
    assert.equal(hasUnknownCriticalExtension(certificate), isCritical);
  }
});

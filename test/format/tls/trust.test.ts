import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { allowsUsage } from '../../../src/format/tls/trust.ts';
import { Authority } from '../../support/authority.ts';

for (const [usages, expected] of [
  [[], true],
  [['serverAuth'], true],
  [['clientAuth'], false],
] as const)
  test(`${expected ? 'allows' : 'rejects'} a server with the usages [${usages.join()}]`, async () => {
    const { cert } = await (await Authority.create('ca', 1)).issue({ usages });
    assert.equal(allowsUsage(new X509Certificate(cert), 'server'), expected);
  });

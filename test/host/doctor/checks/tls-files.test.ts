import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { Authority } from '../../../support/authority.ts';
import { diagnoseCluster, idsOf } from '../../../support/doctor-facts.ts';

const YEAR_MS = 365 * 24 * 3_600_000;

test('names the clock if the certificates are valid by the time of the peers', async (t) => {
  const leaf = new X509Certificate((await (await Authority.create()).issue()).cert);
  const pair = { path: '/a.crt', keyPath: '/a.key', certificates: [leaf], leaf, authorities: undefined };
  const facts = {
    hasLeader: false,
    nowMs: Date.now() + YEAR_MS,
    pairs: [{ ...pair, role: 'server' } as const],
  };
  const causesWith = async (skewMs: number): Promise<string[]> =>
    idsOf((await diagnoseCluster(t, (peer) => ({ ...peer, skewMs }), facts)).causes);
  assert.deepEqual(await causesWith(-YEAR_MS), ['clock-skew']);
  assert.deepEqual(await causesWith(-5000), ['certificate-expired']);
});

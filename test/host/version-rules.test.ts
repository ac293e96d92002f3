import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findMisfit } from '../../src/host/version-rules.ts';

const CASES: Array<[release: string, clusterVersion: string, running: string, expected: string | undefined]> =
  [
    ['3.5', '3.4.0', '3.4.23 3.4.23', undefined],
    ['3.6', '3.4.0', '3.5.37 3.4.23', 'skips 3.5'],
    ['3.6', '3.4.0', '3.5.37 3.5.37', 'skips 3.5'],
    ['3.6', '3.4.0', '3.5.37 -', 'skips 3.5'],
    ['3.7.5', '3.0.0', '3.5.37 -', 'skips 3.6'],
    ['3.6', '3.5.0', '3.5.37 3.5.9', 'patch 3.5.32'],
    ['3.6', '3.5.0', '3.6.1 3.5', undefined],
    ['3.5.37', '3.5.0', '3.5.9 3.5.9', undefined],
    ['3.5', '3.6.0', '3.6.18 3.6.18', 'older 3.5'],
    ['3.5', '3.5.0', '3.6.18 3.6.18', undefined],
    ['3.8.0', '3.7.0', '3.7.5 3.7.5', undefined],
  ];
for (const [release, clusterVersion, running, expected] of CASES)
  test(`${release} beside ${running} at the cluster version ${clusterVersion}: ${expected ?? 'fits'}`, () => {
    const members = running.split(' ').map((one) => ({ name: 'm', release: one === '-' ? undefined : one }));
    const misfit = findMisfit(release, { clusterVersion, members });
    assert.equal(misfit && `${misfit.kind} ${misfit.next}`, expected);
  });

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAge } from '../../../../src/format/kube/columns/cells.ts';
import { chooseColumns } from '../../../../src/format/kube/columns/columns.ts';
import { RESOURCES, qualifiedName } from '../../../../src/format/kube/resources.ts';
import type { JsonObject } from '../../../../src/format/proto/json-ids.ts';
import { kubernetesVectors } from '../../../support/kubernetes.ts';

test('rounds an age as kubectl does', () => {
  const ages = {
    '<invalid>': -2,
    '0s': -1,
    '119s': 119,
    '2m1s': 121,
    '10m': 601,
    '179m': 10_799,
    '3h': 10_800,
    '3h1m': 10_860,
    '47h': 172_799,
    '2d1h': 176_400,
    '729d': 63_071_999,
    '2y1d': 63_158_400,
    '8y': 252_374_400,
  };
  for (const [text, seconds] of Object.entries(ages))
    assert.equal(formatAge('1970-01-01T00:00:00Z', seconds * 1000), text);
});

test('shows the most urgent state of a Pod', () => {
  const waiting = (reason: string): JsonObject => ({
    name: 'a',
    restartCount: 2,
    state: { waiting: { reason } },
  });
  const running = { name: 'a', ready: true, started: true, state: { running: {} } };
  const cases: Array<[string, JsonObject]> = [
    [
      '0/2 Init:0/1 2',
      {
        initContainerStatuses: [waiting('PodInitializing')],
        containerStatuses: [waiting('PodInitializing')],
      },
    ],
    [
      '1/2 CrashLoopBackOff 2',
      { initContainerStatuses: [running], containerStatuses: [waiting('CrashLoopBackOff')] },
    ],
    ['0/2 Signal:9 0', { containerStatuses: [{ state: { terminated: { signal: 9 } } }] }],
    ['0/2 Evicted 0', { phase: 'Failed', reason: 'Evicted' }],
  ];
  const spec = { initContainers: [{ name: 'a', restartPolicy: 'Always' }], containers: [{}] };
  for (const [expected, status] of cases) {
    const cells = chooseColumns('pods', []).map(({ read }) => read({ spec, status }, 0));
    assert.equal(cells.slice(1, 4).join(' '), expected);
  }
});

test('reads every column of objects with unusual content', () => {
  const columns = RESOURCES.flatMap((resource) => chooseColumns(qualifiedName(resource), []));
  for (const { object } of kubernetesVectors())
    for (const { name, read } of new Set(columns))
      assert.doesNotMatch(String(read(object, 0)), /undefined|NaN|\[object/, name);
});

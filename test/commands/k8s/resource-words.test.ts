import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRegistryKey } from '../../../src/format/kube/registry.ts';
import type { Resource } from '../../../src/format/kube/resources.ts';
import { matchResources } from '../../../src/commands/k8s/resource-words.ts';

const KEYS = {
  pod: '/registry/pods/a/b',
  service: '/registry/services/specs/a/b',
  deployment: '/registry/deployments/a/b',
  event: '/registry/events/a/b',
  node: '/registry/minions/b',
  widget: '/registry/example.com/widgets/a/b',
  served: '/registry/serving.example.dev/services/a/b',
  lease: '/registry/masterleases/10.0.0.1',
};

const WIDGETS: Resource = {
  group: 'example.com',
  resource: 'widgets',
  kind: 'Widget',
  shortNames: ['wg', 'po'],
  categories: ['all'],
};
const SERVED: Resource = {
  group: 'serving.example.dev',
  resource: 'services',
  kind: 'Service',
  shortNames: ['ksvc'],
  categories: [],
};

function meant(words: string): { names: string[]; unknown: string[] } {
  const unknown: string[] = [];
  const isMeant = matchResources(
    words,
    () => [WIDGETS, SERVED],
    (word) => void unknown.push(word),
  );
  const names = Object.entries(KEYS).filter(([, key]) => isMeant(parseRegistryKey(key)!));
  return { names: names.map(([name]) => name), unknown };
}

test('resolves names, short names, kinds and groups', () => {
  for (const word of ['pods', 'pod', 'po', 'Pod', 'pods.v1', 'PODS'])
    assert.deepEqual(meant(word).names, ['pod'], word);
  for (const word of ['deploy', 'deployments.apps', 'deployments.v1.apps', 'deployment.app']) {
    assert.deepEqual(meant(word).names, ['deployment'], word);
  }
  for (const word of ['wg', 'widgets.example.com', 'widget.v1beta1.example.com', 'Widget']) {
    assert.deepEqual(meant(word).names, ['widget'], word);
  }
  assert.deepEqual(meant('no').names, ['node']);
});

test('prefers built-in resources unless a group is specified', () => {
  assert.deepEqual(meant('svc').names, ['service']);
  assert.deepEqual(meant('services').names, ['service']);
  assert.deepEqual(meant('services.serving').names, ['served']);
  assert.deepEqual(meant('ksvc').names, ['served']);
});

test('resolves lists and categories', () => {
  assert.deepEqual(meant('no,po').names, ['pod', 'node']);
  assert.deepEqual(meant('all').names, ['pod', 'service', 'deployment', 'widget']);
});

test('reports an undefined name and matches it against key paths', () => {
  assert.deepEqual(meant('masterleases'), { names: ['lease'], unknown: ['masterleases'] });
  assert.deepEqual(meant('depoly'), { names: [], unknown: ['depoly'] });
});

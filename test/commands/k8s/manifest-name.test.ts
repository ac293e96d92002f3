import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRegistryKey } from '../../../src/format/kube/registry.ts';
import { manifestName } from '../../../src/commands/k8s/manifest-name.ts';

const nameOf = (key: string): string => manifestName(parseRegistryKey(`/registry/${key}`)!);

test('names sort in apply order', () => {
  const keys = [
    'namespaces/shop',
    'apiextensions.k8s.io/customresourcedefinitions/widgets.example.com',
    'serviceaccounts/shop/web',
    'rolebindings/shop/web',
    'persistentvolumeclaims/shop/data',
    'services/specs/shop/web',
    'deployments/shop/web',
    'validatingwebhookconfigurations/widgets',
  ];
  const names = keys.map(nameOf);
  assert.deepEqual(names.toSorted(), names);
  assert.equal(nameOf('example.com/widgets/shop/a'), '10_widgets.example.com_shop_a.yaml');
});

test('names are unique and portable', () => {
  assert.equal(nameOf('clusterroles/system:Node'), '05_clusterroles_system%3A%4Eode.yaml');
  const keys = ['services/specs/a-b/c', 'services/specs/a/b-c', 'serving.dev/services/a/b-c'];
  assert.equal(new Set(keys.map(nameOf)).size, keys.length);
  const long = 'x'.repeat(253);
  const [one, other] = [nameOf(`configmaps/shop/${long}a`), nameOf(`configmaps/shop/${long}b`)];
  assert.ok(one.length < 220);
  assert.notEqual(one, other);
});

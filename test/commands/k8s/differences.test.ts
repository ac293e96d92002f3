import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildDatabase, put, sealed } from '../../store/database-builder.ts';
import { Folder } from '../../support/promises.ts';

const OBJECTS = {
  'services/specs/shop/dns': {
    spec: { clusterIP: '10.96.0.10' },
    status: { loadBalancer: { ingress: [{ hostname: 'lb' }] } },
  },
  'services/specs/shop/headless': { spec: { clusterIP: 'None' } },
  'serviceaccounts/shop/ci': {},
  'secrets/shop/owned': { metadata: { ownerReferences: [{ kind: 'Widget', name: 'w' }] } },
  'deployments/shop/api': { status: { replicas: 1 } },
  'example.com/widgets/shop/w': { status: { serial: 7 } },
};

test('k8s extract names what an applied manifest does not bring back', async (t) => {
  const folder = new Folder(t);
  const records = Object.entries(OBJECTS).map(([key, parts], i) => {
    const metadata = {
      name: key.split('/').at(-1),
      namespace: 'shop',
      ...('metadata' in parts && parts.metadata),
    };
    return put(i + 2, `/registry/${key}`, {
      value: JSON.stringify({ apiVersion: 'v1', kind: 'Any', ...parts, metadata }),
    });
  });
  folder.write('all.db', sealed(buildDatabase({ records })));
  const { stdout } = await folder.run('k8s extract all.db --apply-ready -o manifests');
  assert.deepEqual(stdout.match(/\/registry\/.*/g), [
    '/registry/services/specs/shop/dns had 10.96.0.10, lb',
    '/registry/serviceaccounts/shop/ci',
    '/registry/secrets/shop/owned had Widget/w',
    '/registry/example.com/widgets/shop/w had serial',
  ]);
  assert.doesNotMatch((await folder.run('k8s extract all.db -o whole')).stdout, / had /);
});

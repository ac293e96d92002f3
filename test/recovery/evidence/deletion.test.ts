import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { plainContext } from '../../../src/context.ts';
import { findDeletion, type Deletion } from '../../../src/recovery/evidence/deletion.ts';
import { readState } from '../../../src/state/state.ts';
import { readFixture } from '../../support/fixtures.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';

async function deletionOf(name: string): Promise<Deletion | undefined> {
  const path = kubernetesDatabase('k8s-small-after');
  const key = `/registry/namespaces/${name}`;
  return readState(path, { report: () => {} }, plainContext(), (state) =>
    findDeletion(state.rows, key, new Pacer()),
  );
}

test('finds the first revision of a namespace deletion', async () => {
  const { accident } = JSON.parse(readFixture('kubernetes/k8s-small-after.expected.json').toString());
  const deletion = await deletionOf('shop');
  assert.equal(deletion?.revision, accident.lastGoodRevision + 1);
  assert.match(deletion!.requestedAt!, /^2026-03-02T09:/);
});

test('returns undefined for a live or unknown namespace', async () => {
  assert.equal(await deletionOf('default'), undefined);
  assert.equal(await deletionOf('none'), undefined);
});

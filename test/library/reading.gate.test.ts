import assert from 'node:assert/strict';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CorruptError, type Finding } from '../../src/errors.ts';
import { verifySnapshot } from '../../src/library/checks.ts';
import { diffStates, getKeys, getObjects, listEvents } from '../../src/library/reading.ts';
import { fixture } from '../support/fixtures.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { scratch } from '../support/scratch.ts';

const BACKUP = kubernetesDatabase('k8s-small-after');

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

function isOpen(path: string): boolean {
  return readdirSync('/proc/self/fd').some((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === path;
    } catch {
      return false;
    }
  });
}

const LISTS: Record<string, (path: string) => AsyncIterable<unknown>> = {
  getKeys: (path) => getKeys(path, '', { prefix: true }),
  listEvents: (path) => listEvents(path, '', { prefix: true }),
  diffStates: (path) => diffStates(`${path}@312`, path),
  getObjects: (path) => getObjects(path, { kind: 'pods,ns' }),
};

for (const [name, list] of Object.entries(LISTS)) {
  test(`${name} closes its input when the loop is left`, async (t) => {
    const path = join(scratch(t), 'backup.db');
    writeFileSync(path, readFileSync(BACKUP));
    for await (const _ of list(path)) {
      assert.ok(isOpen(path));
      break;
    }
    assert.ok(!isOpen(path));
  });

  test(`${name} throws for a damaged input and for a missing one`, async (t) => {
    const path = join(scratch(t), 'backup.db');
    await assert.rejects(collect(list(path)), { code: 'io.not-found' });
    writeFileSync(path, readFileSync(BACKUP).fill(0, 101 * 4096, 102 * 4096));
    await assert.rejects(collect(list(path)), CorruptError);
  });
}

test('selects an object by its name', async () => {
  const objects = await collect(getObjects(BACKUP, { kind: 'ns', name: 'default' }));
  assert.deepEqual(
    objects.map(({ metadata }) => metadata.name),
    ['default'],
  );
});

test('passes damage to onFinding instead of throwing it', async (t) => {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, readFileSync(BACKUP).fill(0, 101 * 4096, 102 * 4096));
  const findings: Finding[] = [];
  const keys = await collect(getKeys(path, '', { prefix: true, onFinding: (one) => findings.push(one) }));
  assert.ok(keys.length > 0 && findings.length > 0);
});

test('yields values that stay valid, and the same ones as keys and as events', async () => {
  const path = fixture('snap/snap-3.6.db');
  const [live] = await collect(getKeys(path, 'afterc'));
  const events = await collect(listEvents(path, 'afterc'));
  assert.deepEqual(
    events.map(({ kv, previous }) => [kv.value.toString(), previous?.value.toString()]),
    [
      ['1', undefined],
      ['2', '1'],
    ],
  );
  assert.deepEqual(live, events[1]!.kv);
});

test('does not report a missing file as damage', async (t) => {
  const error: unknown = await verifySnapshot(join(scratch(t), 'absent.db')).catch(
    (thrown: unknown) => thrown,
  );
  assert.deepEqual([(error as CorruptError).code, error instanceof CorruptError], ['io.not-found', false]);
});

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CorruptError, type Finding } from '../../src/errors.ts';
import * as library from '../../src/index.ts';
import { diff, k8sGet, kvEvents, kvGet, verify } from '../../src/index.ts';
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
  kvGet: (path) => kvGet(path, '', { prefix: true }),
  kvEvents: (path) => kvEvents(path),
  kvHistory: (path) => library.kvHistory(path, '', { prefix: true, diff: true }),
  kvLs: (path) => library.kvLs(path, { depth: 0 }),
  diff: (path) => diff(`${path}@312`, path),
  k8sGet: (path) => k8sGet(path, { kind: 'pods,ns' }),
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
  const objects = await collect(k8sGet(BACKUP, { kind: 'ns', name: 'default' }));
  assert.deepEqual(
    objects.map(({ name }) => name),
    ['default'],
  );
  await assert.rejects(collect(k8sGet(BACKUP, { kind: 'ns', name: 'shop' })), { code: 'kube.not-found' });
});

test('passes damage to onFinding instead of throwing it', async (t) => {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, readFileSync(BACKUP).fill(0, 101 * 4096, 102 * 4096));
  const findings: Finding[] = [];
  const keys = await collect(kvGet(path, '', { prefix: true, onFinding: (one) => findings.push(one) }));
  assert.ok(keys.length > 0 && findings.length > 0);
});

test('yields values that stay valid, and the same ones as keys and as events', async () => {
  const path = fixture('snap/snap-3.6.db');
  const [live] = await collect(kvGet(path, 'afterc'));
  const events = await collect(kvEvents(path, { key: 'afterc' }));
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
  const { verdict, inputs } = await verify(join(scratch(t), 'absent.db'));
  assert.deepEqual([verdict, inputs[0]!.findings[0]!.code], ['missing', 'io.not-found']);
});

test('JSON.stringify accepts the items of every list', async () => {
  for (const list of Object.values(LISTS)) {
    const items = await collect<unknown>(list(BACKUP));
    assert.ok(JSON.stringify(items).length > '[]'.length);
  }
});

test('a function rejects a bad input as its command does', async (t) => {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, 'text\n'.repeat(100));
  await assert.rejects(library.hashkv(path), { code: 'kind.unknown' });
  writeFileSync(path, readFileSync(BACKUP).subarray(0, 300_000));
  await assert.rejects(library.hashkv(path), { code: 'backup.size' });
});

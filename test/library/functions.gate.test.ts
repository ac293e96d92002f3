import assert from 'node:assert/strict';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CorruptError, type Finding } from '../../src/errors.ts';
import * as library from '../../src/index.ts';
import { diff, k8sGet, kvEvents, kvGet, verify } from '../../src/index.ts';
import { fixture, unpacked } from '../support/fixtures.ts';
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
  kvEvents: (path) => kvEvents(path, '', { prefix: true }),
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
    objects.map(({ metadata }) => metadata.name),
    ['default'],
  );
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
  const events = await collect(kvEvents(path, 'afterc'));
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
  const error: unknown = await verify(join(scratch(t), 'absent.db')).catch((thrown: unknown) => thrown);
  assert.deepEqual([(error as CorruptError).code, error instanceof CorruptError], ['io.not-found', false]);
});

test('every report survives JSON.stringify', async (t) => {
  const folder = scratch(t);
  const member = unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd');
  const output = (name: string): string => join(folder, name);
  const reports = {
    verify: await library.verify(member),
    status: await library.status(BACKUP),
    compare: await library.compare([member, BACKUP]),
    upgradeCheck: await library.upgradeCheck(member, { targetVersion: '3.7' }),
    restore: await library.restore(BACKUP, { allMembers: output('out') }),
    recover: await library.recover(member, {
      output: output('r.db'),
      until: new Date('2026-03-02T09:01:42Z'),
    }),
    save: await library.save({ dataDir: member, output: output('s.db') }),
    bundleCreate: await library.bundleCreate(BACKUP, { output: output('b.tar') }),
    defrag: await library.defrag(BACKUP, { dryRun: true }),
    edit: await library.edit(BACKUP, { compact: true, dryRun: true }),
    migrate: await library.migrate(member, { targetVersion: '3.6', dryRun: true }),
    du: await library.du(BACKUP),
    report: await library.report(BACKUP, { output: output('r.html') }),
    k8sExtract: await library.k8sExtract(BACKUP, { kind: 'ns', output: output('ns') }),
    k8sDeleted: await collect(library.k8sDeleted(BACKUP)),
    kvGet: await collect(kvGet(BACKUP, '/registry/events/', { prefix: true })),
  };
  // JSON.stringify throws for a bigint, but turns a set or a map into {} without an error.
  const lossy: string[] = [];
  JSON.stringify(reports, (name, value: unknown) => {
    if (value instanceof Set || value instanceof Map || typeof value === 'function') lossy.push(name);
    return value;
  });
  assert.deepEqual(lossy, []);
  assert.match(reports.restore.clusterId, /^[0-9a-f]+$/);
  assert.ok(Object.keys(reports.recover.replay!.counts).length > 0);
});

test('a function rejects a bad input as its command does', async (t) => {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, 'text\n'.repeat(100));
  await assert.rejects(library.hashkv(path), { code: 'kind.unknown' });
  writeFileSync(path, readFileSync(BACKUP).subarray(0, 300_000));
  await assert.rejects(library.hashkv(path), { code: 'backup.size' });
});

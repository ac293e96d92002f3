import assert from 'node:assert/strict';
import { readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CorruptError, type Finding } from '../../src/errors.ts';
import * as library from '../../src/index.ts';
import { diff, k8sGet, kvEvents, kvGet, verify } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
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
    objects.map(({ metadata }) => metadata.name),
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

test('a function returns what its command prints with --json', async (t) => {
  const member = unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd');
  const output = join(scratch(t), 'out.tar');
  const folder = join(scratch(t), 'out');
  const calls: Array<[argv: string[], call: () => Promise<unknown>]> = [
    [['verify', BACKUP], () => library.verify(BACKUP)],
    [['status', BACKUP], () => library.status(BACKUP)],
    [['hashkv', BACKUP], () => library.hashkv(BACKUP)],
    [['compare', member, BACKUP], () => library.compare([member, BACKUP])],
    [['check', 'v2store', member], () => library.checkV2store(member)],
    [
      ['upgrade', 'check', BACKUP, '--to', '3.5'],
      () => library.upgradeCheck(BACKUP, { targetVersion: '3.5' }),
    ],
    [
      ['restore', BACKUP, '--data-dir', folder, '--initial-cluster-token', 't'],
      () => library.restore(BACKUP, { dataDir: folder, initialClusterToken: 't' }),
    ],
    [['recover', member, '--until', '312'], () => library.recover(member, { until: 312 })],
    [['save', member, '-o', folder], () => library.save({ dataDir: member, output: folder })],
    [['bundle', 'create', BACKUP, '-o', output], () => library.bundleCreate(BACKUP, { output })],
    [['defrag', BACKUP, '--dry-run'], () => library.defrag(BACKUP, { dryRun: true })],
    [['edit', BACKUP, '--compact', '--dry-run'], () => library.edit(BACKUP, { compact: true, dryRun: true })],
    [
      ['migrate', member, '--to', '3.6', '--dry-run'],
      () => library.migrate(member, { targetVersion: '3.6', dryRun: true }),
    ],
    [['k8s', 'deleted', BACKUP], () => library.k8sDeleted(BACKUP)],
    [['du', BACKUP], () => library.du(BACKUP)],
    [['report', BACKUP, '-o', folder], () => library.report(BACKUP, { output: folder })],
    [
      ['k8s', 'extract', BACKUP, 'ns', '-o', folder],
      () => library.k8sExtract(BACKUP, { kind: 'ns', output: folder }),
    ],
  ];
  /** Drops the values that differ between two runs, and the outputs. */
  const settled = (json: string): unknown => {
    for (const path of [output, folder]) rmSync(path, { recursive: true, force: true });
    return JSON.parse(json, (name, value: unknown) =>
      ['tookMs', 'checkedAt', 'diskFree', 'diskFreeBytes', 'takenAt'].includes(name) ? 0 : value,
    );
  };
  for (const [argv, call] of calls) {
    const printed = settled((await runCommand([...argv, '--json'])).raw.stdout.toString());
    assert.deepEqual(settled(JSON.stringify(await call())), printed, argv.join(' '));
  }
});

test('JSON.stringify accepts the items of every list', async () => {
  for (const list of [...Object.values(LISTS), library.k8sKinds, library.k8sDump]) {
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

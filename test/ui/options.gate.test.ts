import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as library from '../../src/index.ts';
import { asGivenFlags } from '../../src/ui/options.ts';
import { SHARED_FLAGS } from '../../src/ui/shared-flags.ts';
import { fixture } from '../support/fixtures.ts';

const BACKUP = fixture('snap/snap-3.6.db');

test('rejects the calls that only JavaScript can make', async () => {
  const calls: Array<[name: keyof typeof library, ...args: unknown[]]> = [
    ['verify', BACKUP, { layers: ['log'] }],
    ['verify', BACKUP, { maxAge: 'soon' }],
    ['verify', BACKUP, { quick: 'false' }],
    ['verify', BACKUP, { signal: {} }],
    ['verify', { dataDir: BACKUP }],
    ['hashkv', BACKUP, { rev: '19' }],
    ['hashkv', BACKUP, { rev: 1.5 }],
    ['restore', BACKUP, { bumpRevision: -5, dryRun: true }],
    ['recover', []],
    ['defrag', [BACKUP], { dryRun: true }],
    ['verify', BACKUP, { onProgres: () => {} }],
    ['status', BACKUP, { onItem: () => {} }],
    ['migrate', BACKUP],
    ['save'],
    ['edit', BACKUP, { password: 'root', dryRun: true }],
    ['du', BACKUP, { by: 'x' }],
  ];
  for (const [name, ...args] of calls) {
    const call = Reflect.get(library, name) as (...args: unknown[]) => Promise<unknown>;
    await assert.rejects(call(...args), { code: 'usage' }, JSON.stringify([name, args]));
  }
});

test('writes each option as its flag takes it', () => {
  const flags = { ...SHARED_FLAGS, wait: { kind: 'duration', text: '' } } as const;
  const options = { until: new Date(0), exclude: ['a,b', 'c'], dryRun: true, wait: 1500, rev: undefined };
  assert.deepEqual(
    asGivenFlags(flags, options).map(({ name, value }) => `${name}=${value}`),
    ['until=1970-01-01T00:00:00.000Z', 'exclude=a,b', 'exclude=c', 'dry-run=true', 'wait=1500ms'],
  );
});

test('refuses a name whose format it does not write, and a call that is already aborted', async () => {
  await assert.rejects(library.recover(BACKUP, { output: 'o.age' }), { code: 'usage.arguments' });
  await assert.rejects(library.verify(BACKUP, { signal: AbortSignal.abort() }), { code: 'interrupted' });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as library from '../../src/index.ts';
import type * as backups from '../../src/library/backups.ts';
import type * as checks from '../../src/library/checks.ts';
import type * as maintenance from '../../src/library/maintenance.ts';
import type * as reading from '../../src/library/reading.ts';
import { SCHEMAS } from '../../src/library/schemas.ts';
import { fixture } from '../support/fixtures.ts';

const BACKUP = fixture('snap/snap-3.6.db');

type Library = typeof backups & typeof checks & typeof maintenance & typeof reading;
/** The options are the last parameter before the context. */
type OptionsOf<F> = F extends (...args: infer Args) => unknown
  ? Required<Args> extends [...unknown[], infer Options, unknown]
    ? NonNullable<Options>
    : never
  : never;
type Typed = { [Name in keyof Library]: Record<keyof OptionsOf<Library[Name]>, unknown> };
type Checked = { [Name in keyof typeof SCHEMAS]: Record<keyof (typeof SCHEMAS)[Name], unknown> };

// These lines compile only if the schemas and the types name the same options.
SCHEMAS satisfies Typed;
SCHEMAS as Typed satisfies Checked;

test('rejects the calls that only JavaScript can make', async () => {
  const calls: Array<[name: keyof typeof library, ...args: unknown[]]> = [
    ['verifySnapshot', BACKUP, { layers: [] }],
    ['verifySnapshot', BACKUP, { layers: 'pages,WAL' }],
    ['verifySnapshot', BACKUP, { layers: ['content'] }],
    ['verifySnapshot', BACKUP, { maxAge: '1h' }],
    ['verifySnapshot', { dataDir: BACKUP }],
    ['hashKV', BACKUP, { rev: '19' }],
    ['restoreSnapshot', BACKUP, { bumpRevision: -5, dryRun: true }],
    ['recover', []],
    ['migrate', BACKUP],
    ['measureSpace', BACKUP, { by: 'x' }],
  ];
  for (const [name, ...args] of calls) {
    const call = Reflect.get(library, name) as (...args: unknown[]) => Promise<unknown>;
    await assert.rejects(call(...args), { code: 'usage' }, JSON.stringify([name, args]));
  }
});

test('refuses a name whose format it does not write, and a call that is already aborted', async () => {
  await assert.rejects(library.recover(BACKUP, { output: 'o.age' }), { code: 'usage.arguments' });
  await assert.rejects(library.verifySnapshot(BACKUP, {}, { signal: AbortSignal.abort() }), {
    code: 'interrupted',
  });
});

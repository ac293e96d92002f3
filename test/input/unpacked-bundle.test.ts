import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { lockExclusive } from '../../src/bytes/disk/lock.ts';
import { plainContext } from '../../src/input/context.ts';
import { type InputOptions, openInput } from '../../src/input/input.ts';
import { MANIFEST_NAME } from '../../src/input/manifest.ts';
import { altered, bundledMember, type Entry } from '../support/bundles.ts';
import { scratch } from '../support/scratch.ts';

function unpackTo(folder: string, entries: readonly Entry[]): string {
  for (const { name, bytes } of entries) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), bytes);
  }
  return folder;
}

async function codesOf(path: string, options: InputOptions = {}): Promise<string[]> {
  using input = await openInput(path, options, plainContext());
  return input.damage.map(({ code }) => code);
}

test('reports an altered part for every path that includes it', async (t) => {
  const folder = unpackTo(scratch(t), altered(await bundledMember(scratch(t))));
  for (const inner of ['', 'member', 'member/snap/db'])
    assert.deepEqual(await codesOf(join(folder, inner)), ['bundle.part'], inner);
  assert.deepEqual(await codesOf(join(folder, 'member/wal')), []);
  writeFileSync(join(folder, MANIFEST_NAME), '{"files":[]}');
  assert.deepEqual(await codesOf(folder), [], 'the manifest of another program');
});

test('reports missing and extra files of the member, and ignores files beside it', async (t) => {
  const beside = { name: 'snapshot.db', bytes: Buffer.from('x') };
  const folder = unpackTo(scratch(t), [...(await bundledMember(scratch(t))), beside]);
  assert.deepEqual(await codesOf(folder), []);
  assert.deepEqual(await codesOf(join(folder, beside.name)), []);
  rmSync(join(folder, 'member/wal'), { recursive: true });
  assert.deepEqual(await codesOf(folder), ['bundle.part']);
  const walDir = scratch(t);
  assert.deepEqual(await codesOf(folder, { walDir }), []);
  writeFileSync(join(folder, 'member/snap/0000000000000030.snap.db'), 'x');
  assert.deepEqual(await codesOf(folder, { walDir }), ['bundle.part']);
});

test('skips the check while the database is locked', async (t) => {
  const folder = unpackTo(scratch(t), altered(await bundledMember(scratch(t))));
  const lock = await lockExclusive(join(folder, 'member/snap/db'), { timeoutMs: 1 });
  t.after(() => lock.release());
  assert.deepEqual(await codesOf(folder), []);
});

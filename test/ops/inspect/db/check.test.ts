import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { plainContext } from '../../../../src/input/context.ts';
import { checkPages } from '../../../../src/ops/inspect/db/check.ts';
import { boltFile, type BoltFileSpec } from '../../../support/bolt-spec.ts';
import { corruptions } from '../../../support/corruptions.ts';
import { fixture } from '../../../support/fixtures.ts';
import { scratch } from '../../../support/scratch.ts';
import { unchanged } from '../../../support/unchanged.ts';

async function check(path: string, fromPage = 0): Promise<string[]> {
  const found: string[] = [];
  await checkPages(path, { fromPage, report: ({ message }) => found.push(message) }, plainContext());
  return found;
}

/** Additional findings for damage that bbolt ignores or crashes on. */
const OURS: Readonly<Record<string, string[]>> = {
  'branch child out of file': [
    'page 200000 lies outside the 51 pages of the database',
    '1 page is neither free nor reachable, perhaps because of the damage',
  ],
  'meta0 bad (no cksum)': [
    'meta page 0: checksum is 0x29bafd94b1747d9d, but its contents hash to 0x3f4981410a9fcf2d',
  ],
  'meta0 magic bad': ['meta page 0: magic is 0xed0cdaec, expected 0xed0cdaed'],
  'leaf overflow 3': ['page 4 has 3 overflow pages, but needs 0'],
};

describe('reports the same findings as bbolt', () => {
  for (const { name, bytes, expected } of corruptions()) {
    test(name, async (t) => {
      const path = join(scratch(t), 'damaged.db');
      writeFileSync(path, bytes);
      const found = await unchanged(path, () => check(path));
      assert.deepEqual(found, [...(OURS[name] ?? []), ...expected]);
      assert.ok(found.length > 0);
    });
  }
});

const SMALL: BoltFileSpec = {
  root: 2,
  pages: {
    2: { leaf: [{ bucket: 'b', root: 3 }] },
    3: {
      branch: [
        ['a', 4],
        ['m', 5],
      ],
    },
    4: { leaf: [['a', '1']] },
    5: { leaf: [['m', '2']] },
  },
};

test('reports the pages below a damaged branch in one finding', async (t) => {
  const path = join(scratch(t), 'db');
  writeFileSync(path, boltFile({ ...SMALL, freelist: 6, pages: { ...SMALL.pages, 6: { freelist: [] } } }));
  assert.deepEqual(await check(path), []);
  const pages = { ...SMALL.pages, 3: { ...SMALL.pages[3]!, id: 9 }, 6: { freelist: [] } };
  writeFileSync(path, boltFile({ ...SMALL, freelist: 6, pages }));
  assert.deepEqual(await check(path), [
    'assertion failed: Page expected to be: 3, but self identifies as 9',
    '2 pages are neither free nor reachable, perhaps because of the damage',
  ]);
});

test('reports a first key above the key in its parent, which bbolt accepts', async (t) => {
  const path = join(scratch(t), 'db');
  writeFileSync(path, boltFile({ ...SMALL, pages: { ...SMALL.pages, 5: { leaf: [['n', '2']] } } }));
  assert.deepEqual(await check(path), ['the first key of page 5, n, is above the one its parent gives, m']);
});

test('terminates on a cycle in the tree', async (t) => {
  const path = join(scratch(t), 'db');
  const branch = [['a', 3] as const, ['m', 3] as const];
  writeFileSync(path, boltFile({ ...SMALL, pages: { ...SMALL.pages, 3: { branch } } }));
  const found = await check(path);
  assert.ok(found.includes('page 3: multiple references (stack: [3 3])'), found.join('\n'));
});

test('checks only the subtree of a given page', async (t) => {
  const snapshot = fixture('snap/snap-3.6.db');
  assert.deepEqual(await check(snapshot, 2), []);
  assert.deepEqual(await check(snapshot, 9), ['page 9: reachable freed']);
  await assert.rejects(check(snapshot, 10), { code: 'usage', message: 'page ID (10) out of range [2, 10)' });
  await assert.rejects(check(snapshot, 1), { code: 'usage' });
  const path = join(scratch(t), 'db');
  const { bytes } = corruptions().find(({ name }) => name === 'swap leaf keys')!;
  writeFileSync(path, bytes);
  assert.deepEqual(await check(path, 5), []);
  assert.equal((await check(path, 4)).length, 1);
});

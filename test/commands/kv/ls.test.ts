import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { kvLs, type KvLsItem } from '../../../src/commands/kv/ls.ts';
import { TwinStore } from '../../store/twin-store.ts';
import * as fc from '../../support/fast-check.ts';
import { scratch } from '../../support/scratch.ts';
import { writeStore } from './histories.ts';

const folder = scratch({ after });

function fileWith(keys: readonly string[]): string {
  const twins = new TwinStore();
  for (const key of keys) twins.change([{ key, value: 'x'.repeat(key.length) }]);
  return writeStore(twins, folder);
}

async function listed(path: string, prefix = '', levelMax = 1, wanted = Infinity): Promise<KvLsItem[]> {
  const nodes: KvLsItem[] = [];
  const onItem = (node: KvLsItem): boolean => nodes.push(node) < wanted;
  await kvLs(path, { prefix, depth: levelMax, onItem }, plainContext());
  return nodes;
}

const formatLine = ({ name, level, directory, keyCount, sizeBytes }: KvLsItem): string =>
  `${level} ${name}${directory ? ` (${keyCount}, ${sizeBytes} B)` : ''}`;

test('splits keys at slashes, except at a leading slash', async () => {
  const path = fileWith(['/a/b/c', '/a/b/d', '/a/e', '/f', 'a', 'a/', 'a//b', 'a0']);
  const lines = async (
    ...options: [prefix?: string, levelMax?: number, wanted?: number]
  ): Promise<string[]> => (await listed(path, ...options)).map(formatLine);
  assert.deepEqual(await lines(), ['1 /a/ (3, 16 B)', '1 /f', '1 a', '1 a/ (2, 6 B)', '1 a0']);
  assert.deepEqual(await lines('/a'), ['1 /a/b/ (2, 12 B)', '1 /a/e']);
  assert.deepEqual(await lines('/a/'), ['1 /a/b/ (2, 12 B)', '1 /a/e']);
  assert.deepEqual(await lines('', 3), [
    ...['1 /a/ (3, 16 B)', '2 /a/b/ (2, 12 B)', '3 /a/b/c', '3 /a/b/d', '2 /a/e', '1 /f'],
    ...['1 a', '1 a/ (2, 6 B)', '2 a/', '2 a// (1, 4 B)', '3 a//b', '1 a0'],
  ]);
  assert.deepEqual(await lines('', 3, 2), ['1 /a/ (3, 16 B)', '2 /a/b/ (2, 12 B)']);
  assert.deepEqual(await lines('none'), []);
});

test('counts each key once per level and lists it after its directories', async () => {
  const key = fc.string({ unit: fc.constantFrom('a', 'b', '/'), minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(fc.uniqueArray(key, { maxLength: 20 }), fc.integer({ min: 1, max: 5 }), async (keys, max) => {
      const nodes = await listed(fileWith(keys), '', max);
      const topLevel = nodes.filter(({ level }) => level === 1);
      assert.equal(
        topLevel.reduce((sum, { keyCount }) => sum + keyCount, 0),
        keys.length,
      );
      const open: string[] = [];
      for (const { name, level, directory, keyCount } of nodes) {
        open.length = level - 1;
        for (const parent of open) assert.ok(name.startsWith(parent), name);
        if (directory) {
          assert.equal(keyCount, keys.filter((other) => other.startsWith(name)).length, name);
          open.push(name);
        } else assert.ok(keys.includes(name));
      }
    }),
    { numRuns: 50 },
  );
});

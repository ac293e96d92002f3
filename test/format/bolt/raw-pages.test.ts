import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { PAGE_HEADER } from '../../../src/format/bolt/layout.ts';
import { elementsOf, freelistOf, RawPages } from '../../../src/format/bolt/raw-pages.ts';
import { boltFile } from '../../support/bolt-spec.ts';
import { u16At, u32At, u64At } from '../../support/damage.ts';
import { damage } from '../../support/mutate.ts';

const SIZE = 1024;
const SPEC = boltFile({
  root: 2,
  freelist: 6,
  pages: {
    2: { leaf: [{ bucket: 'b', root: 3 }] },
    3: { leaf: [['k', new Uint8Array(2100)]] },
    6: { freelist: [7] },
    7: { leaf: [['old', 'left over']] },
  },
});
const LIMITS = { pageSize: SIZE, highWaterMark: 8 };

const pagesOf = (bytes: Uint8Array): RawPages => new RawPages(new MemorySource(bytes), LIMITS);

test('reads meta, overflow, freelist and free pages', () => {
  const pages = pagesOf(SPEC);
  assert.equal(pages.pagesInFile, 8);
  assert.equal(pages.read(1).flags, 4);
  assert.equal(pages.read(3).size, 3 * SIZE);
  assert.deepEqual([...freelistOf(pages.read(6)).ids()], [7n]);
  const [left] = elementsOf(pages.read(7));
  assert.equal(Buffer.from(left!.value).toString(), 'left over');
  assert.equal(pages.header(3).overflow, 2);
  assert.equal(pages.header(0).flags, 4);
});

test("rejects an invalid page and includes bbolt's message", () => {
  const at = (patch: ReturnType<typeof u16At>): RawPages =>
    pagesOf(damage(SPEC, { what: '', patches: [patch] }));
  assert.throws(() => pagesOf(SPEC).read(4), {
    code: 'bolt.page.id',
    upstream: 'error: invalid value due to unexpected Page id: 0 != 4',
  });
  assert.throws(() => at(u32At(3 * SIZE + 12, 0xffffffff)).read(3), {
    code: 'bolt.page.overflow',
    upstream: /^error: invalid value, Page claims to have 4294967295 overflow pages \(>=hwm=8\)/,
  });
  assert.throws(() => at(u32At(7 * SIZE + 12, 2)).read(7), { code: 'bolt.page.bounds', upstream: 'EOF' });
  assert.throws(() => pagesOf(SPEC).read(8), { code: 'bolt.page.bounds', upstream: 'EOF' });
  assert.equal(at(u64At(3 * SIZE, 9)).readAlone(3).size, SIZE);
});

test('clips elements and ids that extend beyond the page', () => {
  const patches = [
    u16At(2 * SIZE + 10, 0xfffe),
    u32At(2 * SIZE + 16 + 4, 0xffffff00),
    u16At(6 * SIZE + 10, 0xffff),
  ];
  const pages = pagesOf(damage(SPEC, { what: '', patches }));
  const elements = [...elementsOf(pages.read(2))];
  assert.equal(elements.length, (SIZE - PAGE_HEADER.size) / 16);
  assert.ok(elements[0]!.isOutside);
  assert.equal(elements[0]!.key.length, 0);
  const freelist = freelistOf(pages.read(6));
  assert.equal(freelist.count, 7);
  assert.equal([...freelist.ids()].length, 7);
});

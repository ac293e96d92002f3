import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { annotatePage, type Note } from '../../../src/format/bolt/annotate.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { Page } from '../../../src/format/bolt/page.ts';
import { RawPages } from '../../../src/format/bolt/raw-pages.ts';
import * as fc from '../../support/fast-check.ts';
import { readFixture, VERSIONS } from '../../support/fixtures.ts';

const SOUND = [
  ...VERSIONS.map((version) => readFixture(`snap/snap-${version}.db`)),
  readFixture('bbolt/nested.db'),
  readFixture('bbolt/init.db'),
  ...[1024, 65536].map((size) => gunzipSync(readFixture(`bbolt/ps${size}.db.gz`))),
];

test('annotates each byte of every page once, in order', () => {
  for (const bytes of SOUND) {
    const source = new MemorySource(bytes);
    const { live } = new BoltFile(source);
    const pages = new RawPages(source, live);
    for (let id = 0; id < live.highWaterMark;) {
      const { flags, overflow } = pages.header(id);
      if (flags === 0 || pages.header(id).id !== BigInt(id)) {
        id++;
        continue;
      }
      const page = pages.read(id);
      let at = page.offset;
      for (const { offset, size, bytes: shown } of annotatePage(page)) {
        assert.equal(offset, at, `page ${id}`);
        assert.ok(Buffer.from(shown).equals(bytes.subarray(offset, offset + shown.length)));
        assert.ok(shown.length <= size);
        at += size;
      }
      assert.equal(at, page.offset + page.size);
      id += overflow + 1;
    }
  }
});

function pageOf(bytes: Uint8Array): Page {
  const page = new Page();
  page.place(bytes, new Uint32Array(bytes.buffer), 0, bytes.length);
  return page;
}

test('annotates arbitrary bytes', async () => {
  const header = fc.record({
    flags: fc.constantFrom(1, 2, 4, 16, 7),
    count: fc.constantFrom(0, 1, 3, 0xfffe, 0xffff),
    rest: fc.uint8Array({ minLength: 1008, maxLength: 1008 }),
  });
  await fc.assert(
    fc.property(header, ({ flags, count, rest }) => {
      const bytes = new Uint8Array(1024);
      bytes.set(rest, 16);
      const view = new DataView(bytes.buffer);
      view.setUint16(8, flags, true);
      view.setUint16(10, count, true);
      for (const { offset, bytes: shown } of annotatePage(pageOf(bytes)))
        assert.ok(offset >= 0 && offset + shown.length <= 1024);
    }),
    { numRuns: 300 },
  );
});

test('marks format violations at the affected field', () => {
  const bytes = Uint8Array.from(readFixture('bbolt/nested.db'));
  const find = (id: number, field: string): Note => {
    const page = new RawPages(new MemorySource(bytes), { pageSize: 4096, highWaterMark: 12 }).readAlone(id);
    return [...annotatePage(page)].find((note) => note.field === field)!;
  };
  assert.equal(find(0, 'checksum').meaning, 'matches the content');
  bytes[16 + 8]! ^= 1;
  assert.match(find(0, 'checksum').meaning, /^the content hashes to 0x/);
  bytes[7 * 4096] = 3;
  assert.equal(find(7, 'id').meaning, 'expected 7');
  bytes[7 * 4096 + 16 + 6] = 1;
  assert.equal(find(7, '[0] key').meaning, 'lies outside the page: the element is damaged');
  // Zeros follow the last value.
  assert.equal(find(8, 'unused').meaning, 'zeros');
  bytes[9 * 4096 - 1] = 1;
  assert.equal(find(8, 'unused').meaning, 'left over from what the page was before, or damage');
});

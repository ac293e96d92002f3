import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { RowsView } from '../../../src/server/backend/views.ts';
import type { Pair } from '../../../src/store/backend/backend.ts';
import { contentOfSource, fileOfView } from '../../support/database-content.ts';

const OPTIONS = { name: 'some.db', buckets: ['key'], close() {} };

/** Returns a view with these rows in bucket `key`. */
function viewOf(scan: () => Iterable<Pair>): RowsView {
  return new RowsView({ get: () => undefined, scan }, OPTIONS);
}

function* rowsOf(count: number, valueSize: number): Generator<Pair> {
  const key = Buffer.alloc(4);
  const value = new Uint8Array(valueSize);
  for (let i = 0; i < count; i++) {
    key.writeUInt32BE(i);
    yield { key, value };
  }
}

test('fails if the rows change between the two passes', async () => {
  let count = 1000;
  const view = viewOf(() => rowsOf(count, 200));
  const { sizeBytes, chunks } = await view.openFile(new Pacer());
  count = 900;
  let sentBytes = 0;
  assert.throws(
    () => {
      for (const chunk of chunks) sentBytes += chunk.length;
    },
    { code: 'backup.changing', message: /wrote to some\.db$/ },
  );
  assert.ok(sentBytes < sizeBytes);
});

test('produces a valid file from rows of any size', async () => {
  const sizes = [10, 300_000, 0, 131_072, 5, 5, 126_900, 127_000, 1_000_000, 4000, 4000];
  const rows = sizes.map((size, i) => ({
    key: Buffer.from(`k${i + 10}`),
    value: Buffer.alloc(size, i + 65),
  }));
  const content = contentOfSource(await fileOfView(viewOf(() => rows)));
  const expected = rows.map(({ key, value }) => [key.toString(), value.toString()] as const);
  assert.deepEqual(content, new Map([['key', new Map(expected)]]));
});

test('yields to the event loop between many small rows', async () => {
  class AskedPacer extends Pacer {
    askedCount = 0;

    override isDue(): boolean {
      this.askedCount++;
      return false;
    }
  }
  const count = 50_000;
  const pacer = new AskedPacer();
  const { chunks } = await viewOf(() => rowsOf(count, 10)).openFile(pacer);
  assert.ok(pacer.askedCount >= count / 1000, `asked ${pacer.askedCount} times`);
  for (const { length } of chunks) assert.ok(length <= 128 << 10, `${length} bytes at once`);
});

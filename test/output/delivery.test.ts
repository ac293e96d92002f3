import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Write } from '../../src/format/archive/writer.ts';
import { plainContext } from '../../src/context.ts';
import { deliver } from '../../src/output/delivery.ts';

async function countNotices(unpackedBytes: number): Promise<number> {
  let count = 0;
  const content = {
    unpackedBytes,
    send: async (write: Write) => write(new Uint8Array(100)),
    async verify() {},
  };
  await deliver({ write() {} }, content, plainContext({ notice: () => void count++ }));
  return count;
}

test('warns about an output that exceeds the limit on the compression ratio', async () => {
  assert.deepEqual([await countNotices(2 ** 30), await countNotices(2 ** 30 + 1)], [0, 1]);
});

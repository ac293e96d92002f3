import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectGarbage } from '../../../src/base/bytes/garbage.ts';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { ENTRY_WORDS, WORD } from '../../../src/store/mvcc/key-entry.ts';
import { SpilledKeys } from '../../../src/store/mvcc/spilled-keys.ts';

const [KEY_COUNT, KEY_BYTES] = [200, 100_000];

/** Returns a key that differs from the others only in one byte. */
const keyOf = (number: number, at: number): Buffer => Buffer.alloc(KEY_BYTES, 'k').fill(number, at, at + 1);

function* entriesOf(differingAt: number) {
  const words = new Uint32Array(ENTRY_WORDS);
  words[WORD.size] = KEY_BYTES;
  for (let number = 0; number < KEY_COUNT; number++)
    yield { words, floats: new Float64Array(words.buffer), at: 0, key: keyOf(number, differingAt) };
}

for (const differingAt of [3, 50_000])
  test(`finds long keys that differ at byte ${differingAt}, and keeps none in memory`, (t) => {
    const spilled = new SpilledKeys(realDisk());
    t.after(() => spilled.close());
    const heldBytes = (): number => (collectGarbage(), process.memoryUsage().arrayBuffers);
    const before = heldBytes();
    spilled.add(entriesOf(differingAt));
    assert.ok(heldBytes() - before < (KEY_COUNT * KEY_BYTES) / 4);
    for (const number of [0, 1, 77, KEY_COUNT - 1]) {
      const [first] = spilled.runs(keyOf(number, differingAt))[0]!;
      assert.equal(first!.key[differingAt], number);
    }
  });

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource, readAt } from '../../../src/base/fs/source.ts';
import { beforeCutWrite, cutWriteAt } from '../../../src/format/level/last-write.ts';
import { logOf } from '../../support/level-spec.ts';

const RECORDS = [200, 200, 400].map((size, i) => Buffer.alloc(size, i + 1));
const whole = logOf(RECORDS);
const before = logOf(RECORDS.slice(0, -1));

/** Returns the log as if the bytes in `[start, end)` had never reached the disk. */
function without(start: number, end: number): Buffer {
  const bytes = Buffer.from(whole);
  return bytes.fill(0, start, end);
}

test('finds the start of the last write, whichever of its sectors are missing', () => {
  const cases: Array<[what: string, bytes: Uint8Array]> = [
    ['its start is missing', without(before.length, 512)],
    ['its middle is missing', without(600, 700)],
    ['its end is missing', without(512, whole.length)],
    ['the file ends in it', whole.subarray(0, 600)],
  ];
  for (const [what, bytes] of cases) {
    const source = new MemorySource(bytes);
    assert.equal(cutWriteAt(source), before.length, what);
    const left = beforeCutWrite(source);
    assert.ok(Buffer.from(readAt(left, 0, left.size)).equals(before), what);
  }
});

test('ignores an intact log and damage before the last write', () => {
  for (const bytes of [whole, before, new Uint8Array(), without(250, 260)]) {
    const source = new MemorySource(bytes);
    assert.equal(cutWriteAt(source), undefined);
    assert.equal(beforeCutWrite(source), source);
  }
});

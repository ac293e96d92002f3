import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { Writer } from '../../../src/base/bytes/writer.ts';
import { RECORD_TYPE } from '../../../src/format/wal/layout.ts';
import { findFrame } from '../../../src/format/wal/resync.ts';
import { encodeRecord } from '../../../src/format/wal/writer.ts';
import { cpuMs, isFull } from '../../support/tier.ts';

/** Builds `count` records after `lead` bytes of noise, and returns the offsets of their frames. */
function build(lead: number, count: number): { bytes: Uint8Array; offsets: number[] } {
  const writer = new Writer();
  for (let i = 0; i < lead; i++) writer.u8((i * 7 + 3) & 0xff);
  const offsets: number[] = [];
  let crc = 12345;
  for (let i = 0; i < count; i++) {
    offsets.push(writer.size);
    crc = encodeRecord(writer, { type: RECORD_TYPE.entry, data: new Uint8Array(50 + i).fill(i), crc });
  }
  return { bytes: writer.finish(), offsets };
}

test('finds the next frame from any start offset', () => {
  const { bytes, offsets } = build(64, 5);
  const source = new MemorySource(bytes);
  assert.equal(findFrame(source, 0), offsets[0]);
  assert.equal(findFrame(source, offsets[0]! + 1), offsets[1]);
  assert.equal(findFrame(source, offsets[4]!), offsets[4]);
  assert.equal(findFrame(source, offsets[4]! + 1), undefined);
  assert.equal(findFrame(source, bytes.length), undefined);
});

test('finds a frame far from the start offset', () => {
  const { bytes, offsets } = build(3 << 20, 2);
  assert.equal(findFrame(new MemorySource(bytes), 8), offsets[0]);
});

test('skips a record whose successor does not continue its CRC', () => {
  const { bytes, offsets } = build(0, 3);
  bytes[offsets[1]! + 30]! ^= 1;
  assert.equal(findFrame(new MemorySource(bytes), 0), offsets[1]);
});

test('gives up after many false frames', () => {
  const { bytes } = build(0, 1);
  const frame = bytes.slice();
  frame[frame.length - 1] = 1;
  const many = Buffer.concat(Array.from({ length: 3000 }, () => frame));
  const started = cpuMs();
  assert.equal(findFrame(new MemorySource(Buffer.concat([many, build(0, 3).bytes])), 0), undefined);
  if (isFull) assert.ok(cpuMs() - started < 5000);
});

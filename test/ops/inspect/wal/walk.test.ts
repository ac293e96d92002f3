import assert from 'node:assert/strict';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import type { Finding } from '../../../../src/errors.ts';
import { ToolError } from '../../../../src/errors.ts';
import { FrameBuffer } from '../../../../src/format/wal/frames.ts';
import { plainContext } from '../../../../src/ops/context.ts';
import { openLog, walkLog } from '../../../../src/ops/inspect/wal/walk.ts';
import { SEGMENT_0 } from '../../../check/directories.ts';
import { scratch } from '../../../support/scratch.ts';

const ENTRIES = 40_000;
const FILE_SIZE = 64_000_000;

/**
 * Worker that writes a segment in whole pages like etcd, so that a record may be partly written. It stalls once, as on a
 * busy machine. After the last page it repeats the last byte, so that the file never stops changing.
 */
const WRITER = `
const { openSync, writeSync } = require('node:fs');
const { parentPort, workerData: { path, bytes, start, writes } } = require('node:worker_threads');
const fd = openSync(path, 'r+');
parentPort.postMessage('started');
for (let at = start, turn = 0; ; turn++) {
  at += writeSync(fd, bytes, at, Math.min(bytes.length - at, 4096 * (1 + turn % 3)), at);
  if (at === bytes.length) {
    at--;
    parentPort.postMessage('complete');
  }
  Atomics.add(writes, 0, 1);
  Atomics.notify(writes, 0);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, turn === 5 ? 200 : 0.2);
}
`;

/** Blocks until the writer has begun and finished another write. */
function awaitWrite(writes: Int32Array): void {
  const first = Atomics.load(writes, 0);
  for (let seen = first; seen < first + 2; seen = Atomics.load(writes, 0))
    assert.notEqual(Atomics.wait(writes, 0, seen, 60_000), 'timed-out');
}

test('reads a growing WAL without wrong entries or false findings', async (t) => {
  const frames = new FrameBuffer({ zeros: 'write', crc: 0 });
  frames.crcRecord().metadata({ nodeId: 1n, clusterId: 2n }).snapshot({ index: 0, term: 0 });
  for (let index = 1; index <= ENTRIES; index++) {
    frames.entry({ type: 0, term: 1, index, data: Buffer.alloc(index % 300, 0x61) });
    if (index % 3 === 0) frames.state({ term: 1, vote: 1n, commit: index });
  }
  const directory = scratch(t);
  const path = join(directory, SEGMENT_0);
  const start = 4096 * 25;
  writeFileSync(path, frames.view().subarray(0, start));
  truncateSync(path, FILE_SIZE);
  const bytes = frames.view().slice();
  const writes = new Int32Array(new SharedArrayBuffer(4));
  const writer = new Worker(WRITER, { eval: true, workerData: { path, bytes, start, writes } });
  t.after(() => writer.terminate());
  await new Promise((resolve) => writer.once('message', resolve));
  let isWriting = true;
  writer.once('message', () => (isWriting = false));

  const counts: number[] = [];
  let changes = 0;
  for (let turn = 0; isWriting && turn < 60; turn++) {
    const found: Finding[] = [];
    const options = { label: '', findings: (one: Finding) => found.push(one), hasRecords: turn % 2 === 0 };
    let last = 0;
    let isFirst = true;
    try {
      await walkLog(openLog(directory), options, plainContext(), (event) => {
        // Without a write during the walk, a partial record is a torn record, and the walk must report it.
        if (isFirst) awaitWrite(writes);
        isFirst = false;
        if (event.kind === 'record') assert.equal(event.record.fault, undefined);
        if (event.kind === 'entry') assert.equal(event.index, ++last);
      });
      counts.push(last);
    } catch (error) {
      assert.ok(error instanceof ToolError, String(error));
      assert.equal(error.code, 'backup.changing');
      changes++;
    }
    assert.deepEqual(found, []);
  }
  assert.ok(counts.length > changes, `shown ${counts.length} times, changed ${changes} times`);
  assert.deepEqual(
    counts,
    counts.toSorted((a, b) => a - b),
  );
});

test('rejects a directory without segments', (t) => {
  assert.throws(() => openLog(scratch(t)), { code: 'wal.sequence', hint: /--wal-dir/ });
});

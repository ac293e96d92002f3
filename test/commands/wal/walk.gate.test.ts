import assert from 'node:assert/strict';
import { closeSync, openSync, truncateSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { ToolError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { openWal, walkWal } from '../../../src/commands/wal/walk.ts';
import { FrameBuffer } from '../../../src/server/raft-log/frames.ts';
import { SEGMENT_0 } from '../../check/directories.ts';
import { scratch } from '../../support/scratch.ts';

const ENTRIES = 40_000;
const FILE_SIZE = 64_000_000;

const PAGE = 4096;

test('reads a growing WAL without wrong entries or false findings', async (t) => {
  const frames = new FrameBuffer({ zeros: 'write', crc: 0 });
  frames.crcRecord().metadata({ nodeId: 1n, clusterId: 2n }).snapshot({ index: 0, term: 0 });
  for (let index = 1; index <= ENTRIES; index++) {
    frames.entry({ type: 0, term: 1, index, data: Buffer.alloc(index % 300, 0x61) });
    if (index % 3 === 0) frames.state({ term: 1, vote: 1n, commit: index });
  }
  const directory = scratch(t);
  const path = join(directory, SEGMENT_0);
  const start = PAGE * 25;
  writeFileSync(path, frames.view().subarray(0, start));
  truncateSync(path, FILE_SIZE);
  const bytes = frames.view().slice();
  const fd = openSync(path, 'r+');
  t.after(() => closeSync(fd));
  let end = start;
  // Like etcd, write whole pages, so that the last record may be incomplete.
  const append = (pages: number): void => {
    end += writeSync(fd, bytes, end, Math.min(bytes.length - end, pages * PAGE), end);
  };

  const counts: number[] = [];
  let changes = 0;
  for (let turn = 0; end < bytes.length; turn++) {
    const found: Finding[] = [];
    const options = { label: '', findings: (one: Finding) => found.push(one), hasRecords: turn % 2 === 0 };
    let last = 0;
    let isFirst = true;
    try {
      await walkWal(openWal(directory), options, plainContext(), (event) => {
        // Without a write during the walk, a partial record is a torn record, and the walk must report it.
        if (isFirst) append(100 + turn);
        isFirst = false;
        if (event.kind === 'record') assert.equal(event.record.fault, undefined);
        if (event.kind !== 'entry') return;
        assert.equal(event.index, ++last);
        // In every third walk, the writer also appends behind the bytes that the reader has buffered.
        if (turn % 3 === 2 && last % 500 === 0) append(1 + (last % 3));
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
  assert.throws(() => openWal(scratch(t)), { code: 'wal.sequence', hint: /--wal-dir/ });
});

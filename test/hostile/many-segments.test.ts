/** A WAL with more segments than a function call can take arguments. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { formatSegmentName } from '../../src/format/wal/name.ts';
import { SegmentWriter } from '../../src/format/wal/writer.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';
import { unwrapped } from '../support/text.ts';

const SEGMENT_COUNT = 200_000;

test('wal ls lists 200,000 segments', async (t) => {
  const walDir = scratch(t);
  let crc = 0;
  for (let index = 0; index < SEGMENT_COUNT; index++) {
    const path = join(walDir, formatSegmentName({ sequence: index, index }));
    const writer = SegmentWriter.create(UNSYNCED_DISK, path, { zeros: 'write', preallocateBytes: 0, crc });
    writer.metadata({ nodeId: 1n, clusterId: 1n }).snapshot({ index, term: 2 });
    writer.state({ term: 2, vote: 1n, commit: index }).close();
    crc = writer.crc;
  }
  const { exitCode, stdout, stderr } = await runCommand(['wal', 'ls', walDir]);
  assert.deepEqual([exitCode, stderr], [0, '']);
  assert.match(unwrapped(stdout.slice(0, 300)), /last raft snapshot at 199999/);
  assert.equal(stdout.split('.wal ').length - 1, SEGMENT_COUNT);
});

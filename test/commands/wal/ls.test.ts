import assert from 'node:assert/strict';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { formatSegmentName } from '../../../src/format/wal/name.ts';
import { SegmentWriter } from '../../../src/format/wal/writer.ts';
import { walLs } from '../../../src/commands/wal/ls-command.ts';
import { scratch } from '../../support/scratch.ts';

/** Writes segments of ten entries each, starting at index 1. */
function writeSegments(directory: string, count: number, snapshotAt: number): void {
  let crc = 0;
  for (let sequence = 0; sequence < count; sequence++) {
    const first = sequence * 10 + 1;
    const path = join(directory, formatSegmentName({ sequence, index: sequence === 0 ? 0 : first }));
    const writer = SegmentWriter.create(realDisk(), path, { zeros: 'write', crc });
    writer.metadata({ nodeId: 7n, clusterId: 8n });
    for (let index = first; index < first + 10; index++) writer.entry({ index, term: 1 + sequence, type: 0 });
    if (sequence === count - 1) writer.snapshot({ index: snapshotAt, term: 2 });
    writer.state({ term: 1 + sequence, vote: 7n, commit: first + 9 });
    writer.close();
    crc = writer.crc;
  }
}

test('lists the contents of each segment and marks those that a server would purge', async (t) => {
  const directory = scratch(t);
  writeSegments(directory, 8, 25);
  writeFileSync(join(directory, '0.tmp'), 'x'.repeat(100));
  mkdirSync(join(directory, 'lost+found'));
  const report = await walLs(directory);
  assert.deepEqual([report.commitIndex, report.snapshotIndex, report.segments.length], [80, 25, 8]);
  const { firstIndex, lastIndex, firstTerm, lastTerm } = report.segments[2]!;
  assert.deepEqual([firstIndex, lastIndex, firstTerm, lastTerm], [21, 30, 3, 3]);
  // A server keeps the last five segments, and every segment from the snapshot on.
  assert.deepEqual(
    report.segments.map(({ purgeable }) => purgeable),
    [true, true, false, false, false, false, false, false],
  );
  assert.deepEqual(report.otherFiles, [
    { name: '0.tmp', kind: 'next-segment', sizeBytes: 100 },
    { name: 'lost+found', kind: 'foreign', sizeBytes: statSync(join(directory, 'lost+found')).size },
  ]);
});

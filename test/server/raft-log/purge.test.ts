import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { ToolError } from '../../../src/errors.ts';
import { formatSnapName } from '../../../src/format/snap/file.ts';
import { formatSegmentName } from '../../../src/format/wal/name.ts';
import { oldSnapshots, purgeLog } from '../../../src/server/raft-log/purge.ts';
import { scratch } from '../../support/scratch.ts';

const segment = (sequence: number, index: number): string => formatSegmentName({ sequence, index });
const snapshot = (index: number): string => formatSnapName({ term: 2, index });
/** Seven segments with a hundred entries each. */
const SEGMENTS = Array.from({ length: 7 }, (_, i) => segment(i, i === 0 ? 0 : i * 100 + 1));

test('keeps the newest snapshots and received databases that are still needed', () => {
  const names = [100, 200, 300].map(snapshot);
  const received = ['00000000000000c8.snap.db', '000000000000012c.snap.db'];
  assert.deepEqual(oldSnapshots([...names, ...received, 'db'], { snapshotsMax: 2, released: 300 }), [
    names[0],
    received[0],
  ]);
  assert.deepEqual(oldSnapshots(names, { snapshotsMax: 0, released: 300 }), []);
});

test('stops at a segment that cannot be removed, so that no gap results', (t) => {
  const root = scratch(t);
  const [walDir, snapDir] = [join(root, 'wal'), join(root, 'snap')];
  mkdirSync(walDir);
  mkdirSync(snapDir);
  for (const name of SEGMENTS) writeFileSync(join(walDir, name), '');
  for (const index of [100, 200, 300]) writeFileSync(join(snapDir, snapshot(index)), '');
  const real = realDisk();
  const disk = {
    ...real,
    remove(path: string): void {
      if (path.endsWith(SEGMENTS[1]!)) throw new ToolError('io.permission', 'remove: permission denied');
      real.remove(path);
    },
  };
  const said: string[] = [];
  const tell = (_: object, message: string): void => void said.push(message);
  const log = { debug: tell, info: tell, warn: tell, error: tell };
  const purged = purgeLog({ disk, walDir, snapDir, log, snapshotsMax: 2, walsMax: 2, released: 650 });
  assert.deepEqual(purged, { snapshots: [snapshot(100)], segments: [SEGMENTS[0]] });
  assert.deepEqual(readdirSync(walDir), SEGMENTS.slice(1));
  assert.deepEqual(said, ['purged', 'purged', 'failed to purge file']);
});

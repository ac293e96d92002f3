import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { chooseMemberFiles, listLaterSnaps, type WalSummary } from '../../src/datadir/needed-files.ts';
import { snapBytes } from '../../src/datadir/snap-file.ts';
import { formatSnapName, receivedName } from '../../src/format/snap/file.ts';
import type { Segment } from '../../src/format/wal/reader.ts';
import { scratch } from '../support/scratch.ts';

const snapName = (index: number): string => formatSnapName({ index, term: 2 });

function snapDirWith(t: TestContext, snaps: readonly number[], received: readonly number[] = []): string {
  const snapDir = scratch(t);
  for (const index of snaps) {
    const snapshot = { index, term: 2, confState: { voters: [1n] }, data: Buffer.from('{}') };
    writeFileSync(join(snapDir, snapName(index)), snapBytes(snapshot, 'write'));
  }
  for (const index of received) writeFileSync(join(snapDir, receivedName(index)), '');
  return snapDir;
}

test('chooses the newest snapshot that etcd can start from, and the segments from it and from the database', (t) => {
  const usual = {
    snaps: [15, 30],
    received: [],
    begins: [0, 10, 20, 30, 40],
    commit: 45,
    consistentIndex: 45,
  };
  for (const [over, snaps, firstBegin] of [
    [{}, [snapName(30)], 30],
    [{ consistentIndex: 30, commit: 30, received: [30] }, [snapName(30)], 30],
    [{ consistentIndex: undefined }, [snapName(30)], 30],
    [{ consistentIndex: 30 }, [snapName(30)], 30],
    [{ consistentIndex: 29 }, [snapName(15)], 10],
    [{ commit: 29 }, [snapName(15)], 10],
    [{ consistentIndex: 29, received: [30] }, [snapName(30), receivedName(30)], 20],
    [{ snaps: [15, 42] }, [snapName(15)], 10],
    [{ snaps: [] }, [], 0],
    [{ snaps: [], begins: [10, 20, 30, 40] }, [], 30],
    [{ snaps: [], begins: [10, 20, 30, 40], consistentIndex: 5 }, [], 10],
  ] as const) {
    const { begins, commit, consistentIndex, ...files } = { ...usual, ...over };
    const chosen = chooseMemberFiles({
      snapDir: snapDirWith(t, files.snaps, files.received),
      segments: begins.map((index) => ({ index }) as Segment),
      log: { records: [15, 30].map((index) => ({ index, term: 2 })), commit } as WalSummary,
      consistentIndex,
    });
    assert.deepEqual(
      [chosen.snaps, chosen.segments.map(({ index }) => index)],
      [snaps, begins.filter((begin) => begin >= firstBegin)],
      JSON.stringify(over),
    );
  }
});

test('lists the snapshots beyond the WAL, and the received databases beyond the own one', (t) => {
  const snapDir = snapDirWith(t, [30, 31], [20, 21]);
  assert.deepEqual(listLaterSnaps(snapDir, { consistentIndex: 20, lastIndex: 30 }), [
    snapName(31),
    receivedName(21),
  ]);
});

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Directory, predictStart } from '../../src/datadir/start.ts';
import { VERSIONS } from '../../src/store/versions.ts';

/** A healthy member with a snapshot at 21, in the WAL and in snap/, and all entries applied. */
const SOUND: Directory = {
  segments: [{ sequence: 0, index: 0 }],
  records: [
    { term: 0, index: 0 },
    { term: 2, index: 21 },
  ],
  commit: 40,
  snaps: [{ term: 2, index: 21 }],
  lastIndex: 40,
  consistentIndex: 40,
  snapNames: ['0000000000000002-0000000000000015.snap', 'db'],
};

/** Index of the starting snapshot, or the expected obstacle. */
type Outcome = number | RegExp;

function assertStarts(directory: Partial<Directory>, outcomes: readonly Outcome[]): void {
  for (const [i, version] of VERSIONS.entries()) {
    const { index, obstacle } = predictStart(version, { ...SOUND, ...directory });
    const expected = outcomes[outcomes.length === 1 ? 0 : i]!;
    if (typeof expected === 'number')
      assert.deepEqual([index, obstacle], [expected, undefined], `etcd ${version}`);
    else assert.match(obstacle ?? `starts at ${index}`, expected, `etcd ${version}`);
  }
}

type Case = [what: string, directory: Partial<Directory>, ...outcomes: Outcome[]];

function describeCases(what: string, cases: readonly Case[]): void {
  describe(what, () => {
    for (const [name, directory, ...outcomes] of cases) test(name, () => assertStarts(directory, outcomes));
  });
}

const LATER = { segments: [{ sequence: 1, index: 15 }], records: [{ term: 2, index: 21 }] };

describeCases('the snapshot to start from', [
  ['uses the snapshot that has both a file and a record', {}, 21],
  ['without .snap, 3.7 uses the record and the others start at the beginning', { snaps: [] }, 0, 0, 0, 21],
  [
    'cannot read across the gap that the leader has left with a lost .snap',
    { snaps: [], firstIndex: 22 },
    ...Array.from({ length: 3 }, () => /from index 0, but entry 21 is missing/),
    21,
  ],
  ['starts at the beginning without a record', { records: [{ term: 0, index: 0 }] }, 0],
  ['ignores a .snap of another term', { snaps: [{ term: 3, index: 21 }] }, 0, 0, 0, 21],
  [
    'uses an older .snap if the newer one has no record',
    {
      snaps: [
        { term: 2, index: 30 },
        { term: 2, index: 21 },
      ],
    },
    21,
  ],
  ['ignores an uncommitted record', { commit: 20, lastIndex: 20 }, 0],
  [
    '3.7 takes the last record, the others the newest .snap',
    { records: [...SOUND.records, { term: 2, index: 35 }] },
    21,
    21,
    21,
    35,
  ],
  [
    'starts an empty WAL at the beginning',
    { records: [{ term: 0, index: 0 }], snaps: [], commit: 0, lastIndex: 0, consistentIndex: 0 },
    0,
  ],
]);

describeCases('the log', [
  ['accepts a WAL that begins at the snapshot', { ...LATER, segments: [{ sequence: 3, index: 21 }] }, 21],
  [
    'rejects a WAL that begins after the snapshot',
    { ...LATER, segments: [{ sequence: 3, index: 22 }] },
    /from index 21, but the oldest segment begins at 22/,
  ],
  [
    'a purged WAL without a .snap',
    { ...LATER, snaps: [] },
    /from index 0, but the oldest segment begins at 15/,
    /from index 0/,
    /from index 0/,
    21,
  ],
  ['a WAL without the record at index 0', { records: [], snaps: [] }, /no record of the snapshot at 0/],
  [
    'rejects a WAL that ends before its commit index',
    { commit: 41 },
    /committed up to entry 41, but ends at 40/,
  ],
  [
    'accepts a short WAL if the snapshot reaches the commit index',
    { commit: 21, lastIndex: 0, consistentIndex: 21 },
    21,
  ],
  ['no segments', { segments: [] }, /oldest segment begins at none/],
]);

describeCases('the database', [
  ['a database at the snapshot', { consistentIndex: 21 }, 21],
  [
    'a database behind the snapshot',
    { consistentIndex: 20 },
    /snapshot is at 21, but the database only reaches 20, and 0000000000000015\.snap\.db is missing/,
  ],
  [
    'a database behind the snapshot, with a received database',
    { consistentIndex: 20, snapNames: ['0000000000000015.snap.db'] },
    21,
  ],
  ['without any applied entry', { consistentIndex: undefined }, /the database shows no applied entry/],
]);

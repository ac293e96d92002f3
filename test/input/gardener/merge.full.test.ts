import assert from 'node:assert/strict';
import { readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { plainContext } from '../../../src/input/context.ts';
import { compareMembers } from '../../../src/ops/inspect/compare.ts';
import { recover } from '../../../src/ops/recover.ts';
import { restoreSnapshot } from '../../../src/ops/snapshot/restore.ts';
import { BUMP_MARGIN } from '../../../src/ops/snapshot/restore/bump.ts';
import { verifySnapshot } from '../../../src/ops/snapshot/verify.ts';
import type { Until } from '../../../src/state/until.ts';
import {
  buildDatabase,
  compactedAt,
  leaseRow,
  metaRows,
  put,
  sealed,
  text,
} from '../../store/database-builder.ts';
import { tarOf } from '../../support/archives.ts';
import { changeValue } from '../../support/backup-series.ts';
import { differingRows, readDatabaseRows } from '../../support/database-rows.ts';
import {
  deltaOf,
  EPOCH_SECONDS,
  type Files,
  gardenerName,
  type TestEvent,
  verifyAll,
  writeFiles,
} from '../../support/layouts.ts';
import { scratch } from '../../support/scratch.ts';

const context = plainContext();

/** Revision N creates the key `kN`. */
function eventAt(revision: number, value = 'payload'): TestEvent {
  return {
    key: text(`k${revision}`),
    value: text(value),
    createRevision: revision,
    modRevision: revision,
    version: 1,
  };
}

const restoredEventAt = (revision: number): TestEvent => ({
  ...eventAt(revision, 'x'),
  timeSeconds: 100_000 + revision,
});

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);
const recordsTo = (last: number) => range(2, last).map((main) => put(main, `k${main}`, { value: 'payload' }));

function full(revision: number, change = (bytes: Buffer): Uint8Array => bytes): Files {
  const bytes = Buffer.from(sealed(buildDatabase({ records: recordsTo(revision) })));
  return { [gardenerName('Full', 0, revision, '.gz')]: gzipSync(change(bytes)) };
}

function compacted(revision: number): Files {
  const buckets = { meta: compactedAt({ scheduled: revision, finished: revision }) };
  return {
    [gardenerName('Full', 0, revision)]: sealed(buildDatabase({ records: recordsTo(revision), buckets })),
  };
}

function delta(first: number, last: number, events = range(first, last).map((one) => eventAt(one))): Files {
  return { [gardenerName('Incr', first, last)]: deltaOf(events) };
}

const cut = (files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, bytes]) => [name, bytes.subarray(0, -9)]));
const folderOf = (t: TestContext, ...files: Files[]): string =>
  writeFiles(scratch(t), Object.assign({}, ...files));
const at = (revision: number): Until => ({ timeMs: (EPOCH_SECONDS + revision) * 1000 + 500 });

const renamed = (files: Files, from: RegExp, to: string): Files =>
  Object.fromEntries(Object.entries(files).map(([name, bytes]) => [name.replace(from, to), bytes]));

/** Moves the times in the names forward. */
const later = (files: Files): Files => renamed(files, /-17724/, '-17725');

/** Returns the delta of a second sidecar, which has received the same events later. */
function repeated(first: number, last: number): Files {
  const events = range(first, last).map((one) => ({ ...eventAt(one), timeSeconds: 100_000 + one }));
  return later(delta(first, last, events));
}

/** Turns each file into the first chunk of its upload. */
const chunked = (files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, bytes]) => [`${name}/0000000001`, bytes]));

type Row = readonly [title: string, files: Files[], verify: string, recovered: string, until?: Until];
const ROWS: readonly Row[] = [
  ['overlapping deltas', [full(5), delta(4, 7), delta(6, 9), delta(10, 12)], 'good', 'CONSISTENT 12'],
  [
    'a delta with a longer name',
    [full(5), { [gardenerName('Incr', 6, 6, ' (1)')]: deltaOf([eventAt(6)]) }],
    'good',
    'CONSISTENT 6',
  ],
  [
    'a revision twice in one delta',
    [
      full(5),
      delta(
        6,
        7,
        [6, 6, 7].map((one) => eventAt(one)),
      ),
    ],
    'good',
    'CONSISTENT 7',
  ],
  [
    'a transaction that changes a key twice',
    [
      full(5),
      delta(6, 7, [
        { key: text('k5'), modRevision: 6 },
        { ...eventAt(6), key: text('k5') },
        eventAt(6),
        eventAt(7),
      ]),
    ],
    'good',
    'CONSISTENT 7',
  ],
  ['an unpacked delta', [full(5), renamed(delta(6, 7), /$/, '.json')], 'good', 'CONSISTENT 7'],
  [
    'a delta beyond its name',
    [full(3), delta(6, 7), delta(4, 5), later(delta(4, 5, [eventAt(8)]))],
    'damage',
    'PARTIAL 7',
  ],
  ['a missing delta', [full(5), delta(6, 7), delta(10, 12)], 'damage', 'PARTIAL 7'],
  ['an unfinished last delta', [full(5), delta(6, 7), chunked(delta(8, 9))], 'damage', 'PARTIAL 7'],
  ['an unfinished full backup', [full(5), chunked(full(9))], 'damage', 'PARTIAL 5'],
  ['an unfinished full backup after a restore', [full(5), chunked(later(full(3)))], 'damage', 'PARTIAL 5'],
  [
    'an unfinished full backup at the same revision',
    [full(5), chunked(later(full(5)))],
    'damage',
    'PARTIAL 5',
  ],
  ['a delta that rsync has not finished', [full(5), renamed(delta(6, 7), /^/, '.')], 'damage', 'PARTIAL 5'],
  [
    'an unfinished first delta after a restore',
    [delta(6, 7), later({ ...compacted(5), ...chunked(delta(6, 7)), ...delta(8, 9) })],
    'damage',
    'PARTIAL 5',
  ],
  [
    'a time before a full backup whose name is too low',
    [full(5), delta(6, 7), later(renamed(full(9), /0009-/, '0007-'))],
    'good',
    'PARTIAL 7',
    at(8),
  ],
  [
    'an unfinished full backup of a restore between the deltas',
    [full(3), delta(4, 7), later({ ...chunked(full(5)), ...delta(8, 9) })],
    'damage',
    'PARTIAL 9',
  ],
  ['an upload that was repeated', [full(5), chunked(delta(6, 7)), delta(6, 9)], 'good', 'CONSISTENT 9'],
  [
    'a temporary last delta',
    [full(5), { [gardenerName('Incr', 6, 6, '.tmp')]: deltaOf([eventAt(6)]) }],
    'damage',
    'PARTIAL 5',
  ],
  ['a repeated part of a delta', [full(3), delta(4, 9), later(delta(6, 7))], 'good', 'CONSISTENT 9'],
  [
    'a differing part of a delta',
    [full(3), delta(4, 9), later(delta(6, 6, [eventAt(6, 'x')]))],
    'damage',
    'PARTIAL 9',
  ],
  [
    'a differing part of the full backup',
    [full(5), later({ ...delta(5, 5, [eventAt(5, 'x')]), ...delta(6, 6) })],
    'damage',
    'PARTIAL 5',
  ],
  [
    'a differing row that a compaction has kept',
    [compacted(5), later(delta(4, 6, [eventAt(4, 'x'), eventAt(5), eventAt(6)]))],
    'damage',
    'PARTIAL 5',
  ],
  [
    'a newest delta below the compaction',
    [compacted(5), delta(6, 7), later(delta(2, 3))],
    'damage',
    'PARTIAL 7',
  ],
  [
    'a revision that two deltas dispute',
    [full(5), delta(6, 6), later(delta(6, 6, [eventAt(6, 'x')]))],
    'damage',
    'PARTIAL 6',
    { revision: 6 },
  ],
  [
    'a time before another history',
    [full(5), delta(6, 7), later(delta(6, 6, [{ ...eventAt(6, 'x'), timeSeconds: 99 }]))],
    'damage',
    'CONSISTENT 6',
    at(6),
  ],
  [
    'a delta that the next full backup contradicts',
    [full(3), delta(4, 6, [eventAt(4, 'x'), eventAt(5), eventAt(6)]), compacted(8)],
    'good',
    'PARTIAL 5',
    { revision: 5 },
  ],
  [
    'a time before a damaged full backup',
    [full(3), delta(4, 6), full(8, changeValue)],
    'damage',
    'CONSISTENT 5',
    at(5),
  ],
  ['a time at a full backup without deltas', [full(3), later(full(3))], 'good', 'CONSISTENT 3', at(4)],
  ['a missing first delta', [full(5), delta(10, 12)], 'damage', 'PARTIAL 5'],
  ['a cut last delta', [full(5), delta(6, 7), cut(delta(8, 9))], 'damage', 'PARTIAL 7'],
  ['a cut delta that another one covers', [full(5), cut(delta(6, 7)), delta(6, 9)], 'damage', 'CONSISTENT 9'],
  ['a cut delta before the full backup', [cut(delta(3, 4)), full(5), delta(6, 9)], 'damage', 'CONSISTENT 9'],
  ['a delta that ends before its name', [full(5), delta(6, 9, [eventAt(6)])], 'damage', 'PARTIAL 6'],
  [
    'deltas that differ',
    [full(5), delta(6, 6), delta(6, 7, [eventAt(6, 'x'), eventAt(7)])],
    'damage',
    'PARTIAL 6',
  ],
  [
    'a delta that differs from the full backup',
    [full(5), delta(5, 6, [eventAt(5, 'x'), eventAt(6)])],
    'damage',
    'PARTIAL 5',
  ],
  [
    'a delta of another history',
    [full(5), delta(6, 7, [eventAt(6), { ...eventAt(7), key: text('k2') }])],
    'damage',
    'PARTIAL 5',
  ],
  ['a changed value in the only full backup', [full(5, changeValue), delta(6, 9)], 'damage', 'PARTIAL 9'],
  [
    'a damaged full backup that deltas replace',
    [full(3), delta(4, 5), cut(full(5)), delta(6, 9)],
    'damage',
    'PARTIAL 9',
  ],
  ['a damaged full backup after a gap', [full(3), full(5, changeValue), delta(6, 9)], 'damage', 'PARTIAL 3'],
  [
    'an old delta in the place of a missing one',
    [later(full(5)), delta(6, 7), later(delta(8, 9))],
    'damage',
    'PARTIAL 5',
  ],
  [
    'the late result of a compaction job',
    [later(compacted(5)), delta(6, 7), later(delta(8, 9))],
    'good',
    'CONSISTENT 9',
  ],
  ...[4, 5].map((revision): Row => [
    `revision ${revision} of leased keys, beside the result of a compaction job without the leases`,
    [full(3), delta(4, 5, [{ ...eventAt(4), lease: 7n }, eventAt(5)]), later(compacted(5))],
    'good',
    `CONSISTENT ${revision}`,
    { revision },
  ]),
  [
    'a full backup that has overtaken a compaction job',
    [full(3), delta(4, 5), full(7), later({ ...compacted(5), ...delta(8, 9) })],
    'good',
    'CONSISTENT 9',
  ],
  ...Object.entries({
    'a cut delta': cut(delta(6, 8)),
    'a delta behind a gap': delta(7, 8),
    'an unfinished delta': chunked(delta(6, 8)),
  }).map(([title, files]): Row => [
    `a time in ${title}, before a restore`,
    [full(5), files, later({ ...full(5), ...delta(6, 9, range(6, 9).map(restoredEventAt)) })],
    title === 'a cut delta' ? 'damage' : 'good',
    'PARTIAL 5',
    at(7),
  ]),
  [
    'a restored cluster behind its old history',
    [full(9), later(full(3)), later(delta(4, 5))],
    'damage',
    'PARTIAL 5',
  ],
  [
    'an old delta that would fit a later full backup',
    [full(3), delta(4, 6), later(full(5))],
    'damage',
    'PARTIAL 5',
  ],
  [
    'old deltas beyond the backup of a restore',
    [full(9), delta(4, 9), later(full(3))],
    'damage',
    'PARTIAL 3',
  ],
  [
    'a restored cluster beyond its old history',
    [delta(4, 4, [eventAt(4, 'old')]), later(full(3)), later(delta(4, 6))],
    'good',
    'CONSISTENT 6',
  ],
  [
    'a time between a delta and the next full backup',
    [full(3), delta(4, 5), full(8)],
    'good',
    'PARTIAL 5',
    at(6),
  ],
  [
    'a revision in a delta',
    [full(3), delta(4, 6), full(8), delta(9, 12)],
    'good',
    'CONSISTENT 5',
    { revision: 5 },
  ],
  [
    'a revision that the newest full backup has compacted',
    [full(3), delta(4, 6), compacted(8), delta(9, 12)],
    'good',
    'CONSISTENT 5',
    { revision: 5 },
  ],
  [
    'a revision that no delta has',
    [full(3), delta(4, 6), full(8), delta(9, 12)],
    'good',
    'CONSISTENT 7',
    { revision: 7 },
  ],
  [
    'a revision before a gap',
    [full(5), delta(6, 7), delta(10, 12)],
    'damage',
    'CONSISTENT 7',
    { revision: 7 },
  ],
  ['a revision behind a gap', [full(5), delta(6, 7), delta(10, 12)], 'damage', 'PARTIAL 7', { revision: 11 }],
  ['a time in a delta', [full(3), delta(4, 6), full(8), delta(9, 12)], 'good', 'CONSISTENT 10', at(10)],
  [
    'a time before the newest full backup',
    [full(3), delta(4, 6), full(8), delta(9, 12)],
    'good',
    'CONSISTENT 5',
    at(5),
  ],
  [
    'a time before a repetition',
    [full(3), delta(4, 5), delta(6, 9), repeated(5, 12)],
    'good',
    'CONSISTENT 9',
    at(20),
  ],
  [
    'a time before a repetition that was stored first',
    [full(3), delta(4, 5), repeated(5, 12), renamed(delta(6, 9), /-17724/, '-17726')],
    'good',
    'CONSISTENT 9',
    at(20),
  ],
  [
    'a time that only a later delta has for its revisions',
    [full(3), delta(4, 5), repeated(5, 12), renamed(delta(8, 9), /-17724/, '-17726')],
    'good',
    'PARTIAL 5',
    at(20),
  ],
  ['a time behind a gap', [full(5), delta(6, 7), delta(10, 12)], 'damage', 'PARTIAL 7', at(11)],
];

for (const [title, files, outcome, recovered, until] of ROWS) {
  test(`${title}: ${recovered}`, async (t) => {
    const folder = folderOf(t, ...files);
    assert.equal((await verifyAll([folder])).outcome, outcome);
    const output = join(scratch(t), 'out.db');
    const { verdict, revision } = await recover([folder], { until, output }, context);
    assert.equal(`${verdict} ${revision}`, recovered);
    assert.equal((await verifySnapshot(output, {}, context)).facts.keys, revision - 1);
    if (verdict !== 'PARTIAL') return;
    const target = { dataDir: join(scratch(t), 'data') };
    await assert.rejects(restoreSnapshot(folder, { target, until }, context), { name: 'CorruptError' });
  });
}

test('reads a revision from the newest history, not from the deltas before a restore', async (t) => {
  const abandoned = delta(4, 5, [eventAt(4, 'old'), eventAt(5, 'old')]);
  const output = join(scratch(t), 'out.db');
  await recover(
    [folderOf(t, full(3), abandoned, later(full(8)))],
    { until: { revision: 5 }, output },
    context,
  );
  const records = [...readDatabaseRows(output)].filter(([name]) => name.startsWith('key/'));
  assert.deepEqual(
    records.map(([, value]) => value.includes('payload')),
    [true, true, true, true],
  );
});

test('bumps above the revisions after --until, and above those behind a gap', async (t) => {
  const last = BUMP_MARGIN + 50;
  const folder = folderOf(t, full(3), delta(4, 6), later(delta(last, last)));
  for (const options of [{ until: { revision: 5 } }, { acceptsLoss: true }]) {
    const target = { dataDir: join(scratch(t), 'data') };
    const { bump } = await restoreSnapshot(folder, { target, bump: 'auto', ...options }, context);
    assert.ok(bump!.newRevision > last);
  }
  assert.deepEqual((await recover([folder], { until: { revision: 5 } }, context)).laterPaths, [folder]);
});

test('writes the rows of a compacted cluster, and a row for each new lease', async (t) => {
  const lease = 2n ** 62n + 1n;
  const update = { ...eventAt(5, ''), key: text('k2'), createRevision: 2, version: 2, lease };
  const folder = folderOf(
    t,
    full(4),
    delta(5, 6, [update, { key: text('k3'), modRevision: 5 }, { key: text('k4'), modRevision: 6 }]),
  );
  const expected = buildDatabase({
    records: [put(5, 'k2', { value: '', createRevision: 2, version: 2, lease })],
    buckets: { meta: compactedAt({ scheduled: 6, finished: 6 }), lease: [leaseRow(lease, 3600)] },
  });
  const out = writeFiles(scratch(t), { expected });
  const { origin } = await recover([folder], { output: join(out, 'found') }, context);
  const differing = differingRows(
    readDatabaseRows(join(out, 'found')),
    readDatabaseRows(join(out, 'expected')),
  );
  assert.equal(differing.length, 1, 'only the origin record differs');
  assert.match(origin!.changes.join(), /1 lease a TTL of 3600 s/);
});

test('reads the folder from its files and from an archive', async (t) => {
  const files = { ...full(5), ...delta(6, 9) };
  const folder = folderOf(t, files);
  const paths = readdirSync(folder).map((name) => join(folder, name));
  const archive = join(folderOf(t, { 'a.tar': tarOf(files) }), 'a.tar');
  for (const operands of [paths, [archive]]) assert.equal((await recover(operands, {}, context)).revision, 9);
  const { verdict, findings } = await verifySnapshot(paths[1]!, {}, context);
  assert.equal(verdict, 'UNCHECKED');
  assert.match(findings[0]!.message, /is a delta of gardener/);
});

test('rejects deltas without a full backup, and a time before the oldest one', async (t) => {
  assert.equal((await verifyAll([folderOf(t, delta(6, 9))])).outcome, 'damage');
  await assert.rejects(recover([folderOf(t, full(5), delta(6, 9))], { until: at(1) }, context), {
    code: 'recover.until',
  });
});

test('joins the subfolders of the first layout, from any folder above them', async (t) => {
  const within = (name: string, files: Files): Files =>
    Object.fromEntries(Object.entries(files).map(([file, bytes]) => [`v1/${name}/${file}`, bytes]));
  const root = folderOf(
    t,
    within('Backup-1', { ...full(3), ...delta(4, 6) }),
    within('Backup-2', { ...full(8), ...delta(9, 12) }),
  );
  for (const folder of [root, join(root, 'v1')]) {
    assert.equal((await verifyAll([folder])).counts.good, 2);
    assert.equal((await recover([folder], { until: at(5) }, context)).revision, 5);
    const target = { dataDir: join(scratch(t), 'data') };
    assert.equal((await restoreSnapshot(folder, { target }, context)).origin?.revision, 12);
  }
});

test('lets verify pass while an upload is running, but not a recovery', async (t) => {
  t.mock.method(Date, 'now', () => (EPOCH_SECONDS + 60) * 1000);
  const folder = folderOf(t, full(5), chunked(delta(6, 9)));
  assert.equal((await verifyAll([folder])).outcome, 'good');
  assert.equal((await recover([folder], {}, context)).verdict, 'PARTIAL');
});

test('takes the age of a folder from its last file', async (t) => {
  const folder = folderOf(t, full(5), delta(6, 9));
  utimesSync(join(folder, gardenerName('Incr', 6, 9)), 1, 1);
  assert.equal((await verifyAll([folder])).newest?.modifiedMs, 1000);
});

test('does not let the compaction hide damage that has a valid SHA-256', async (t) => {
  const records = [put(2, 'k2'), put(4, 'k4')];
  const folder = folderOf(
    t,
    { [gardenerName('Full', 0, 4)]: sealed(buildDatabase({ records })) },
    delta(5, 6),
  );
  assert.equal((await recover([folder], {}, context)).verdict, 'PARTIAL');
  const target = { dataDir: join(scratch(t), 'data') };
  await assert.rejects(restoreSnapshot(folder, { target }, context), { code: 'mvcc.gap' });
});

test('keeps the losses of a full backup that is a partial recovery', async (t) => {
  const folder = folderOf(t, delta(8, 9));
  await recover(
    [folderOf(t, full(5), delta(6, 7), delta(9, 9))],
    { output: join(folder, gardenerName('Full', 0, 7)) },
    context,
  );
  const { verdict, revision } = await recover([folder], {}, context);
  assert.deepEqual([verdict, revision], ['PARTIAL', 9]);
});

test('continues an empty backup of etcd 3.4, which has no consistent index', async (t) => {
  const meta = metaRows({
    consistent_index: undefined,
    term: undefined,
    confState: undefined,
    storageVersion: undefined,
  });
  const empty = sealed(buildDatabase({ records: [], buckets: { meta } }));
  const folder = folderOf(t, { [gardenerName('Full', 0, 1)]: empty }, delta(2, 3));
  assert.equal((await verifyAll([folder])).outcome, 'good');
});

test('takes the deltas for the newest backup, even if an older full backup was copied last', async (t) => {
  const folder = folderOf(t, full(3), full(5), delta(6, 9));
  utimesSync(join(folder, gardenerName('Incr', 6, 9)), 1, 1);
  assert.equal((await recover([folder], { newest: 1 }, context)).revision, 9);
});

test('reports a damaged delta from before the newest full backup on its own', async (t) => {
  const folder = folderOf(t, full(3), cut(delta(4, 5)), full(6), delta(7, 9));
  const { backups, newestGood } = await verifyAll([folder]);
  const damaged = backups.filter(({ state }) => state === 'damaged').map(({ path }) => path);
  assert.deepEqual(damaged, [join(folder, gardenerName('Incr', 4, 5))]);
  assert.equal(newestGood?.revision, 9);
  assert.equal((await verifyAll([folder], { newest: 1 })).outcome, 'good');
});

test('names the revisions to choose from, for a time between the last delta and the next full backup', async (t) => {
  const folder = folderOf(t, full(3), delta(4, 5), full(8), delta(9, 10));
  const target = { dataDir: join(scratch(t), 'data') };
  await assert.rejects(restoreSnapshot(folder, { target, until: at(6) }, context), { hint: /from 5 to 8/ });
});

test('verifies the older full backups in an archive', async (t) => {
  const archive = tarOf({ ...cut(full(3)), ...full(5), ...delta(6, 7) });
  assert.equal((await verifyAll([join(folderOf(t, { 'a.tar': archive }), 'a.tar')])).outcome, 'damage');
});

test('refuses to use the raft index of a folder with deltas, and of a backup that was made from it', async (t) => {
  const other = join(folderOf(t, { 'a.db': sealed(buildDatabase({ records: recordsTo(7) })) }), 'a.db');
  const [folder, output] = [folderOf(t, full(5), delta(6, 9)), join(scratch(t), 'out.db')];
  const until = { index: (await recover([folder], { output }, context)).base.index! };
  for (const path of [folder, output]) {
    await assert.rejects(recover([path, other], {}, context), { code: 'delta.alone' });
    await assert.rejects(recover([path], { until }, context), { code: 'delta.alone' });
    await assert.rejects(compareMembers([path, other], context), { code: 'delta.alone' });
  }
});

test('reads a delta with any suffix, and names the entries that a restore does not read', async (t) => {
  const others = {
    'old/0001': Buffer.alloc(1),
    'Incr-6-7-1772442007.packed': deltaOf([eventAt(6), eventAt(7)]),
  };
  const notices: string[] = [];
  const noticing = plainContext({ notice: (line) => notices.push(line) });
  const target = { dataDir: join(scratch(t), 'data') };
  assert.equal(
    (await restoreSnapshot(folderOf(t, full(5), others), { target }, noticing)).origin?.revision,
    7,
  );
  assert.match(notices.join(), /old is not read/);
});

test('recovers a folder that also has an empty file', async (t) => {
  const folder = folderOf(t, full(5), delta(6, 7), { stray: Buffer.alloc(0) });
  assert.equal((await recover([folder], {}, context)).revision, 7);
});

test('names the deltas that an unreadable full backup leaves unused', async (t) => {
  const folder = folderOf(
    t,
    full(200, (bytes) => bytes.subarray(0, bytes.length - 8192)),
    delta(201, 205),
  );
  const { losses } = await recover([folder], {}, context);
  assert.match(losses.map(({ message }) => message).join('\n'), /reach revision 205, but cannot be applied/);
});

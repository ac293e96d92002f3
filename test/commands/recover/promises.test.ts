/** The promises of `recover`, on files of real etcd. */
import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { test } from 'node:test';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { memberDir, readFixture, unpacked } from '../../support/fixtures.ts';
import { gardenerName } from '../../support/layouts.ts';
import { appendTo } from '../../support/member-copy.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import {
  assertDurable,
  assertKeepsLateFile,
  changeValue,
  corruptWrites,
  DATABASE,
  dumpedBuckets,
  failureTests,
  fillDiskAt,
  Folder,
  hex,
  onWrite,
  PAGE,
  resealed,
  SEGMENT,
  userData,
  zeroing,
} from '../../support/promises.ts';

const outputs = ['out.db', 'lost.jsonl'];

type Case = readonly [what: string, inputs: string, prepare: (folder: Folder) => void];

const COMPLETE: readonly Case[] = [
  ['an intact backup', 'backup.db', () => {}],
  ['a member without meta pages', 'data', (folder) => folder.change(DATABASE, zeroing(0, 2))],
  ['a member with a zeroed database', 'data', (folder) => folder.change(DATABASE, zeroing(0, 16))],
  [
    'a damaged backup and an intact one',
    'bad.db backup.db',
    (folder) => folder.write('bad.db', zeroing(4)(folder.read('backup.db'))),
  ],
  ['a WAL alone', 'data/member/wal', () => {}],
  [
    'a damaged backup and a WAL',
    'backup.db data/member/wal',
    (folder) => folder.change('backup.db', zeroing(5)),
  ],
];

for (const [what, inputs, prepare] of COMPLETE) {
  test(`recover writes every row from ${what}, and changes no input`, async (t) => {
    const folder = new Folder(t);
    prepare(folder);
    const { stdout } = await folder.runKeeping(`recover ${inputs} -o out.db`, { outputs });
    assert.match(stdout, /^CONSISTENT up to revision 19/);
    assert.deepEqual(userData(folder.buckets('out.db')), userData(dumpedBuckets()));
    folder.assertSealed('out.db');
    assert.equal(folder.mode('out.db'), '600');
  });
}

const INCOMPLETE: readonly Case[] = [
  ['a lost leaf', 'backup.db', (folder) => folder.change('backup.db', resealed(zeroing(4)))],
  ['a lost last leaf', 'backup.db', (folder) => folder.change('backup.db', resealed(zeroing(5)))],
  ['a cut', 'backup.db', (folder) => folder.change('backup.db', (bytes) => bytes.subarray(0, 20_000))],
  ['a wrong SHA-256', 'backup.db', (folder) => folder.change('backup.db', changeValue)],
  [
    'an input that cannot be opened',
    'backup.db later.db.gz',
    (folder) => folder.write('later.db.gz', Buffer.from('1f8b08', 'hex')),
  ],
  [
    'a later delta of gardener',
    'v2',
    (folder) => {
      folder.write(`v2/${gardenerName('Full', 0, 19)}`, folder.read('backup.db'));
      folder.write(`v2/${gardenerName('Incr', 20, 29)}`, '[]');
    },
  ],
  ['a lost entry', 'data/member/wal', (folder) => folder.change(SEGMENT, changeValue)],
  ['a value that the WAL contradicts', 'data', (folder) => folder.change(DATABASE, changeValue)],
];

for (const [what, inputs, prepare] of INCOMPLETE) {
  test(`recover reports ${what} as PARTIAL, and writes a sound backup`, async (t) => {
    const folder = new Folder(t);
    prepare(folder);
    const line = `recover ${inputs} -o out.db --lost lost.jsonl`;
    const { stdout } = await folder.runKeeping(line, { exitCode: 3, outputs });
    assert.match(stdout, /^PARTIAL[^]*^ {2}LOSS/m);
    assert.match(folder.read('lost.jsonl').toString(), /^\{"loss":/);
    await folder.run('verify out.db');
  });
}

test('recover keeps the records beside a lost leaf, and invents none', async (t) => {
  const folder = new Folder(t);
  folder.change('backup.db', zeroing(4));
  const { stdout } = await folder.run('recover backup.db -o out.db', 3);
  const truth = Object.entries(dumpedBuckets()['key']!);
  const records = Object.entries(folder.buckets('out.db')['key']!);
  assert.deepEqual(records.slice(-2), truth.slice(-2));
  assert.deepEqual(
    records.filter(([key, value]) => dumpedBuckets()['key']![key] !== value),
    [],
  );
  assert.match(stdout, /LOSS +revisions \d+ to \d+/);
});

for (const version of ['3.5', '3.6', '3.7']) {
  test(`recover applies every kind of request as etcd ${version} does`, async (t) => {
    const folder = new Folder(t);
    folder.useLaggingMember(version);
    await folder.run('recover data -o out.db');
    const expected = dumpedBuckets(`tail/tail-after-buckets-${version}.json`);
    assert.deepEqual(userData(folder.buckets('out.db')), userData(expected));
  });
}

test('recover applies an uncommitted entry of three members only with --keep-tail', async (t) => {
  const folder = new Folder(t);
  folder.addMember('data', unpacked('restore/restored-3node-by-3.6.tar.gz', 'r3.6/member'));
  const data = internalRaftRequest.encode({ put: { key: Buffer.from('tail'), value: Buffer.from('v') } });
  appendTo(folder.path('data'), (wal) => wal.entry({ type: 0, term: 1, index: 4, data }));
  await folder.run('recover data -o out.db', 3);
  assert.deepEqual(userData(folder.buckets('out.db')), userData(dumpedBuckets()));
  await folder.run('recover data -o tail.db --keep-tail', 3);
  assert.ok(Object.values(folder.buckets('tail.db')['key']!).at(-1)!.includes(hex('tail')));
});

test('recover stops at --until with the hash that etcd had there', async (t) => {
  const folder = new Folder(t);
  folder.addMember('data', unpacked('until/all-requests-3.6.tar.gz', 'data/member'));
  const lines = readFixture('until/all-requests-3.6.hashkv.jsonl').toString().trim().split('\n');
  const states = lines.map((line) => JSON.parse(line) as { index: number; revision: number; hash: number });
  const points = [
    ...[12, 60, 94].map((index) => [`index:${index}`, states[index - 1]!] as const),
    ['34', states.findLast(({ revision }) => revision === 34)!] as const,
  ];
  for (const [point, { hash }] of points) {
    await folder.run(`recover data -o ${hex(point)}.db --until ${point}`);
    assert.match((await folder.run(`hashkv ${hex(point)}.db`)).stdout, new RegExp(`^hash +${hash}$`, 'm'));
  }
});

test('recover takes the newest state, whatever the order of its inputs', async (t) => {
  const folder = new Folder(t);
  await folder.run('recover data -o old.db --until 15');
  for (const inputs of ['old.db data', 'data old.db', 'old.db backup.db']) {
    const output = `${hex(inputs)}.db`;
    await folder.run(`recover ${inputs} -o ${output}`);
    assert.deepEqual(userData(folder.buckets(output)), userData(dumpedBuckets()));
  }
});

test('recover combines the readable pages of two damaged backups', async (t) => {
  const folder = new Folder(t);
  folder.write('other.db', zeroing(5)(folder.read('backup.db')));
  folder.change('backup.db', zeroing(4));
  await folder.run('recover backup.db other.db -o out.db', 3);
  assert.deepEqual(folder.buckets('out.db')['key'], dumpedBuckets()['key']);
});

test('recover lists each uncertain key with --lost', async (t) => {
  const folder = new Folder(t);
  folder.change('backup.db', (bytes) => bytes.subarray(0, 20_000));
  await folder.run('recover backup.db --lost lost.jsonl', 3);
  assert.equal(
    folder
      .read('lost.jsonl')
      .toString()
      .match(/^\{"key":/gm)?.length,
    10,
  );
});

test('recover stops before a deletion', async (t) => {
  const folder = new Folder(t);
  await folder.run('recover data -o out.db --until before-delete:key3');
  assert.match(Object.keys(folder.buckets('out.db')['key']!).at(-1)!, /^000000000000000c5f0+$/);
});

test('recover writes nothing without --output', async (t) => {
  await new Folder(t).runKeeping('recover data backup.db');
});

test('recover syncs its results', (t) =>
  assertDurable(new Folder(t), 'recover data -o out.db --lost lost.jsonl'));

for (const output of outputs)
  test(`recover writes neither result if a file ${output} appears during the run`, (t) =>
    assertKeepsLateFile(new Folder(t), 'recover data -o out.db --lost lost.jsonl', output));

failureTests('recover', [
  { when: 'an output that exists', line: 'data -o backup.db', exitCode: 4, code: 'restore.target-exists' },
  {
    when: 'a list that exists',
    line: 'data -o out.db --lost backup.db',
    exitCode: 4,
    code: 'restore.target-exists',
  },
  { when: 'an output inside an input', line: 'data -o data/out.db', exitCode: 2, code: 'usage' },
  {
    when: 'an output inside --wal-dir',
    line: 'backup.db --wal-dir data/member/wal -o data/member/wal/out.db',
    exitCode: 2,
    code: 'usage',
  },
  { when: 'one path for both outputs', line: 'data -o out.db --lost out.db', exitCode: 2, code: 'usage' },
  { when: 'a missing input', line: 'data absent.db -o out.db', exitCode: 1, code: 'io.not-found' },
  { when: 'a point in the future', line: 'data -o out.db --until 20', exitCode: 1, code: 'mvcc.future' },
  { when: 'a compacted point', line: 'backup.db -o out.db --until 11', exitCode: 1, code: 'mvcc.compacted' },
  {
    when: 'members of two clusters',
    line: 'data other -o out.db',
    exitCode: 4,
    code: 'agreement.cluster',
    prepare: (folder) => folder.addMember('other', memberDir('3.5')),
  },
  {
    when: 'two backups that differ',
    line: 'backup.db other.db -o out.db',
    exitCode: 4,
    code: 'agreement.cluster',
    prepare: (folder) => folder.write('other.db', resealed(changeValue)(folder.read('backup.db'))),
  },
  {
    when: 'an input without a record',
    line: 'backup.db -o out.db',
    exitCode: 3,
    code: 'recover.nothing',
    prepare: (folder) => folder.change('backup.db', (bytes) => bytes.subarray(0, 8192)),
  },
  ...['backup.db', DATABASE, SEGMENT].map((file) => ({
    when: `a change of ${file} during the run`,
    line: `${file.split('/')[0]} -o out.db --lost lost.jsonl`,
    exitCode: 1,
    code: 'backup.changing',
    outputs: [file],
    prepare: (folder: Folder) =>
      onWrite(folder, (bytes) => {
        if (bytes.includes('val5')) appendFileSync(folder.path(file), Buffer.alloc(PAGE));
        return bytes;
      }),
  })),
  {
    when: 'only the database of a running etcd',
    line: `${DATABASE} -o out.db`,
    exitCode: 4,
    code: 'lock.held',
    prepare: (folder) => folder.lock(),
    ...NEEDS_LOCKS,
  },
  {
    when: 'a disk that stores other bytes',
    line: 'data -o out.db --lost lost.jsonl',
    exitCode: 3,
    code: '',
    prepare: (folder) => corruptWrites(folder, 'val5'),
  },
  {
    when: 'a full disk',
    line: 'data -o out.db --lost lost.jsonl',
    exitCode: 1,
    code: 'io.no-space',
    prepare: (folder) => fillDiskAt(folder, 'val5'),
  },
]);

test('recover takes the later of two backups at one revision', async (t) => {
  const folder = new Folder(t);
  folder.addMember('data', unpacked('until/all-requests-3.6.tar.gz', 'data/member'));
  await folder.run('recover data -o a.db --until index:75');
  await folder.run('recover data -o b.db --until index:92');
  await folder.run('recover a.db b.db -o out.db');
  assert.notDeepEqual(userData(folder.buckets('out.db')), userData(folder.buckets('a.db')));
  assert.deepEqual(userData(folder.buckets('out.db')), userData(folder.buckets('b.db')));
});

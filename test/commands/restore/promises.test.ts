/** The promises of `restore`, on files of real etcd. */
import assert from 'node:assert/strict';
import { readFileSync, existsSync, mkdirSync, statSync, utimesSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { MemorySource, openFile } from '../../../src/base/fs/source.ts';
import { encodeMetaPage, readMetas } from '../../../src/format/bolt/meta.ts';
import { CLOCK_REVISION_MIN } from '../../../src/store/mvcc/newest-revision.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { plainContext } from '../../../src/context.ts';
import { buildDatabase, compactedAt, deletion, MEMBER, put, sealed } from '../../store/database-builder.ts';
import { fixture, restoredMemberDir, VERSIONS } from '../../support/fixtures.ts';
import { editRows } from '../../support/member-copy.ts';
import { NEEDS_LOCKS, NEEDS_ROOT } from '../../support/needs.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import {
  archiveFailure,
  assertDurable,
  assertKeepsLateFile,
  type Buckets,
  changeValue,
  changingFailure,
  corruptWrites,
  DATABASE,
  dumpedBuckets,
  type Failure,
  failureTests,
  fillDiskAt,
  Folder,
  hex,
  onRename,
  onWrite,
  PAGE,
  readStart,
  RECORD_DAMAGE,
  resealed,
  SCHEMA_DAMAGE,
  SEGMENT,
  userData,
  zeroing,
} from '../../support/promises.ts';
import { faultyDisk, hastyDisk, type DiskCall } from '../../support/faulty-disk.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { put as putRequest, remove } from '../../store/apply/state-machine.ts';

const ALONE = 'backup.db --data-dir out';
const CLUSTER =
  '--initial-cluster a=http://127.0.0.1:41101,b=http://127.0.0.1:41102,c=http://127.0.0.1:41103';
const ALL = `backup.db --all-members out ${CLUSTER}`;
const RESULT = 'out/member/snap/db';
const FIRST_SEGMENT = `wal/${basename(SEGMENT)}`;
const BILLION = 1_000_000_000;
const UNRAISED = '--bump-revision 0';
/** A bump that the clock does not reach for a century. */
const FAR = 50_000 * BILLION;
const outputs = ['out'];

const toRevision = (key = ''): number => Number.parseInt(key.slice(0, 16), 16);
const lastRevision = (buckets: Buckets): number => toRevision(Object.keys(buckets['key']!).at(-1));
const compactRevision = (buckets: Buckets): number =>
  toRevision(buckets['meta']![hex('scheduledCompactRev')]);

for (const version of VERSIONS) {
  test(`restore keeps the keys, leases and users of a backup of ${version}`, async (t) => {
    const folder = new Folder(t, version);
    await folder.runKeeping(`restore ${ALONE} ${UNRAISED}`, { outputs });
    const expected = dumpedBuckets(`expected/buckets-snap-${version}.json`);
    assert.deepEqual(userData(folder.buckets(RESULT)), userData(expected));
    assert.equal(compactRevision(folder.buckets(RESULT)), 12);
  });
}

for (const [archive, inner, flags] of [
  ['restored-3node-by-3.6', 'r3.6', `--name a ${CLUSTER} --initial-cluster-token tokR --bump-revision 0`],
  [
    'restored-3node-by-3.6',
    'r3.6',
    `--name a ${CLUSTER} --initial-cluster-token tokR --bump-revision 0 --preserve-layout`,
  ],
  [
    'restored-bump1000-by-3.6',
    'rb3.6',
    '--name solo --initial-cluster solo=http://127.0.0.1:41104 --initial-cluster-token tokS --bump-revision 1000 --mark-compacted',
  ],
] as const) {
  test(`restore ${flags} writes the ids, the WAL and the rows of etcdutl`, async (t) => {
    const folder = new Folder(t);
    folder.addMember('upstream', restoredMemberDir({ archive, inner }));
    await folder.run(`restore ${ALONE} ${flags}`);
    const segment = readStart(folder.path(join('out/member', FIRST_SEGMENT)));
    assert.ok(segment.equals(folder.read(join('upstream/member', FIRST_SEGMENT))));
    assert.deepEqual(folder.list('out/member/snap'), folder.list('upstream/member/snap'));
    const [ours, theirs] = [folder.buckets(RESULT), folder.buckets('upstream/member/snap/db')];
    // etcdutl leaves the voters of the old cluster.
    const voters = Object.keys(theirs['members']!).map((id) =>
      BigInt(`0x${Buffer.from(id, 'hex').toString()}`),
    );
    theirs['meta']![hex('confState')] = hex(`{"voters":[${voters.join()}],"auto_leave":false}`);
    assert.deepEqual(ours, theirs);
  });
}

// After a crash between the renames, etcd would take a database without a WAL for a new member.
for (const existing of [[], ['out'], ['wal'], ['out', 'wal']]) {
  test(`restore commits the WAL before the database, with the directories [${existing.join()}]`, async (t) => {
    const folder = new Folder(t);
    for (const name of existing) mkdirSync(folder.path(name));
    const states = new Set<string>();
    const files = [FIRST_SEGMENT, RESULT];
    onRename(folder, () => states.add(files.filter((name) => existsSync(folder.path(name))).join()));
    await folder.run(`restore ${ALONE} --wal-dir wal`);
    states.delete('');
    assert.deepEqual([...states], [FIRST_SEGMENT, files.join()]);
  });
}

test('restore gives all members the same database, and a raised and compacted revision', async (t) => {
  const folder = new Folder(t);
  await folder.runKeeping(`restore ${ALL}`, { outputs });
  const [first, ...others] = ['a', 'b', 'c'].map((name) => `out/${name}.etcd/member`);
  const buckets = folder.buckets(`${first}/snap/db`);
  assert.ok(lastRevision(buckets) > CLOCK_REVISION_MIN);
  assert.equal(compactRevision(buckets), lastRevision(buckets));
  assert.equal(Object.keys(buckets['members']!).length, 3);
  const readWal = (member: string): Buffer => readStart(folder.path(join(member, FIRST_SEGMENT)));
  for (const other of others) {
    assert.deepEqual(folder.buckets(`${other}/snap/db`), buckets);
    assert.ok(!readWal(other).equals(readWal(first!)), 'two members have the same id');
  }
  const readKeys = async (path: string): Promise<string> => (await folder.run(`kv ls ${path}`)).stdout;
  assert.equal(await readKeys(`${first}/snap/db`), await readKeys('backup.db'));
});

test('restore --preserve-layout gives each member the rows of a packed restore', async (t) => {
  const folder = new Folder(t);
  const same = '--initial-cluster-token same --bump-revision 100 --mark-compacted';
  await folder.run(`restore backup.db --name a ${CLUSTER} ${same}`);
  await assertDurable(folder, `restore ${ALL} ${same} --preserve-layout`);
  const packed = folder.buckets('a.etcd/member/snap/db');
  for (const name of ['a', 'b', 'c']) {
    const database = `out/${name}.etcd/member/snap/db`;
    assert.deepEqual(folder.buckets(database), packed);
    assert.deepEqual([folder.mode(database), folder.read(database).length % PAGE], ['600', 0]);
  }
  await folder.run('verify out/c.etcd');
});

test('restore --preserve-layout leaves neither deleted values nor the old cluster in its copy', async (t) => {
  const folder = new Folder(t);
  const records = ['deleted secret', 'kept'].map((word, i) =>
    put(i + 2, `k${i}`, { value: word.repeat(900) }),
  );
  const meta = compactedAt({ scheduled: 3, finished: 3 });
  folder.write(DATABASE, buildDatabase({ records, buckets: { meta } }));
  await editRows(folder.path('data'), 'key', { [Buffer.from(records[0]![0]).toString()]: undefined });
  folder.write('backup.db', sealed(folder.read(DATABASE)));
  await folder.run(`restore ${ALONE} --name a ${CLUSTER} --preserve-layout --bump-revision 0`);
  const [input, output] = [folder.read('backup.db'), folder.read(RESULT)];
  for (const trace of ['deleted secret', MEMBER.peerUrls[0]!])
    assert.deepEqual([input.includes(trace), output.includes(trace)], [true, false], trace);
  const [first, second] = readMetas(new MemorySource(output)).slots;
  assert.equal(first.meta!.root, second.meta!.root);
  assert.deepEqual(folder.buckets(RESULT)['key'], folder.buckets('backup.db')['key']);
});

test('restore leaves out the history below a raised revision, and keeps each live record', async (t) => {
  const folder = new Folder(t);
  const value = 'v'.repeat(500);
  const versions = Array.from({ length: 40 }, (_, i) =>
    put(i + 4, 'often', { value, createRevision: 4, version: i + 1 }),
  );
  const records = [put(2, 'once'), put(3, 'gone'), ...versions, deletion(44, 'gone')];
  folder.write('backup.db', sealed(buildDatabase({ records })));
  await folder.run(`restore ${ALONE} --bump-revision 100 --mark-compacted`);
  const [{ key, meta }, source] = [folder.buckets(RESULT), folder.buckets('backup.db')];
  assert.deepEqual(Object.keys(key!).map(toRevision), [2, 43, 144]);
  for (const [revision, record] of Object.entries(key!)) assert.equal(record, source['key']![revision] ?? '');
  assert.equal(toRevision(meta![hex('finishedCompactRev')]), 144);
});

test('restore keeps no trace of removed members, or of an earlier recovery', async (t) => {
  const folder = new Folder(t);
  await folder.run('restore backup.db --data-dir plain');
  folder.useLaggingMember();
  await folder.run('recover data -o rescued.db');
  await folder.run('restore rescued.db --data-dir out');
  const { meta, members_removed: removed } = folder.buckets(RESULT);
  assert.deepEqual(removed, {});
  assert.deepEqual(Object.keys(meta!), Object.keys(folder.buckets('plain/member/snap/db')['meta']!));
});

test('restore marks a learner, and leaves it out of the voters', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore ${ALL} --learner c`);
  const { members, meta } = folder.buckets('out/a.etcd/member/snap/db');
  const toText = (value = ''): string => Buffer.from(value, 'hex').toString();
  assert.match(
    Object.values(members!)
      .map(toText)
      .filter((row) => row.includes('isLearner'))
      .join(),
    /^[^}]*"c"}$/,
  );
  assert.match(toText(meta![hex('confState')]), /"voters":\[\d+,\d+\],"learners":\[\d+\]/);
});

test('restore gives each new cluster other ids', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore ${ALONE}`);
  await folder.run('restore backup.db --data-dir other');
  assert.notDeepEqual(folder.buckets(RESULT)['members'], folder.buckets('other/member/snap/db')['members']);
});

test('restore gives the same ids to members that are restored one by one', async (t) => {
  const folder = new Folder(t);
  for (const name of ['a', 'b']) await folder.run(`restore backup.db --name ${name} ${CLUSTER}`);
  assert.deepEqual(folder.buckets('a.etcd/member/snap/db'), folder.buckets('b.etcd/member/snap/db'));
});

test('restore raises the revision of one member, whatever its data', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore ${kubernetesDatabase('k8s-small')} --data-dir k8s`);
  await folder.run(`restore ${ALONE}`);
  for (const database of ['k8s/member/snap/db', RESULT])
    assert.ok(compactRevision(folder.buckets(database)) > CLOCK_REVISION_MIN);
});

test('restore raises the revision above the highest of several old directories', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore backup.db --data-dir old --bump-revision ${FAR} --mark-compacted`);
  await folder.run(`restore ${ALONE} --old-data-dir data --old-data-dir old --old-data-dir data`);
  // The bound counts the one entry of the restored WAL.
  assert.equal(compactRevision(folder.buckets(RESULT)), FAR + BILLION + 19 + 1);
});

test('restore writes the versions of --target-version', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore ${ALONE} --target-version 3.5`);
  const { meta, cluster } = folder.buckets(RESULT);
  assert.deepEqual(
    [meta![hex('storageVersion')], cluster![hex('clusterVersion')]],
    [undefined, hex('3.5.0')],
  );
});

test('restore applies the WAL of a member as etcd does, or up to --until', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore data --data-dir early --until 15 ${UNRAISED}`);
  assert.equal(lastRevision(folder.buckets('early/member/snap/db')), 15);
  folder.useLaggingMember();
  await folder.runKeeping(`restore data --data-dir out ${UNRAISED}`, { outputs });
  assert.deepEqual(
    userData(folder.buckets(RESULT)),
    userData(dumpedBuckets('tail/tail-after-buckets-3.6.json')),
  );
});

test('restore continues only with the flag that a fault needs', async (t) => {
  const folder = new Folder(t);
  await folder.run(`restore ${DATABASE} --data-dir bare --skip-hash-check ${UNRAISED}`);
  assert.deepEqual(userData(folder.buckets('bare/member/snap/db')), userData(dumpedBuckets()));
  folder.change('backup.db', zeroing(5));
  const { stdout, stderr } = await folder.run(`restore ${ALONE} --accept-loss`);
  assert.match(stdout + stderr, /may be lost/);
});

test('restore writes private files, and the WAL to --wal-dir', async (t) => {
  const folder = new Folder(t);
  mkdirSync(folder.path('out/lost+found'), { recursive: true });
  await folder.runKeeping(`restore ${ALONE} --wal-dir wal`, { outputs: ['out/member', 'wal'] });
  assert.deepEqual(folder.list('out/member'), ['snap']);
  const modes = ['out/member', RESULT, 'wal', FIRST_SEGMENT].map((name) => folder.mode(name));
  assert.deepEqual(modes, ['700', '600', '700', '600']);
  assert.equal(statSync(folder.path(FIRST_SEGMENT)).size, 64_000_000);
});

test(
  'restore takes the owner from --owner, the target, the input member or the old directory',
  NEEDS_ROOT,
  async (t) => {
    const folder = new Folder(t);
    mkdirSync(folder.path('empty'));
    folder.setOwner('empty', 3, 4);
    folder.setOwner('data', 5, 6);
    await folder.run(`restore ${ALONE} --owner 1:2`);
    await folder.run('restore backup.db --data-dir empty');
    await folder.run('restore data --data-dir copy');
    await folder.run('restore backup.db --data-dir next --old-data-dir data');
    assert.deepEqual(
      ['out', 'empty', 'copy', 'next'].flatMap((name) => folder.owners(name)),
      ['1:2', '3:4', '5:6', '5:6'],
    );
  },
);

test('restore writes nothing in a dry run', async (t) => {
  const folder = new Folder(t);
  for (const line of [ALL, 'data --data-dir out']) await folder.runKeeping(`restore ${line} --dry-run`);
});

test('restore syncs its result', (t) => assertDurable(new Folder(t), `restore ${ALL}`));

test('restore takes back the other members if the directory of the last one is filled during the run', async (t) => {
  const folder = new Folder(t);
  mkdirSync(folder.path('out'));
  await assertKeepsLateFile(folder, `restore ${ALL} --target-version 3.7`, 'out/c.etcd/file');
});

test('restore fails in a dry run if its input changes', async (t) => {
  const folder = new Folder(t);
  for (const [input, file] of [
    ['backup.db', 'backup.db'],
    ['data', DATABASE],
  ] as const) {
    const progress = (label: string): (() => void) => {
      if (label === 'restoring') utimesSync(folder.path(file), 1, 1);
      return () => {};
    };
    const options = { target: { dataDir: folder.path('out') }, dryRun: true };
    await assert.rejects(restoreSnapshot(folder.path(input), options, plainContext({ progress })), {
      code: 'backup.changing',
    });
  }
});

test('restore leaves nothing if it is interrupted after the database is written', async (t) => {
  const [folder, controller] = [new Folder(t), new AbortController()];
  const onCall = ({ path }: DiskCall): void => {
    if (path.endsWith('.wal')) controller.abort();
  };
  const context = plainContext({
    disk: faultyDisk(undefined, { disk: hastyDisk(), onCall }),
    signal: controller.signal,
  });
  const target = { dataDir: folder.path('out') };
  await assert.rejects(restoreSnapshot(folder.path('backup.db'), { target }, context), {
    code: 'interrupted',
  });
  assert.deepEqual(folder.list(), ['backup.db', 'data']);
});

test('restore keeps exactly the live records of a member whose history it leaves out', async (t) => {
  const [folder, member] = [new Folder(t), await SimulatedMember.start(t)];
  const versions = Array.from({ length: 40 }, (_, i) => putRequest('often', `v${i}`));
  member.apply(putRequest('once'), putRequest('gone'), ...versions, remove('gone'));
  await folder.run(`restore ${await member.directory()} --data-dir out --bump-revision 100 --mark-compacted`);
  assert.deepEqual(Object.keys(folder.buckets(RESULT)['key']!).map(toRevision), [2, 43, 144]);
});

test('restore keeps each live record of a transaction when it leaves out the history', async (t) => {
  const [folder, member] = [new Folder(t), await SimulatedMember.start(t)];
  const success = ['a', 'b', 'c'].map((key) => ({ requestPut: putRequest(key).put }));
  const versions = Array.from({ length: 40 }, (_, i) => putRequest('c', `v${i}`));
  member.apply({ txn: { success } }, ...versions);
  folder.write('backup.db', sealed(await member.commit()));
  for (const [at, input] of [await member.directory(), 'backup.db'].entries()) {
    await folder.run(`restore ${input} --data-dir out${at} --bump-revision 100 --mark-compacted`);
    const { key } = folder.buckets(`out${at}/member/snap/db`);
    assert.deepEqual(Object.keys(key!).map(toRevision), [2, 2, 42, 142], input);
  }
});

test('restore unpacks included files privately, and not over earlier ones', async (t) => {
  const folder = new Folder(t);
  const key = 'included-files/host/ca.key';
  const bundle = fixture(
    'stored/0.2.0/backups/etcd-20270105T112655.162Z-871adb24a2d760ef-r10-k6-28d12029.tar.gz.age',
  );
  folder.write('bundle.tar.gz.age', readFileSync(bundle));
  folder.write('key.txt', readFileSync(fixture('stored/age-key.txt')));
  const line = 'restore bundle.tar.gz.age --identity key.txt --all-members';
  folder.write(`used/${key}`, 'earlier');
  await folder.runKeeping(`${line} used`, { exitCode: 4 });
  await folder.run(`${line} out`);
  assert.equal(folder.mode(`out/${key}`), '600');
});

function damaged(when: string, flags: string, code: string, change: (bytes: Buffer) => Buffer): Failure {
  const prepare = (folder: Folder): void => folder.change('backup.db', change);
  return { when, line: `${ALONE} ${flags}`.trim(), exitCode: 3, code, prepare };
}

function occupied(when: string, line: string, file: string): Failure {
  return {
    when,
    line,
    exitCode: 4,
    code: 'restore.target-exists',
    prepare: (folder) => folder.write(file, ''),
  };
}

function miswritten(text: string, line: string): Failure {
  const prepare = (folder: Folder): void => corruptWrites(folder, text);
  return { when: `a disk that changes ${text} in ${line}`, line, exitCode: 3, code: '', prepare };
}

/** Returns the failure of a disk that changes a value in only one of the three databases. */
function miscopied(number: number, flags: string): Failure {
  let count = 0;
  return {
    when: `a disk that changes database ${number} of 3 ${flags}`,
    line: `${ALL} ${flags}`.trim(),
    exitCode: 3,
    code: 'defrag.failed',
    prepare: (folder) =>
      onWrite(folder, (bytes) => (bytes.includes('val5') && ++count === number ? changeValue(bytes) : bytes)),
  };
}

/** Makes the meta page name a leaf as the freelist. */
function misplaceFreelist(folder: Folder): void {
  using source = openFile(folder.path('backup.db'));
  const { live } = readMetas(source);
  const meta = encodeMetaPage({ ...live, freelist: 5 });
  folder.change(
    'backup.db',
    resealed((bytes) => bytes.fill(meta, live.page * PAGE, (live.page + 1) * PAGE)),
  );
}

failureTests('restore', [
  ...['', '--dry-run', '--preserve-layout', '--preserve-layout --quick'].map((flags) =>
    damaged(`a wrong SHA-256 ${flags}`, flags, 'backup.digest', changeValue),
  ),
  ...[...RECORD_DAMAGE, ...SCHEMA_DAMAGE].map(([what, code, change]) =>
    damaged(what, '', code, resealed(change)),
  ),
  ...[...RECORD_DAMAGE, ...SCHEMA_DAMAGE].map(([what, code, change]) =>
    damaged(`${what} with --preserve-layout`, '--preserve-layout', code, resealed(change)),
  ),
  damaged(
    'damage in a dry run of a copy',
    '--preserve-layout --dry-run',
    'bolt.page.id',
    resealed(zeroing(5)),
  ),
  ...['', '--preserve-layout'].flatMap((flags) => [1, 2, 3].map((number) => miscopied(number, flags))),
  miscopied(1, '--preserve-layout --skip-hash-check'),
  miswritten('127.0.0.1:41102', `${ALONE} --name a ${CLUSTER} --preserve-layout`),
  {
    when: 'a wrong freelist with --preserve-layout',
    line: `${ALONE} --preserve-layout`,
    exitCode: 3,
    code: 'bolt.page.freed',
    prepare: misplaceFreelist,
  },
  damaged('damage with --skip-hash-check', '--skip-hash-check', 'bolt.page.id', zeroing(5)),
  damaged('a backup that is cut off', '', 'backup.size', (bytes) => bytes.subarray(0, 20_000)),
  {
    when: 'a file without a SHA-256',
    line: `${DATABASE} --data-dir out`,
    exitCode: 1,
    code: 'backup.digest-missing',
  },
  {
    when: 'a member that has lost entries',
    line: 'data --data-dir out',
    exitCode: 4,
    code: 'recover.loss',
    prepare(folder) {
      folder.change(DATABASE, zeroing(0, 16));
      folder.change(SEGMENT, changeValue);
    },
  },
  {
    when: 'a running etcd',
    line: 'data --data-dir out',
    exitCode: 4,
    code: 'lock.held',
    prepare: (folder) => folder.lock(),
    ...NEEDS_LOCKS,
  },
  {
    when: 'an input that changes during the copy',
    line: ALONE,
    exitCode: 1,
    code: 'backup.changing',
    outputs: ['backup.db'],
    prepare: (folder) =>
      onWrite(folder, (bytes) => {
        utimesSync(folder.path('backup.db'), 1, 1);
        return bytes;
      }),
  },
  occupied('a data directory that is not empty', ALONE, 'out/file'),
  occupied('a WAL directory that is not empty', `${ALONE} --wal-dir wal`, 'wal/file'),
  occupied('a last member that exists', ALL, 'out/c.etcd/file'),
  archiveFailure('--data-dir out'),
  ...[DATABASE, SEGMENT].map((file) => changingFailure('data --data-dir out', file)),
  {
    when: 'a target inside the old directory',
    line: 'backup.db --data-dir data/out --old-data-dir data',
    exitCode: 2,
    code: 'usage',
  },
  {
    when: 'a WAL directory around the target',
    line: 'backup.db --data-dir wal/out --wal-dir wal',
    exitCode: 2,
    code: 'usage',
  },
  {
    when: 'a bump by number beside an old directory',
    line: `${ALONE} --old-data-dir data --bump-revision 5 --mark-compacted`,
    exitCode: 2,
    code: 'usage',
  },
  {
    when: 'a member whose name leads out of the folder',
    line: 'backup.db --all-members out --initial-cluster ../a=http://127.0.0.1:41101',
    exitCode: 2,
    code: 'usage',
  },
  miswritten('val5', ALONE),
  miswritten('val5', `${ALONE} --preserve-layout`),
  { ...miswritten('\x08\x01\x10\x01\x18\x01"', ALONE), when: 'a disk that changes the first entry' },
  miswritten('val5', `${ALONE} --preserve-layout --quick`),
  miswritten('val5', 'data --data-dir out'),
  miswritten('"Root"', ALONE),
  {
    when: 'a disk that is full after the database',
    line: ALL,
    exitCode: 1,
    code: 'io.no-space',
    prepare: (folder) => fillDiskAt(folder, '"Root"'),
  },
  { when: 'a target inside the input', line: 'data --data-dir data/out', exitCode: 2, code: 'usage' },
  {
    when: 'a name outside the cluster',
    line: `${ALONE} --name d ${CLUSTER}`,
    exitCode: 2,
    code: 'restore.membership',
  },
  { when: 'a bump without a compaction', line: `${ALONE} --bump-revision 5`, exitCode: 2, code: 'usage' },
  {
    when: 'a computed bump for one member of several',
    line: `${ALONE} --name a ${CLUSTER} --bump-revision auto`,
    exitCode: 4,
    code: 'restore.bump',
  },
  {
    when: 'the alarm CORRUPT',
    line: `${DATABASE} --data-dir out --skip-hash-check`,
    exitCode: 4,
    code: 'recover.loss',
    prepare: (folder) => editRows(folder.path('data'), 'alarm', { '\x08\x01\x10\x02': '' }),
  },
]);

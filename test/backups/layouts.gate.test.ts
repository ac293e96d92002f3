import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, readdirSync, rmSync, truncateSync, utimesSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { inspect } from 'node:util';
import { gzipSync } from 'node:zlib';
import { TRAILER_SIZE } from '../../src/format/backup/trailer.ts';
import { inOrderOfTime } from '../../src/backups/order.ts';
import { plainContext } from '../../src/context.ts';
import { readFolder } from '../../src/input/folder.ts';
import { timeInName } from '../../src/backups/layouts.ts';
import { drill } from '../../src/commands/drill/drill.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { recover } from '../../src/recovery/recover.ts';
import { snapshotStatus } from '../../src/commands/status/status.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { plantMember } from '../check/directories.ts';
import { tarOf, zipOf } from '../support/archives.ts';
import { readFixture, unpacked } from '../support/fixtures.ts';
import { encrypted, type Files, IDENTITY, LAYOUTS, verifyAll, writeFiles } from '../support/layouts.ts';
import { S3Stub } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';

const BACKUP = readFixture('snap/snap-3.6.db');
const context = plainContext({ identities: [IDENTITY] });

const PLACES: Record<string, (t: TestContext, files: Files) => Promise<string>> = {
  directory: async (t, files) => writeFiles(scratch(t), files),
  async bucket(t, files) {
    const stub = await S3Stub.start(t);
    for (const [name, content] of Object.entries(files))
      stub.objects.set(`etcd/${name}`, Buffer.from(content));
    return 's3://bucket/etcd';
  },
};

for (const [writer, filesOf] of Object.entries(LAYOUTS)) {
  for (const [place, store] of Object.entries(PLACES)) {
    test(`verifies and recovers the backups of ${writer} in a ${place}`, async (t) => {
      const folder = await store(t, { ...(await filesOf(BACKUP, 1)), ...(await filesOf(BACKUP, 2)) });
      const { outcome, counts } = await verifyAll([folder]);
      assert.deepEqual([outcome, counts.good], ['good', 2]);
      assert.equal((await recover([folder], {}, context)).verdict, 'CONSISTENT');
    });

    test(`names a zeroed backup of ${writer} in a ${place}`, async (t) => {
      const zeroed = await filesOf(Buffer.alloc(BACKUP.length), 1);
      const folder = await store(t, { ...zeroed, ...(await filesOf(BACKUP, 2)) });
      const { outcome, backups } = await verifyAll([folder]);
      assert.equal(outcome, 'damage');
      assert.deepEqual(
        backups.map(({ state }) => state),
        ['damaged', 'good'],
      );
      assert.equal(backups[0]!.path, `${folder}/${Object.keys(zeroed)[0]}`);
    });
  }

  const outcome = writer === 'plain' ? 'good' : 'damage';
  test(`judges a backup of ${writer} without its SHA-256 as ${outcome}`, async (t) => {
    const folder = writeFiles(scratch(t), await filesOf(BACKUP.subarray(0, -TRAILER_SIZE), 1));
    assert.equal((await verifyAll([folder])).outcome, outcome);
  });
}

test('fails for a file that is not a backup, unless it is excluded', async (t) => {
  const folder = writeFiles(scratch(t), {
    ...(await LAYOUTS['kOps']!(BACKUP, 1)),
    notes: Buffer.from('text'),
  });
  assert.equal((await verifyAll([folder])).outcome, 'failed');
  assert.equal((await verifyAll([folder], { exclude: ['no*'] })).outcome, 'good');
  assert.equal((await verifyAll([folder], { exclude: ['notes', '*/*.gz'] })).counts.missing, 1);
});

for (const writer of ['kOps', 'Kubespray']) {
  test(`fails for a folder of ${writer} that lacks its backup`, async (t) => {
    const lost = await LAYOUTS[writer]!(BACKUP, 1);
    const folder = writeFiles(scratch(t), { ...lost, ...(await LAYOUTS[writer]!(BACKUP, 2)) });
    rmSync(join(folder, Object.keys(lost)[0]!));
    const { outcome, counts } = await verifyAll([folder]);
    assert.deepEqual([outcome, counts.good], ['failed', 1]);
  });
}

test('fails for a companion of OpenShift that lacks its backup', async (t) => {
  const lost = await LAYOUTS['OpenShift']!(BACKUP, 2);
  const folder = writeFiles(scratch(t), { ...lost, ...(await LAYOUTS['OpenShift']!(BACKUP, 1)) });
  rmSync(join(folder, Object.keys(lost)[0]!));
  const { counts } = await verifyAll([folder]);
  assert.deepEqual([counts.missing, counts.good], [1, 1]);
});

test('skips companions among the files that a shell has expanded', async (t) => {
  const files = await LAYOUTS['OpenShift']!(BACKUP, 1);
  const folder = writeFiles(scratch(t), files);
  const paths = Object.keys(files).map((name) => join(folder, name));
  assert.equal((await recover(paths, {}, context)).verdict, 'CONSISTENT');
  assert.equal((await verifyAll(paths.slice(1))).outcome, 'failed');
});

test('does not take the token beside a backup for a damaged database', async (t) => {
  const folder = writeFiles(scratch(t), { 'a.db': BACKUP, token: Buffer.from('K10abc::server:secret\n') });
  const report = await recover([folder], {}, context);
  assert.deepEqual(report.laterPaths, []);
  assert.match(inspect(report, { depth: 5 }), /token is unreadable: it is not data of etcd/);
});

test('keeps only the newest backups by their time', async (t) => {
  const folder = writeFiles(scratch(t), { a: BACKUP, b: Buffer.alloc(0), c: BACKUP });
  utimesSync(join(folder, 'b'), 1, 1);
  const { backups } = await verifyAll([folder], { newest: 2 });
  assert.deepEqual(backups.map(({ path }) => basename(path)).sort(), ['a', 'c']);
});

for (const writer of Object.keys(LAYOUTS).filter((one) => one !== 'plain'))
  test(`orders the backups of ${writer} by their names, whatever the order of a copy`, async (t) => {
    const newer = await LAYOUTS[writer]!(BACKUP, 2);
    const folder = writeFiles(scratch(t), { ...(await LAYOUTS[writer]!(BACKUP, 1)), ...newer });
    const path = join(folder, Object.keys(newer)[0]!);
    utimesSync(path, 1, 1);
    assert.equal((await verifyAll([folder], { newest: 1 })).backups[0]!.path, path);
    assert.equal((await verifyAll([folder])).newest!.path, path);
  });

test('orders names of different time zones', async (t) => {
  const names = [
    '2026-03-02T10:00:00+02:00_etcd.zip',
    'c_2026-03-02T10-30-00+02-00.zip',
    '2026-03-02T09:00:00Z_etcd.zip',
    '2026-03-02T10:40:00+0200_etcd.zip',
  ];
  const folder = writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, BACKUP])));
  assert.equal(basename((await verifyAll([folder], { newest: 1 })).backups[0]!.path), names[2]);
});

for (const name of ['young', 'old']) {
  test(`reads the v3 backup in Kubespray's folder ${name}, and never its v2 backup`, async () => {
    const folder = unpacked('wrappers/kubespray.tar.gz', name);
    const operands = readdirSync(folder).map((one) => join(folder, one));
    assert.equal((await snapshotStatus(folder, context)).revision, 31);
    for (const paths of [[folder], operands]) {
      const { verdict, revision } = await recover(paths, {}, context);
      assert.deepEqual([verdict, revision], ['CONSISTENT', 31]);
    }
    await assert.rejects(recover([join(folder, 'member')], {}, context), /is a v2 backup/);
    const fromWal = await recover([join(folder, 'member', 'wal')], {}, context).catch(() => undefined);
    assert.equal(fromWal?.verdict ?? 'PARTIAL', 'PARTIAL');
    assert.equal((await verifyAll([join(folder, 'member')])).counts.unchecked, 1);
  });
}

test('reads the archive of one folder of Kubespray, but not that of a member with a backup', async (t) => {
  const member = writeFiles(scratch(t), { 'snapshot.db': BACKUP });
  plantMember(member);
  const statusOf = (folder: string): ReturnType<typeof snapshotStatus> => {
    const archive = join(scratch(t), 'a.tar');
    execFileSync('tar', ['cf', archive, '-C', folder, '.']);
    return snapshotStatus(archive, context);
  };
  for (const name of ['young', 'old'])
    assert.equal((await statusOf(unpacked('wrappers/kubespray.tar.gz', name))).revision, 31);
  await assert.rejects(statusOf(member), { code: 'kind.several' });
});

test('takes a data directory for a member, although the database of a v2 backup was copied into it', async (t) => {
  const folder = writeFiles(scratch(t), { 'snapshot.db': BACKUP });
  plantMember(folder);
  const database = 'member/snap/db';
  copyFileSync(join(unpacked('wrappers/kubespray.tar.gz', 'young'), database), join(folder, database));
  assert.equal((await readFolder(folder, context)).isMember, true);
  const wal = join(folder, 'member/wal');
  for (const name of readdirSync(wal)) truncateSync(join(wal, name), 20);
  assert.equal((await readFolder(folder, context)).isMember, true);
});

test('takes a data directory with a snapshot.db for a member', async (t) => {
  const folder = writeFiles(scratch(t), { 'snapshot.db': BACKUP });
  plantMember(folder);
  assert.equal((await verifyAll([folder])).inputs[0]!.kind, 'data directory');
});

test('names a backup in a data directory as not checked', async (t) => {
  const folder = writeFiles(scratch(t), { 'snapshot.db': BACKUP, 'notes.txt': Buffer.from('text') });
  plantMember(folder);
  const notices: string[] = [];
  await verifySnapshot(folder, {}, plainContext({ notice: (text) => notices.push(text) }));
  assert.deepEqual(notices, [
    `${folder}/snapshot.db is not a part of the member, so the member's verdict does not cover it`,
  ]);
});

test('recover warns of a backup that has lost its SHA-256', async (t) => {
  const folder = writeFiles(scratch(t), await LAYOUTS['OpenShift']!(BACKUP.subarray(0, -TRAILER_SIZE), 1));
  assert.match((await recover([folder], {}, context)).warnings.join(), /has lost its SHA-256/);
});

test('defrag in place does not take the backup in a folder for a member', async (t) => {
  const files = await LAYOUTS['Kubespray']!(BACKUP, 1);
  const backup = join(writeFiles(scratch(t), files), Object.keys(files)[0]!);
  rmSync(join(backup, '../member'), { recursive: true });
  const run = (): Promise<unknown> => defrag(dirname(backup), { timeout: 1000 }, context);
  await unchanged(backup, () => assert.rejects(run, { code: 'io.not-found' }));
});

test('checks the backup in a dated copy of a data directory', async (t) => {
  const folder = writeFiles(scratch(t), { 'etcd-2026-03-02_09:00:00/snapshot.db': Buffer.alloc(0) });
  plantMember(join(folder, 'etcd-2026-03-02_09:00:00'));
  for (const path of [folder, join(folder, 'etcd-2026-03-02_09:00:00')])
    assert.equal(basename((await verifyAll([path])).backups[0]!.path), 'snapshot.db');
});

test('keeps the WAL of a dated copy of a data directory that has lost its database', async (t) => {
  const folder = join(
    writeFiles(scratch(t), { 'etcd-2026-03-02_09:00:00/snapshot.db': BACKUP }),
    'etcd-2026-03-02_09:00:00',
  );
  plantMember(folder);
  rmSync(join(folder, 'member/snap/db'));
  assert.equal((await readFolder(folder, context)).isMember, true);
});

test('checks a file from the future besides the newest', async (t) => {
  const folder = writeFiles(scratch(t), { future: Buffer.alloc(0), new: Buffer.alloc(0) });
  utimesSync(join(folder, 'future'), 2 ** 32, 2 ** 32);
  assert.equal((await verifyAll([folder], { newest: 1 })).counts.damaged, 2);
  await assert.rejects(drill(folder, {}, context), { message: /time in the future/ });
});

test('does not repeat a presigned URL', async () => {
  await assert.rejects(verifyAll(['https://s3.example/a?X-Amz-Signature=secret']), {
    message: 'cannot read a URL of HTTP',
  });
});

test('reads the usual formats of date in a name', () => {
  const known = {
    'etcd-2026-03-02.db': '2026-03-02T00:00:00',
    'etcd-20260302.db.gz': '2026-03-02T00:00:00',
    'etcd-2026-03-02-0915.db': '2026-03-02T09:15:00',
    'etcd-1772442000000.db': '2026-03-02T09:00:00',
    'etcd-2026030229.db': undefined,
    'etcd-20260302091507.db': '2026-03-02T09:15:07',
    'etcd 2026-03-02 09:15:07.db': '2026-03-02T09:15:07',
    'prod-20240101-2026-03-02T09:15:07Z.snap': '2026-03-02T09:15:07',
    '2026-01-01T00:00:00Z-1/etcd-2026-03-02.db': '2026-03-02T00:00:00',
    '2026-03-02/first.db': undefined,
  };
  for (const [name, time] of Object.entries(known))
    assert.equal(timeInName(name), Date.parse(`${time}Z`), name);
});

test('takes an empty object with the name of a prefix for a folder', async (t) => {
  const files = await LAYOUTS['kOps']!(BACKUP, 1);
  const folder = await PLACES['bucket']!(t, {
    ...files,
    [dirname(Object.keys(files)[0]!)]: new Uint8Array(),
  });
  assert.equal((await verifyAll([folder])).outcome, 'good');
  assert.equal((await verifyAll([`${folder}/${dirname(Object.keys(files)[0]!)}`])).outcome, 'good');
});

test('reports a backup that is missing from a folder of kOps in an archive', async (t) => {
  const files = { ...(await LAYOUTS['kOps']!(BACKUP, 1)), ...(await LAYOUTS['kOps']!(BACKUP, 2)) };
  const [kept, lost] = Object.keys(files).filter((name) => name.endsWith('.gz')) as [string, string];
  delete files[lost];
  const archive = join(writeFiles(scratch(t), { 'a.tar': tarOf(files) }), 'a.tar');
  assert.equal((await verifyAll([archive])).outcome, 'damage');
  assert.equal((await verifyAll([join(archive, kept)])).outcome, 'good');
});

test('calls a compressed backup with a zeroed start damaged', async (t) => {
  const [[name, bytes]] = Object.entries(await LAYOUTS['kOps']!(BACKUP, 1)) as [[string, Uint8Array]];
  const folder = writeFiles(scratch(t), { [name]: Buffer.concat([Buffer.alloc(4096), bytes]) });
  assert.equal((await verifyAll([folder])).outcome, 'damage');
});

test('calls a cut archive of k0s damaged, although no database is left in it', async (t) => {
  const archive = tarOf({
    'pki/ca.crt': Buffer.from('-'),
    'k0s.yaml': Buffer.from('-'),
    'etcd-snapshot.db': BACKUP,
  });
  const folder = writeFiles(scratch(t), { 'k0s_backup_1.tar.gz': gzipSync(archive.subarray(0, 2100)) });
  assert.equal((await verifyAll([folder])).outcome, 'damage');
});

test('does not pass over an encrypted backup in an archive, or a missing SHA-256', async (t) => {
  const folder = writeFiles(scratch(t), {
    'two.tar': tarOf({ old: BACKUP, 'new.age': await encrypted(BACKUP) }),
    'cut.tar': tarOf({ 'Full-0-19-1772442000': BACKUP.subarray(0, -TRAILER_SIZE) }),
  });
  await assert.rejects(snapshotStatus(join(folder, 'two.tar'), plainContext()), { code: 'kind.several' });
  assert.equal((await verifyAll([join(folder, 'cut.tar')])).outcome, 'damage');
});

test('requires the SHA-256 of the backup in a renamed zip of RKE1', async (t) => {
  const zip = zipOf({ '/backup/manual': BACKUP.subarray(0, -TRAILER_SIZE) });
  assert.equal((await verifyAll([writeFiles(scratch(t), { 'manual.zip': zip })])).outcome, 'damage');
});

test('does not pass over an empty backup beside a packed one in an archive', async (t) => {
  const files = await LAYOUTS['k3s']!(BACKUP, 1);
  const outcomeOf = async (more: Files): Promise<string> =>
    (await verifyAll([writeFiles(scratch(t), { 'a.tar': tarOf({ ...files, ...more }) })])).outcome;
  assert.equal(await outcomeOf({}), 'good');
  assert.equal(await outcomeOf({ 'etcd-snapshot-a-1772442002.zip': Buffer.alloc(0) }), 'failed');
});

test('ignores an empty file beside the backup of a layout in an archive', async (t) => {
  const files = {
    'manifests/empty': Buffer.alloc(0),
    'etcd-snapshot.db': BACKUP,
    'pki/empty': Buffer.alloc(0),
  };
  assert.equal((await verifyAll([writeFiles(scratch(t), { 'k0s.tar': tarOf(files) })])).outcome, 'good');
});

test('does not pass over deltas in an archive beside a backup', async (t) => {
  const deltas = tarOf({ 'Incr-00000011-00000012-1772442000': Buffer.from('[]') });
  const folder = writeFiles(scratch(t), { 'a.tar': tarOf({ 'backup.db': BACKUP, 'deltas.tar': deltas }) });
  assert.equal((await verifyAll([folder])).outcome, 'failed');
});

test('does not take text for zlib', async (t) => {
  const folder = writeFiles(scratch(t), { formula: Buffer.from('x^2 + y^2 = 1\n') });
  assert.equal((await verifyAll([folder])).counts.unchecked, 1);
});

test('does not quote a secret from a text file', async (t) => {
  const texts = [
    IDENTITY,
    'ETCDCTL_PASSWORD=hunter2 and more',
    'user: root\npassword: hunter2',
    'PW=hunter2, and more',
    'admin:hunter2 and more',
  ];
  const folder = writeFiles(
    scratch(t),
    Object.fromEntries(texts.map((text, i) => [`f${i}`, Buffer.from(text)])),
  );
  assert.doesNotMatch(JSON.stringify(await verifyAll([folder])), /hunter|KEY-1/);
});

for (const [place, store] of Object.entries(PLACES))
  test(`takes only a subfolder with binary files for a missed input of recover, in a ${place}`, async (t) => {
    const files = { 'a.db': BACKUP, 'logs/2026/job': Buffer.from('done\n'), 'old/b/c': BACKUP };
    const folder = await store(t, files);
    assert.equal((await recover([folder], {}, context)).verdict, 'PARTIAL');
    assert.notEqual((await recover([folder], { exclude: ['old'] }, context)).verdict, 'PARTIAL');
  });

test('misses the backup of a companion in an archive too', async (t) => {
  const companion = gzipSync(tarOf({ 'tls.crt': Buffer.from('text'), 'tls.key': Buffer.from('text') }));
  const files = {
    'snapshot_2026-03-01_090000.db': BACKUP,
    'static_kuberesources_2026-03-01_090000.tar.gz': companion,
  };
  const outcomeOf = async (more: Files): Promise<string> =>
    (await verifyAll([writeFiles(scratch(t), { 'a.tar': tarOf({ ...files, ...more }) })])).outcome;
  assert.equal(await outcomeOf({}), 'good');
  assert.equal(await outcomeOf({ 'static_kuberesources_2026-03-02_090000.tar.gz': companion }), 'damage');
});

test('requires the SHA-256 of a backup of k3s with any name', async (t) => {
  const folder = writeFiles(scratch(t), { 'mine-node1-1772442000': BACKUP.subarray(0, -TRAILER_SIZE) });
  assert.equal((await verifyAll([folder])).outcome, 'damage');
});

test('takes no IP address for a time of day', () => {
  const modifiedMs = Date.parse('2026-03-02T13:00Z');
  for (const name of ['etcd-2026-03-02-10.20.0.9.db', '20260302_10.20.30.9'])
    assert.equal(timeInName(name, modifiedMs), modifiedMs);
});

test('dates a new copy of a backup of k3s by its name', async (t) => {
  const folder = writeFiles(scratch(t), { 'etcd-snapshot-node1-1772442000': BACKUP });
  assert.equal((await verifyAll([folder])).newest!.modifiedMs, 1_772_442_000_000);
});

test('warns if the newest file is not named like the backups of the layout', async (t) => {
  const folder = writeFiles(scratch(t), { 'etcd-snapshot-node1-1772442000': BACKUP });
  assert.deepEqual((await verifyAll([folder])).doubts, []);
  writeFiles(folder, { 'copy.db': BACKUP });
  assert.match((await verifyAll([folder])).doubts.join(), /copy\.db, is not named like the other backups/);
});

test('orders by the name for a layout, and otherwise by the modification time', () => {
  const nowMs = Date.parse('2026-03-12T07:00Z');
  const at = (path: string, ageHours: number) => ({ path, modifiedMs: nowMs - ageHours * 3_600_000 });
  const files = [
    at('etcd-snapshot-copied-1772442000', 0),
    at('etcd-2026-03-11.db', 3),
    at('manual.db', 2),
    at('etcd-2026-01-01.db', 1),
    at('snapshot_2026-03-12_120000.db', 0),
    at('snapshot_2026-03-12_130000.db', 5),
  ];
  assert.deepEqual(inOrderOfTime(files.toReversed(), nowMs), files);
});

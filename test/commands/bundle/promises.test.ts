/** The promises of `bundle`: a bundle is reproducible, has the files of its input, and appears atomically. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  appendFileSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { CorruptError, ToolError } from '../../../src/errors.ts';
import { statusResponse } from '../../../src/format/proto/maintenance-service.ts';
import { listSegments } from '../../../src/format/wal/reader.ts';
import { type Context, plainContext } from '../../../src/context.ts';
import { decodeManifest, type Manifest } from '../../../src/input/manifest.ts';
import { summarizeWal } from '../../../src/datadir/needed-files.ts';
import { createBundle, type CreateOptions, type CreateReport } from '../../../src/commands/bundle/bundle.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import { verifySnapshot } from '../../../src/check/verify-input.ts';
import { tarGz, untarGz } from '../../support/bundles.ts';
import { NEVER_MS } from '../../support/fake-time.ts';
import { type DiskCall, type Fault, faultyDisk, hastyDisk } from '../../support/faulty-disk.ts';
import { fixture, memberDir, VERSIONS } from '../../support/fixtures.ts';
import { appendTo, treeOf } from '../../support/member-copy.ts';
import { openAt, putKeys, takeSnapshot } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';
import { sendBackup, startSnapshotServer } from '../../support/snapshot-server.ts';
import { needs, NEEDS_LOCKS } from '../../support/needs.ts';
import { readStart } from '../../support/promises.ts';

const NEEDS_TAR = needs('tar', 'gzip');

const hasty = (over: Partial<Context> = {}): Context => plainContext({ disk: hastyDisk(), ...over });

function bundle(
  path: string,
  output: string,
  over: Partial<CreateOptions> = {},
  context = hasty(),
): Promise<CreateReport> {
  const options = { paths: [path], to: { file: output }, container: 'tar.gz', madeWith: 'a test' } as const;
  return createBundle({ ...options, ...over }, context);
}

/** Copies a member without its preallocated space, using its backup as the database. */
function smallMember(folder: string, version: (typeof VERSIONS)[number]): string {
  const dataDir = join(folder, 'data');
  const snap = `0000000000000002-0000000000000015.snap`;
  for (const name of ['snap', 'wal']) mkdirSync(join(dataDir, 'member', name), { recursive: true });
  copyFileSync(fixture(`datadir/snap-${version}-${snap}`), join(dataDir, 'member', 'snap', snap));
  const backup = readFileSync(fixture(`snap/snap-${version}.db`));
  writeFileSync(join(dataDir, 'member', 'snap', 'db'), backup.subarray(0, -32));
  const segment = '0000000000000000-0000000000000000.wal';
  const log = readStart(join(memberDir(version), 'wal', segment));
  writeFileSync(join(dataDir, 'member', 'wal', segment), log);
  return dataDir;
}

/** Unpacks a bundle with the system's tar. The manifest is the first entry. */
function unpack(path: string, folder: string): { manifest: Manifest; files: Map<string, Buffer> } {
  const target = join(folder, `${basename(path)}.unpacked`);
  mkdirSync(target);
  execFileSync('tar', ['-xf', path, '-C', target]);
  const listed = execFileSync('tar', ['-tf', path], { encoding: 'utf8' }).trim().split('\n');
  const names = listed.filter((name) => !name.endsWith('/'));
  assert.equal(names.shift(), 'manifest.json');
  const manifest = decodeManifest(readFileSync(join(target, 'manifest.json')));
  assert.deepEqual(
    manifest.parts.map(({ name }) => name),
    names,
  );
  const files = new Map(names.map((name) => [name, readFileSync(join(target, name))]));
  for (const { name, sizeBytes, sha256 } of manifest.parts) {
    const bytes = files.get(name)!;
    assert.deepEqual(
      [bytes.length, createHash('sha256').update(bytes).digest('hex')],
      [sizeBytes, sha256],
      name,
    );
  }
  return { manifest, files };
}

for (const version of VERSIONS) {
  test(`bundles a member of etcd ${version} unchanged and reproducibly`, NEEDS_TAR, async (t) => {
    const folder = scratch(t);
    const dataDir = smallMember(folder, version);
    writeFileSync(join(dataDir, 'member', 'snap', 'tmp123'), 'left behind');
    const before = treeOf(dataDir);
    const output = join(folder, 'one.tar.gz');
    const report = await bundle(dataDir, output);
    await bundle(dataDir, join(folder, 'two.tar.gz'));
    assert.deepEqual(treeOf(dataDir), before);
    assert.deepEqual(readFileSync(join(folder, 'two.tar.gz')), readFileSync(output));
    assert.equal(
      createHash('sha256').update(readFileSync(output)).digest('hex'),
      report.sha256.toString('hex'),
    );

    const { manifest, files } = unpack(output, folder);
    assert.deepEqual(
      [...files.keys()],
      [
        'member/snap/db',
        'member/snap/0000000000000002-0000000000000015.snap',
        'member/wal/0000000000000000-0000000000000000.wal',
      ],
    );
    for (const [name, bytes] of files) assert.ok(bytes.equals(readFileSync(join(dataDir, name))), name);
    const { hash, hashRevision } = await hashkv(dataDir, {}, plainContext());
    assert.deepEqual([manifest.hashKv?.hash, manifest.revision], [hash, hashRevision]);
    assert.deepEqual(
      [manifest.kind, manifest.storageVersion, manifest.memberName, manifest.log?.firstIndex],
      ['member', version, `m${version}`, 1],
    );
  });

  test(
    `bundles a backup of etcd ${version} with its SHA-256, and a database as member/snap/db`,
    NEEDS_TAR,
    async (t) => {
      const folder = scratch(t);
      const backup = fixture(`snap/snap-${version}.db`);
      await bundle(backup, join(folder, 'backup.tar'), { container: 'tar' });
      const one = unpack(join(folder, 'backup.tar'), folder);
      assert.deepEqual([one.manifest.kind, [...one.files.keys()]], ['backup', ['snapshot.db']]);
      assert.ok(one.files.get('snapshot.db')!.equals(readFileSync(backup)));

      const database = join(folder, 'db');
      writeFileSync(database, readFileSync(backup).subarray(0, -32));
      await bundle(database, join(folder, 'database.tar.gz'));
      const two = unpack(join(folder, 'database.tar.gz'), folder);
      assert.deepEqual([two.manifest.kind, [...two.files.keys()]], ['database', ['member/snap/db']]);
      await bundle(database, join(folder, 'x.db.gz'), { container: 'db.gz' });
      assert.ok(gunzipSync(readFileSync(join(folder, 'x.db.gz'))).equals(readFileSync(database)));
    },
  );
}

test('includes only the last snapshot and the WAL after it', NEEDS_TAR, async (t) => {
  const folder = scratch(t);
  const dataDir = join(folder, 'data');
  const member = await openAt(dataDir, { segmentBytes: 1 << 14, disk: hastyDisk() });
  try {
    await putKeys(member, 'a', 200);
    await takeSnapshot(member);
    await putKeys(member, 'b', 400);
    await takeSnapshot(member);
    await putKeys(member, 'c', 20);
  } finally {
    await member.release();
  }
  await bundle(dataDir, join(folder, 'member.tar.gz'));
  const { manifest, files } = unpack(join(folder, 'member.tar.gz'), folder);
  const all = readdirSync(join(dataDir, 'member', 'wal')).filter((name) => name.endsWith('.wal'));
  const snaps = readdirSync(join(dataDir, 'member', 'snap')).filter((name) => name.endsWith('.snap'));
  const names = [...files.keys()];
  assert.equal(snaps.length, 2);
  assert.ok(all.length > 2 && names.length < 2 + all.length, names.join(' '));
  assert.deepEqual(names.slice(0, 2), ['member/snap/db', `member/snap/${snaps[1]}`]);
  assert.deepEqual(
    names.slice(2),
    all.slice(-names.length + 2).map((name) => `member/wal/${name}`),
  );
  assert.ok(manifest.log!.firstIndex > 1 && manifest.log!.lastIndex > manifest.log!.firstIndex);
  // The order of the files does not matter.
  const packed = readFileSync(join(folder, 'member.tar.gz'));
  const [first, database, snap, segment, ...rest] = await untarGz(packed);
  const mixed = join(folder, 'mixed.tar.gz');
  writeFileSync(mixed, await tarGz([first!, segment!, database!, snap!, ...rest]));
  assert.equal((await verifySnapshot(mixed, {}, hasty())).verdict, 'GOOD');
  const unpackedDir = join(folder, 'member.tar.gz.unpacked');
  const again = await openAt(unpackedDir, { disk: hastyDisk() });
  assert.equal(again.applier.consistentIndex >= manifest.log!.lastIndex, true);
  await again.release();
});

test('bundles a member without keys', async (t) => {
  const folder = scratch(t);
  const dataDir = join(folder, 'data');
  await (await openAt(dataDir, { disk: hastyDisk() })).release();
  const output = join(folder, 'x.tar.gz');
  const { manifest } = await bundle(dataDir, output);
  assert.deepEqual([manifest.revision, manifest.hashKv?.revision], [1, 1]);
  const { verdict, findings } = await verifySnapshot(output, {}, hasty());
  assert.equal(verdict, 'GOOD', JSON.stringify(findings));
});

test('creates the same bundle from loose files as from their directory', async (t) => {
  const folder = scratch(t);
  const dataDir = smallMember(folder, '3.6');
  // A copy preserves times only to about a millisecond.
  for (const name of Object.keys(treeOf(dataDir))) utimesSync(join(dataDir, name), 1e9, 1e9);
  await bundle(dataDir, join(folder, 'one.tar.gz'));
  const loose = join(folder, 'loose');
  mkdirSync(loose);
  const paths = Object.keys(treeOf(dataDir))
    .filter((name) => /\.(?:snap|wal)$|db$/.test(name))
    .map((name) => {
      const path = join(loose, basename(name) === 'db' ? 'copy-of-db' : basename(name));
      cpSync(join(dataDir, name), path, { preserveTimestamps: true });
      return path;
    });
  assert.equal(paths.length, 3);
  await bundle('', join(folder, 'two.tar.gz'), { paths });
  assert.deepEqual(readFileSync(join(folder, 'two.tar.gz')), readFileSync(join(folder, 'one.tar.gz')));
  const output = join(folder, 'three.tar.gz');
  const segment = paths.find((path) => path.endsWith('.wal'))!;
  const log = readFileSync(segment);
  log[3000]! ^= 1;
  writeFileSync(segment, log);
  await assert.rejects(bundle('', output, { paths }), (error) => {
    assert.ok(error instanceof CorruptError);
    assert.equal(error.where?.file, segment);
    return true;
  });
  const others = paths.filter((path) => path !== segment);
  const problem = 'there is no segment in member/wal: a server would start a new cluster on this database';
  await assert.rejects(bundle('', output, { paths: others }), {
    message: problem,
    hint: 'to bundle it with its damage, add --accept-loss',
  });
  const accepted = join(folder, 'four.tar.gz');
  const { manifest } = await bundle('', accepted, { paths: others, acceptLoss: true });
  assert.deepEqual(manifest.damage, [{ code: 'log.start', message: problem }]);
  const backup = fixture('snap/snap-3.6.db');
  await assert.rejects(bundle('', output, { paths: [backup, segment] }), {
    message: /is a backup and must be/,
  });
  await assert.rejects(bundle('', output, { paths: [accepted, segment] }), {
    message: /is an archive and must be/,
  });
  await assert.rejects(bundle('', output, { paths: [join(backup, 'below'), segment] }), ToolError);
  await assert.rejects(bundle('', output, { paths: [backup, ...paths] }), { message: /cannot both be/ });
  await assert.rejects(bundle('', output, { paths: [segment, segment] }), { message: /cannot both be/ });
});

test('rejects a damaged input, or records the damage in the manifest', NEEDS_TAR, async (t) => {
  const folder = scratch(t);
  const output = join(folder, 'x.tar.gz');
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  backup[16870]! ^= 1;
  const path = join(folder, 'damaged.db');
  writeFileSync(path, backup);
  await assert.rejects(bundle(path, output), { name: 'CorruptError', message: /^key 8 of page 4/ });
  assert.deepEqual(readdirSync(folder), ['damaged.db']);
  const { manifest } = await bundle(path, output, { acceptLoss: true });
  assert.ok(manifest.damage.some(({ code }) => code === 'backup.digest'));
  assert.ok(unpack(output, folder).files.get('snapshot.db')!.equals(backup));

  const dataDir = smallMember(folder, '3.6');
  const segment = join(dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  const log = readFileSync(segment);
  log[3000]! ^= 1;
  writeFileSync(segment, log);
  await assert.rejects(bundle(dataDir, join(folder, 'y.tar.gz')), { name: 'CorruptError' });
});

test('records the hash of the keys if only the SHA-256 is wrong', async (t) => {
  const folder = scratch(t);
  const intact = fixture('snap/snap-3.6.db');
  const backup = readFileSync(intact);
  backup[backup.length - 1]! ^= 1;
  const path = join(folder, 'damaged.db');
  writeFileSync(path, backup);
  const { manifest } = await bundle(path, join(folder, 'x.tar.gz'), { acceptLoss: true });
  assert.equal(manifest.hashKv?.hash, (await hashkv(intact, {}, plainContext())).hash);
});

test('fails if the input changes while it is bundled', async (t) => {
  const folder = scratch(t);
  const dataDir = smallMember(folder, '3.6');
  const segment = join(dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  let isTouched = false;
  const write = (): void => {
    if (!isTouched) appendFileSync(segment, 'more');
    isTouched = true;
  };
  await assert.rejects(bundle(dataDir, '', { to: { write } }), { code: 'backup.changing' });
  assert.ok(isTouched);
});

test('copies a running member, and rejects its database alone', NEEDS_LOCKS, async (t) => {
  const folder = scratch(t);
  const dataDir = smallMember(folder, '3.6');
  const lock = await lockExclusive(join(dataDir, 'member', 'snap', 'db'), { timeoutMs: 1000 });
  t.after(() => lock.release());
  assert.equal((await bundle(dataDir, join(folder, 'all.tar.gz'))).manifest.kind, 'running member');
  await assert.rejects(bundle(join(dataDir, 'member', 'snap', 'db'), join(folder, 'x.tar.gz')), {
    code: 'lock.held',
    hint: /bundle create .* --endpoints URL/,
  });
});

test('commits the output only if it reads back, and never overwrites a file', async (t) => {
  const folder = scratch(t);
  const backup = fixture('snap/snap-3.6.db');
  const output = join(folder, 'x.tar.gz');
  const disk = realDisk();
  const flipping = {
    ...disk,
    write(fd: number, bytes: Uint8Array, position: number): void {
      const copy = Uint8Array.from(bytes);
      copy[copy.length - 1]! ^= 1;
      disk.write(fd, copy, position);
    },
  };
  await assert.rejects(bundle(backup, output, {}, plainContext({ disk: flipping })), {
    code: 'backup.digest',
  });
  assert.deepEqual(readdirSync(folder), []);
  writeFileSync(output, 'mine');
  await assert.rejects(bundle(backup, output), { code: 'restore.target-exists' });
  const nowhere = join(folder, 'none', 'x.tar.gz');
  await assert.rejects(bundle(backup, nowhere), { message: `open ${nowhere}: no such file or directory` });
  assert.equal(readFileSync(output, 'utf8'), 'mine');
});

/** Returns the open files of this process, or none if the system does not list them. */
function openedBelow(folder: string): string[] {
  const descriptors = existsSync('/proc/self/fd') ? readdirSync('/proc/self/fd') : [];
  return descriptors.flatMap((fd) => {
    const path = `/proc/self/fd/${fd}`;
    const file = existsSync(path) ? readlinkSync(path) : '';
    return file.startsWith(folder) ? [file] : [];
  });
}

test('leaves no files of a running member after any disk failure', async (t) => {
  const folder = scratch(t);
  const dataDir = smallMember(folder, '3.6');
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  const sent = { database: backup.subarray(0, -32), digest: backup.subarray(-32) };
  const { reader } = await summarizeWal(listSegments(join(dataDir, 'member', 'wal')).segments, new Pacer());
  const header = { memberId: reader.metadata!.nodeId };
  const { server, endpoint } = await startSnapshotServer((stream) => sendBackup(stream, sent), {
    '/etcdserverpb.Maintenance/Status': () => statusResponse.encode({ header }),
  });
  t.after(() => server.close(0));
  const output = join(folder, 'x.tar.gz');
  const before = treeOf(folder);
  const calls: DiskCall[] = [];
  const run = (fault?: Fault): Promise<CreateReport> => {
    const disk = faultyDisk(fault, { disk: hastyDisk(), onCall: (call) => calls.push(call) });
    return bundle(dataDir, output, { server: { endpoint, dialTimeoutMs: NEVER_MS } }, plainContext({ disk }));
  };
  const { manifest } = await run();
  assert.deepEqual([manifest.kind, manifest.parts.length], ['running member', 3]);
  assert.ok(manifest.parts[2]!.cut!.sizeBytes > 0);
  rmSync(output);
  const link = calls.findIndex(({ operation }) => operation === 'link');
  for (const { number, operation } of calls.slice(0, link)) {
    await assert.rejects(run({ kind: 'fail once', at: number }), ToolError, `${number}, ${operation}`);
    assert.deepEqual(treeOf(folder), before, `${number}, ${operation}`);
    assert.deepEqual(openedBelow(dataDir), [], `${number}, ${operation}`);
  }
});

test('rejects db.gz if the WAL has entries that the database lacks', async (t) => {
  const folder = scratch(t);
  const dataDir = smallMember(folder, '3.6');
  const output = join(folder, 'x.db.gz');
  await bundle(dataDir, output, { container: 'db.gz' });
  const database = readFileSync(join(dataDir, 'member', 'snap', 'db'));
  assert.ok(gunzipSync(readFileSync(output)).equals(database));
  appendTo(dataDir, (writer) => writer.entry({ type: 0, term: 2, index: 34 }));
  await assert.rejects(bundle(dataDir, join(folder, 'y.db.gz'), { container: 'db.gz' }), {
    code: 'bundle.log',
    message: `the database of ${dataDir} is at entry 33, and its log goes on to 34: without the log those writes are lost`,
    hint: `bundle it as .tar.gz, or first: etcdkit snapshot save --data-dir ${dataDir} --keep-tail -o FILE`,
  });
});

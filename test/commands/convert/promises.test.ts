/** The promises of `convert`, on files of real etcd. */
import assert from 'node:assert/strict';
import {
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { plainContext } from '../../../src/context.ts';
import { convert } from '../../../src/commands/convert/convert.ts';
import { LevelBackend } from '../../../src/server/backend/level.ts';
import { tarOf } from '../../support/archives.ts';
import { contentOfFile } from '../../support/database-content.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { fixture, readFixture, unpacked, VERSIONS } from '../../support/fixtures.ts';
import { contentOfLevel } from '../../support/level-content.ts';
import { copyFixture, treeOf } from '../../support/member-copy.ts';
import { NEEDS_LEVELDB, NEEDS_LOCKS, NEEDS_ROOT } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';
import {
  assertKeepsLateFile,
  changingFailure,
  failureTests,
  Folder,
  SEGMENT,
} from '../../support/promises.ts';

const context = plainContext({ disk: hastyDisk() });

describe('a database', NEEDS_LEVELDB, () => {
  const inputs = [
    ...VERSIONS.map((version) => fixture(`snap/snap-${version}.db`)),
    unpacked('kubernetes/k8s-small-after-3.6.db.gz', 'k8s-small-after-3.6.db'),
  ];
  for (const path of inputs) {
    test(`${path.split('/').at(-1)} comes back with the same rows and hashes`, async (t) => {
      const folder = scratch(t);
      const [level, back] = [join(folder, 'level'), join(folder, 'back.db')];
      const there = await unchanged(path, () => convert(path, { output: level, to: 'level' }, context));
      const before = treeOf(level);
      const here = await convert(level, { output: back, to: 'bolt' }, context);
      assert.deepEqual(treeOf(level), before);
      assert.deepEqual(
        [here.hash, here.hashKv, here.revision, here.compactRevision, here.recordCount],
        [there.hash, there.hashKv, there.revision, there.compactRevision, there.recordCount],
      );
      const content = contentOfFile(path);
      assert.deepEqual(contentOfLevel(level), content);
      assert.deepEqual(contentOfFile(back), content);
      const { damageCount, kind } = await verify(back);
      assert.deepEqual([damageCount, kind], [0, 'backup']);
      assert.deepEqual(readdirSync(folder).sort(), ['back.db', 'level']);
    });
  }

  test('is converted from an archive', async (t) => {
    const output = join(scratch(t), 'level');
    await convert(fixture('kubernetes/k8s-small-after-3.6.db.gz'), { output, to: 'level' }, context);
    assert.ok(contentOfLevel(output).get('key')!.size > 100);
  });
});

test('converts a LevelDB in an archive to the requested engine', NEEDS_LEVELDB, async (t) => {
  const folder = scratch(t);
  const [level, packed] = [join(folder, 'level'), join(folder, 'level.tar')];
  const there = await convert(fixture('snap/snap-3.6.db'), { output: level, to: 'level' }, context);
  const files = readdirSync(level).map((name) => [`level/${name}`, readFileSync(join(level, name))]);
  writeFileSync(packed, tarOf(Object.fromEntries(files) as Record<string, Uint8Array>));
  for (const to of ['bolt', 'level'] as const) {
    const report = await convert(packed, { output: join(folder, `new-${to}`), to }, context);
    assert.deepEqual([report.from, report.hash], ['level', there.hash]);
  }
});

describe('a stopped member', NEEDS_LEVELDB, () => {
  for (const version of VERSIONS) {
    test(`of ${version} keeps its WAL in both directions`, async (t) => {
      const folder = scratch(t);
      const path = copyFixture(folder, version);
      const before = treeOf(path);
      const [level, back] = [join(folder, 'level'), join(folder, 'back')];
      await convert(path, { output: level, to: 'level' }, context);
      assert.deepEqual(treeOf(path), before);
      const backend = await LevelBackend.open(hastyDisk(), join(level, 'member', 'snap', 'db'));
      assert.ok(backend.get('meta', Buffer.from('consistent_index')));
      await backend.close();
      await convert(level, { output: back, to: 'bolt' }, context);
      const isLogOrSnap = (name: string): boolean => /\.(?:wal|snap)$/.test(name);
      const names = Object.keys(before).filter(isLogOrSnap);
      assert.deepEqual(Object.keys(treeOf(back)).filter(isLogOrSnap), names);
      for (const name of names)
        assert.ok(readFileSync(join(back, name)).equals(readFileSync(join(path, name))), name);
      assert.equal((await verify(back)).damageCount, 0);
    });
  }
});

test('keeps the owner of the member', { skip: NEEDS_ROOT.skip || NEEDS_LEVELDB.skip }, async (t) => {
  const folder = scratch(t);
  const path = copyFixture(folder, '3.6');
  const [uid, gid] = [1234, 2345];
  for (const name of ['', 'member']) chownSync(join(path, name), uid, gid);
  const output = join(folder, 'level');
  await convert(path, { output, to: 'level' }, context);
  for (const name of ['', 'member/snap/db/CURRENT', 'member/wal']) {
    const stat = statSync(join(output, name));
    assert.deepEqual([stat.uid, stat.gid], [uid, gid], name);
  }
});

describe('writes nothing', NEEDS_LEVELDB, () => {
  test('if the target exists', async (t) => {
    const output = scratch(t);
    writeFileSync(join(output, 'mine'), '');
    const path = fixture('snap/snap-3.6.db');
    await assert.rejects(convert(path, { output, to: 'level' }, context), { code: 'restore.target-exists' });
    const member = copyFixture(scratch(t), '3.6');
    await assert.rejects(convert(member, { output, to: 'level' }, context), {
      code: 'restore.target-exists',
    });
    assert.deepEqual(readdirSync(output), ['mine']);
  });

  test('if the input is damaged or its SHA-256 does not match', async (t) => {
    const folder = scratch(t);
    const path = join(folder, 'backup.db');
    const output = join(folder, 'out');
    for (const at of [3 * 4096 + 40, 9000]) {
      const bytes = Buffer.from(readFixture('snap/snap-3.6.db'));
      bytes[at]! ^= 1;
      writeFileSync(path, bytes);
      await assert.rejects(
        convert(path, { output, to: 'level' }, context),
        { name: 'CorruptError' },
        `${at}`,
      );
      assert.deepEqual(readdirSync(folder), ['backup.db']);
    }
  });

  test('if the LevelDB is damaged', async (t) => {
    const folder = scratch(t);
    const [path, output] = [join(folder, 'level'), join(folder, 'out.db')];
    await convert(fixture('snap/snap-3.6.db'), { output: path, to: 'level' }, context);
    const table = join(
      path,
      readdirSync(path).find((name) => name.endsWith('.ldb'))!,
    );
    const bytes = readFileSync(table);
    bytes[200]! ^= 1;
    writeFileSync(table, bytes);
    await assert.rejects(convert(path, { output, to: 'bolt' }, context), { name: 'CorruptError' });
    assert.equal(existsSync(output), false);
  });

  test('if the target is inside the input or has an invalid path', async (t) => {
    const path = copyFixture(scratch(t), '3.6');
    const link = join(scratch(t), 'link');
    symlinkSync(join(path, 'member'), link);
    for (const output of [join(path, 'new'), join(path, 'member', 'snap', 'new'), join(link, 'new'), ''])
      await assert.rejects(convert(path, { output, to: 'level' }, context), { code: 'usage' });
    await assert.rejects(convert(fixture('snap/snap-3.6.db'), { output: '', to: 'level' }, context), {
      code: 'usage',
    });
    assert.deepEqual(readdirSync(path), ['member']);
  });

  test('if the input already uses the target engine', async (t) => {
    const output = join(scratch(t), 'out');
    await assert.rejects(convert(fixture('snap/snap-3.6.db'), { output, to: 'bolt' }, context), {
      code: 'usage',
    });
  });

  test('if the WAL is missing from the directory', async (t) => {
    const path = copyFixture(scratch(t), '3.6');
    const walDir = join(scratch(t), 'wal');
    renameSync(join(path, 'member', 'wal'), walDir);
    const output = join(scratch(t), 'out');
    await assert.rejects(convert(path, { output, to: 'level' }, context), { code: 'wal.sequence' });
    const alone = join(path, 'member', 'snap', 'db');
    await assert.rejects(convert(alone, { walDir, output, to: 'level' }, context), {
      code: 'usage.arguments',
    });
    await convert(path, { walDir, output, to: 'level' }, context);
    assert.deepEqual(readdirSync(join(output, 'member', 'wal')), readdirSync(walDir));
  });

  test('if a received database is waiting to be installed', async (t) => {
    const path = copyFixture(scratch(t), '3.6');
    const snapDir = join(path, 'member', 'snap');
    copyFileSync(join(snapDir, 'db'), join(snapDir, '00000000000000ff.snap.db'));
    const output = join(scratch(t), 'out');
    mkdirSync(output);
    await assert.rejects(convert(path, { output, to: 'level' }, context), { code: 'log.start' });
    assert.deepEqual(readdirSync(output), []);
  });
});

const TO_LEVEL = '--to level -o out';

test('convert does not replace a file that appears during the run', NEEDS_LEVELDB, async (t) => {
  const folder = new Folder(t);
  await folder.run(`convert backup.db ${TO_LEVEL}`);
  await assertKeepsLateFile(folder, 'convert out --to bolt -o back.db', 'back.db');
});

failureTests('convert', [
  { ...changingFailure(`backup.db ${TO_LEVEL}`, 'backup.db'), ...NEEDS_LEVELDB },
  { ...changingFailure(`data ${TO_LEVEL}`, SEGMENT), ...NEEDS_LEVELDB },
  {
    when: 'a running etcd',
    line: `data ${TO_LEVEL}`,
    exitCode: 4,
    code: 'lock.held',
    prepare: (folder) => folder.lock(),
    ...NEEDS_LOCKS,
  },
]);

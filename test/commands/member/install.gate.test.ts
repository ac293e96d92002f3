import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { copyFixture } from '../../support/member-copy.ts';
import { needs } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

const DATABASE = 'member/snap/db';
const CLUSTER = ['--initial-cluster', 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380'];

/** A volume in which member a of the restore `first` is installed. */
async function setUp(t: TestContext) {
  const directory = scratch(t);
  const volume = join(directory, 'volume');
  const restore = async (name: string, ...flags: string[]): Promise<void> => {
    const words = ['restore', fixture('snap/snap-3.6.db'), '--all-members', name, ...CLUSTER, ...flags];
    assert.equal((await runCommand(words, { directory })).exitCode, 0);
  };
  const install = (path: string, ...flags: string[]) =>
    runCommand(['member', 'install', path, '--data-dir', volume, '--yes', ...flags], { directory });
  const expectRefusal = async (path: string, reason: RegExp): Promise<void> => {
    const stateOf = () => [readdirSync(volume), readFileSync(join(volume, DATABASE))];
    const before = stateOf();
    const { exitCode, stderr } = await install(path);
    assert.match(stderr, reason);
    assert.deepEqual([exitCode, stateOf()], [4, before]);
  };
  mkdirSync(volume);
  await restore('first');
  assert.equal((await install('first/a.etcd')).exitCode, 0);
  return { directory, volume, restore, install, expectRefusal };
}

describe('member install --data-dir', needs('flock', 'tar', 'gzip'), () => {
  test('installs an archive once, keeps the old data, and names what it has not checked', async (t) => {
    const { directory, volume, restore, install } = await setUp(t);
    await restore('second');
    execFileSync('tar', ['-czf', 'a.tar.gz', '-C', 'second/a.etcd', 'member'], { cwd: directory });
    assert.match((await install('a.tar.gz')).stderr, /not checked: whether all old members are stopped/);
    assert.match((await install('a.tar.gz')).stdout, /^a is installed/);
    const [, kept, ...others] = readdirSync(volume);
    assert.deepEqual(others, []);
    assert.deepEqual(
      [readFileSync(join(volume, DATABASE)), readFileSync(join(volume, kept!, 'snap/db'))],
      ['second', 'first'].map((name) => readFileSync(join(directory, name, 'a.etcd', DATABASE))),
    );
  });

  test('moves the files aside in which an image remembers the old member, and no other', async (t) => {
    const { directory, volume, restore, install } = await setUp(t);
    for (const name of ['member_id', 'new_member_envs', '../member_removal.log', 'ca.pem'])
      writeFileSync(join(volume, name), 'old');
    await restore('second');
    assert.equal((await install('second/a.etcd')).exitCode, 0);
    const namesIn = (path: string): string[] =>
      readdirSync(path).map((name) => name.replace(/-\d+T\d+$/, ''));
    assert.deepEqual(namesIn(volume), [
      'ca.pem',
      'member',
      'member.old',
      'member_id.old',
      'new_member_envs.old',
    ]);
    assert.deepEqual(namesIn(directory), ['first', 'member_removal.log.old', 'second', 'volume']);
  });

  test('refuses a locked database, another member, a chosen token and a changed value', async (t) => {
    const { directory, volume, restore, expectRefusal } = await setUp(t);
    await restore('second');
    {
      using _ = await lockExclusive(join(volume, DATABASE), { timeoutMs: 0 });
      await expectRefusal('second/a.etcd', /locked/);
    }
    await expectRefusal('second/b.etcd', /is for b, but \S+ has the data of a/);
    await restore('chosen', '--initial-cluster-token', 'chosen');
    await expectRefusal('chosen/a.etcd', /may share its token/);
    const path = join(directory, 'second/a.etcd', DATABASE);
    writeFileSync(path, readFileSync(path, 'latin1').replace('10.0.0.2', '10.0.0.3'), 'latin1');
    await expectRefusal('second/a.etcd', /has changed since the restore/);
  });

  test('needs a flag for a lower revision, also after an interruption between the renames', async (t) => {
    const { volume, restore, install, expectRefusal } = await setUp(t);
    await restore('low', '--bump-revision', '0');
    await expectRefusal('low/a.etcd', /is below the/);
    renameSync(join(volume, 'member'), join(volume, 'member.old-20200101T000000'));
    assert.match((await install('low/a.etcd')).stderr, /is below the/);
    assert.equal((await install('low/a.etcd', '--allow-lower-revision')).exitCode, 0);
  });

  test('accepts exactly the revision of the old data, however many entries it has', async (t) => {
    const { directory, volume, restore, install, expectRefusal } = await setUp(t);
    await restore('old', '--bump-revision', '100', '--mark-compacted');
    rmSync(join(volume, 'member'), { recursive: true });
    renameSync(join(directory, 'old/a.etcd/member'), join(volume, 'member'));
    await restore('low', '--bump-revision', '99', '--mark-compacted');
    await expectRefusal('low/a.etcd', /its revision 118 is below the 119 of/);
    await restore('equal', '--bump-revision', '100', '--mark-compacted');
    assert.equal((await install('equal/a.etcd')).exitCode, 0);
  });

  test('takes the bound from the WAL if the old database is lost, as restore does', async (t) => {
    const { directory, restore } = await setUp(t);
    const old = copyFixture(scratch(t), '3.6');
    truncateSync(join(old, DATABASE));
    await restore('second', '--old-data-dir', old);
    const { exitCode, stderr } = await runCommand(
      ['member', 'install', 'second/a.etcd', '--data-dir', old, '--yes'],
      { directory },
    );
    assert.equal(exitCode, 0, stderr);
  });

  test('refuses a link, a path of another level, and installed data that is damaged', async (t) => {
    const { directory, volume, restore, expectRefusal } = await setUp(t);
    await restore('second');
    for (const dataDir of [directory, join(volume, 'member')]) {
      const { stderr } = await runCommand(
        ['member', 'install', 'second/a.etcd', '--data-dir', dataDir, '--yes'],
        { directory },
      );
      assert.match(stderr, /is not the data directory of etcd[^]*--data-dir\s+\S+\/volume\./);
    }
    symlinkSync('/etc/passwd', join(directory, 'second/a.etcd/member/link'));
    await expectRefusal('second/a.etcd', /link is not a regular file/);
    const [segment] = readdirSync(join(volume, 'member/wal'));
    const path = join(volume, 'member/wal', segment!);
    writeFileSync(path, readFileSync(path).fill(1, 140, 160));
    await expectRefusal('first/a.etcd', /already installed, but \S+ is DAMAGED/);
  });
});

/** Runs as root in directories of another user, who replaces their entries by links. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type Disk, realDisk } from '../../../src/base/fs/disk.ts';
import { readResolved, withResolved, withResolvedParent } from '../../../src/base/fs/resolution.ts';
import { plainContext } from '../../../src/context.ts';
import { defrag } from '../../../src/commands/defrag/defrag.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { NOBODY } from '../../support/as-nobody.ts';
import { runCommand } from '../../support/command.ts';
import { hastyDisk, watchedDisk } from '../../support/faulty-disk.ts';
import { fixture } from '../../support/fixtures.ts';
import { copyFixture, copyMember } from '../../support/member-copy.ts';
import { NEEDS_ROOT } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

const pathsIn = (folder: string): string[] =>
  ['', ...fs.readdirSync(folder, { recursive: true, encoding: 'utf8' })].map((name) => join(folder, name));

const stateOf = (folder: string): unknown =>
  pathsIn(folder).map((path) => {
    const { uid, mode, ino, mtimeMs } = fs.lstatSync(path);
    return { path, uid, mode, ino, mtimeMs };
  });

/** Returns two data directories, one of root and one of the other user. */
function makeDirectories(t: TestContext): { roots: string; users: string } {
  const folder = scratch(t);
  const roots = copyFixture(folder, '3.6', 'roots');
  const users = copyMember(folder, join(roots, 'member'), 'users');
  fs.mkdirSync(join(users, 'empty'));
  for (const path of pathsIn(users)) fs.chownSync(path, NOBODY, NOBODY);
  return { roots, users };
}

function plantLink(path: string, target: string, uid = NOBODY): void {
  if (fs.existsSync(path)) fs.renameSync(path, `${path}.moved`);
  fs.symlinkSync(target, path);
  fs.lchownSync(path, uid, uid);
}

const LINKS = [
  ["the user's link to a file of that user", NOBODY, 'users/member/snap/db', true],
  ["root's link to a file of the user", 0, 'users/member/snap/db', true],
  ["root's link to a file that only root controls", 0, 'roots/member/snap/db', true],
  ["the user's link to a file of root", NOBODY, 'roots/member/snap/db', false],
  ["root's link to a file of root that the user can replace", 0, 'users/plain', false],
] as const;

for (const [what, uid, target, isFollowed] of LINKS) {
  test(`${isFollowed ? 'follows' : 'refuses'} ${what}`, NEEDS_ROOT, (t) => {
    const { users } = makeDirectories(t);
    fs.writeFileSync(join(users, 'plain'), 'text');
    assert.equal(String(readResolved(join(users, 'plain'))), 'text');
    plantLink(join(users, 'link'), join(dirname(users), target), uid);
    for (const access of ['read', 'write'] as const) {
      const open = (): unknown => withResolved(join(users, 'link'), access, (at) => fs.statSync(at).isFile());
      if (isFollowed) assert.equal(open(), true);
      else assert.throws(open, { code: 'io.link', message: /the link \S+users\/link:/ });
    }
  });
}

test('stays in the directory that it has checked', NEEDS_ROOT, (t) => {
  const { roots, users } = makeDirectories(t);
  withResolvedParent(join(users, 'member/snap/new'), (at) => {
    plantLink(join(users, 'member'), join(roots, 'member'));
    fs.writeFileSync(at, '');
  });
  assert.ok(fs.existsSync(join(users, 'member.moved/snap/new')));
});

test('does not hand over a directory with files that has taken the place of a new one', NEEDS_ROOT, (t) => {
  const { roots } = makeDirectories(t);
  assert.throws(() => realDisk().setOwner(roots, { uid: NOBODY, gid: NOBODY }), { code: 'io.link' });
});

test('reads through a link that the operator names, but not through one below it', NEEDS_ROOT, async (t) => {
  const { roots, users } = makeDirectories(t);
  plantLink(join(users, 'named'), roots);
  assert.equal((await runCommand(['verify', join(users, 'named')])).exitCode, 0);
  assert.equal((await runCommand(['defrag', join(users, 'named')])).exitCode, 4);
  plantLink(join(users, 'member/snap/db'), join(roots, 'member/snap/db'));
  const { exitCode, stderr } = await runCommand(['bundle', 'create', users, '-o', `${users}.tar`]);
  assert.match(stderr, /does not follow the link \S+snap\/db/);
  assert.notEqual(exitCode, 0);
});

const OPERATIONS: Record<string, (dataDir: string, disk: Disk) => Promise<unknown>> = {
  defrag: (dataDir, disk) => defrag(dataDir, { timeout: 1 }, plainContext({ disk })),
  migrate: (dataDir, disk) =>
    migrate(dataDir, { targetVersion: '3.5', fixClusterVersion: true, timeout: 1 }, plainContext({ disk })),
  restore: (dataDir, disk) =>
    restoreSnapshot(
      fixture('snap/snap-3.6.db'),
      { target: { dataDir: join(dataDir, 'empty') } },
      plainContext({ disk }),
    ),
};

for (const [name, operate] of Object.entries(OPERATIONS)) {
  for (const part of ['path', 'parent']) {
    test(
      `${name} leaves root's files alone if the ${part} of any operation becomes a link`,
      NEEDS_ROOT,
      async (t) => {
        for (let swapAt = 1; ; swapAt++) {
          const { roots, users } = makeDirectories(t);
          const before = stateOf(roots);
          let count = 0;
          const disk = watchedDisk(
            (call, run) => {
              const path = part === 'path' ? call.path : dirname(call.path);
              if (call.fd === undefined && path.startsWith(`${users}/`) && ++count === swapAt) {
                const isDirectory = fs.statSync(path, { throwIfNoEntry: false })?.isDirectory();
                plantLink(path, join(roots, isDirectory ? 'member/snap' : 'member/snap/db'));
              }
              return run();
            },
            { disk: hastyDisk() },
          );
          const error = await operate(users, disk).then(
            () => undefined,
            (thrown: unknown) => thrown,
          );
          assert.deepEqual(stateOf(roots), before, `operation ${swapAt}`);
          if (count >= swapAt) continue;
          assert.ifError(error);
          return assert.ok(count > 3);
        }
      },
    );
  }
}

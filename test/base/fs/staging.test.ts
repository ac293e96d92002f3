import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { after, describe, test } from 'node:test';
import { type Disk, realDisk } from '../../../src/base/fs/disk.ts';
import {
  type StagedDirectory,
  type StagedFile,
  stageDirectory,
  stagedList,
  stageFile,
  stageWithin,
  syncTree,
} from '../../../src/base/fs/staging.ts';
import { temporaryPath } from '../../../src/base/fs/temporary-name.ts';
import { ToolError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { defrag } from '../../../src/commands/defrag/defrag.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { type Fault, faultyDisk, hastyDisk, recordingDisk } from '../../support/faulty-disk.ts';
import { copyFixture } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { removeTree } from '../../../src/base/fs/remove-tree.ts';

// The umask removes a permission from the modes below, so that they must be set again.
process.umask(0o077);

const bytes = (text: string): Uint8Array => Buffer.from(text);

/** Returns a disk on which one operation fails. */
function failing(operation: keyof Disk): Disk {
  return {
    ...realDisk(),
    [operation]: () => {
      throw new ToolError('io.no-space', 'full');
    },
  };
}

test('leaves the target untouched until the commit', (t) => {
  const folder = scratch(t);
  const path = join(folder, 'db');
  writeFileSync(path, 'old');
  const calls: string[] = [];
  const disk = realDisk();
  const logging = new Proxy(disk, {
    get: (target, name: keyof Disk) => {
      const run = target[name] as (...args: unknown[]) => unknown;
      return (...args: unknown[]) => {
        calls.push(name);
        return run(...args);
      };
    },
  });
  const staged = stageFile(logging, path, { mode: 0o640 });
  staged.write(bytes('new'), 0);
  staged.write(bytes('er'), 3);
  assert.equal(readFileSync(path, 'utf8'), 'old');
  staged.seal();
  assert.equal(readFileSync(staged.temporary, 'utf8'), 'newer');
  assert.equal(readFileSync(path, 'utf8'), 'old');
  staged.commit();
  assert.equal(readFileSync(path, 'utf8'), 'newer');
  assert.equal(statSync(path).mode & 0o777, 0o640);
  staged.discard();
  assert.deepEqual(readdirSync(folder), ['db']);
  assert.deepEqual(calls, [
    'create',
    'setMode',
    'write',
    'write',
    'sync',
    'close',
    'rename',
    'syncDirectory',
  ]);
});

test('leaves nothing after a discard, sealed or not', (t) => {
  const folder = scratch(t);
  for (const isSealed of [false, true]) {
    const staged = stageFile(realDisk(), join(folder, 'db'));
    staged.write(bytes('new'), 0);
    if (isSealed) staged.seal();
    staged.discard();
    staged.discard();
    assert.deepEqual(readdirSync(folder), []);
  }
});

for (const operation of ['setMode', 'setOwner', 'write', 'sync', 'close', 'rename'] as const) {
  test(`keeps only the old file when ${operation} fails`, (t) => {
    const folder = scratch(t);
    const path = join(folder, 'db');
    writeFileSync(path, 'old');
    const disk = failing(operation);
    let staged: StagedFile | undefined;
    assert.throws(
      () => {
        staged = stageFile(disk, path, {
          mode: 0o640,
          owner: { uid: process.getuid!(), gid: process.getgid!() },
        });
        staged.write(bytes('new'), 0);
        staged.commit();
      },
      { code: 'io.no-space' },
    );
    staged?.discard();
    assert.deepEqual(readdirSync(folder), ['db']);
    assert.equal(readFileSync(path, 'utf8'), 'old');
  });
}

test('commitNew replaces no file and removes the temporary name', (t) => {
  const folder = scratch(t);
  const path = join(folder, 'db');
  const stage = (disk: Disk): StagedFile => {
    const staged = stageFile(disk, path);
    staged.write(bytes('new'), 0);
    return staged;
  };
  stage(realDisk()).commitNew();
  assert.equal(readFileSync(path, 'utf8'), 'new');
  assert.deepEqual(readdirSync(folder), ['db']);

  writeFileSync(path, 'foreign');
  // Without hard links it has to check for the target instead.
  for (const disk of [realDisk(), failing('link')]) {
    const staged = stage(disk);
    assert.throws(() => staged.commitNew(), ToolError);
    staged.discard();
    assert.equal(readFileSync(path, 'utf8'), 'foreign');
    assert.deepEqual(readdirSync(folder), ['db']);
  }
  removeTree(realDisk(), path);
  stage(failing('link')).commitNew();
  assert.equal(readFileSync(path, 'utf8'), 'new');
  assert.deepEqual(readdirSync(folder), ['db']);
});

test('gives a temporary file a unique hidden name next to its target', (t) => {
  const path = join(scratch(t), 'db');
  const names = new Set(Array.from({ length: 50 }, () => temporaryPath(path)));
  assert.equal(names.size, 50);
  for (const name of names) {
    assert.equal(dirname(name), dirname(path));
    assert.match(name, /\/\.db\.etcdkit-\d+-[\da-f]{8}$/);
  }
  const there = [...names][0]!;
  writeFileSync(there, 'mine');
  assert.throws(() => stageFile(realDisk(), path, { temporary: there }), { code: 'io.exists' });
  assert.equal(readFileSync(there, 'utf8'), 'mine');
});

test('removes a tree without following links', (t) => {
  const folder = scratch(t);
  mkdirSync(join(folder, 'tree', 'a', 'b'), { recursive: true });
  writeFileSync(join(folder, 'tree', 'a', 'file'), '');
  writeFileSync(join(folder, 'kept'), 'kept');
  symlinkSync(join(folder, 'kept'), join(folder, 'tree', 'link'));
  symlinkSync(join(folder, 'nowhere'), join(folder, 'tree', 'dangling'));
  removeTree(realDisk(), join(folder, 'tree'));
  assert.deepEqual(readdirSync(folder), ['kept']);
  removeTree(realDisk(), join(folder, 'tree'));
  removeTree(realDisk(), join(folder, 'kept'));
  assert.equal(existsSync(join(folder, 'kept')), false);
});

test('syncs every directory of a tree, deepest first', (t) => {
  const folder = scratch(t);
  mkdirSync(join(folder, 'a', 'b'), { recursive: true });
  writeFileSync(join(folder, 'a', 'file'), '');
  const synced: string[] = [];
  syncTree({ ...realDisk(), syncDirectory: (path) => void synced.push(path) }, folder);
  assert.deepEqual(synced, [join(folder, 'a', 'b'), join(folder, 'a'), folder]);
});

describe('a staged directory', () => {
  const folder = scratch({ after });
  const target = join(folder, 'out');

  async function write(disk: Disk): Promise<void> {
    const staged = stageDirectory(disk, target);
    try {
      await staged.add([
        { name: 'a', content: Buffer.from('one') },
        { name: 'b', content: Buffer.from('two') },
      ]);
      assert.ok(!readdirSync(folder).includes('out') || readdirSync(target).length === 0);
      staged.commit();
    } finally {
      staged.discard();
    }
  }

  test('appears complete, replaces an empty directory, and is private to its owner', async () => {
    for (const prepare of [() => {}, () => mkdirSync(target)]) {
      prepare();
      await write(faultyDisk(undefined));
      assert.deepEqual(readdirSync(folder), ['out']);
      assert.equal(readFileSync(join(target, 'b'), 'utf8'), 'two');
      assert.deepEqual(
        [statSync(target).mode & 0o777, statSync(join(target, 'a')).mode & 0o777],
        [0o700, 0o600],
      );
      rmSync(target, { recursive: true });
    }
  });

  test('is complete or absent after any failure', async () => {
    let count = 0;
    await write(faultyDisk(undefined, { onCall: () => count++ }));
    rmSync(target, { recursive: true });
    for (const kind of ['fail once', 'fill up'] as const) {
      let failures = 0;
      for (let at = 1; at <= count; at++) {
        const fault: Fault = { kind, at };
        try {
          await write(faultyDisk(fault));
        } catch {
          failures++;
        }
        const left = readdirSync(folder);
        assert.ok(left.length <= 1, `${kind} at ${at}: ${left.join(' ')}`);
        if (left.length === 1) assert.deepEqual(readdirSync(target), ['a', 'b'], `${kind} at ${at}`);
        rmSync(target, { recursive: true, force: true });
      }
      assert.ok(failures > 3);
    }
  });
});

// The model in `crash/power-cut.ts` keeps the changes to one directory in order, so it cannot detect this missing sync.
test('makes the link to the old database durable before the new one replaces it', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const { disk, calls } = recordingDisk(hastyDisk());
  await defrag(dataDir, { timeout: 1000, noLock: true }, plainContext({ disk }));
  const steps = calls
    .filter(({ operation }) => ['link', 'rename', 'syncDirectory'].includes(operation))
    .map(({ operation, path, to }) => `${operation} ${basename(to ?? path)}`);
  assert.match(steps.join(), /^link db\.tmp\S*,syncDirectory snap,rename db,syncDirectory snap/);
});

// A crash during the rollback must not leave the new database with the old WAL, or the new WAL without its .snap file.
test('rolls a migration back in the reverse order of its commit', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.7');
  const changed: string[] = [];
  const disk = faultyDisk(undefined, {
    disk: hastyDisk(),
    onCall({ operation, path, to = path }) {
      const kind = extname(to) || basename(to);
      const isReplaced = operation === 'rename' || operation === 'remove';
      if (isReplaced && ['.snap', '.wal', 'db'].includes(kind)) changed.push(kind);
      // Fails the last step of the commit.
      if (operation === 'syncDirectory' && changed.length === 3) throw new ToolError('io.no-space', 'full');
    },
  });
  const options = {
    targetVersion: '3.6',
    fixClusterVersion: true,
    timeout: 1000,
    noLock: true,
  };
  await assert.rejects(migrate(dataDir, options, plainContext({ disk })), { code: 'io.no-space' });
  assert.deepEqual(changed, ['.snap', '.wal', 'db', 'db', '.wal', '.snap']);
});

test('removes what a killed run has staged for the same directory, and nothing else', (t) => {
  const folder = scratch(t);
  const { pid: ended } = spawnSync(process.execPath, ['--version']);
  const kept = [`.other.etcdkit-${ended}-00000000`, `.out.etcdkit-${process.ppid}-00000000`];
  const removed = [`.out.etcdkit-${ended}-00000000`, `.out.etcdkit-${process.pid}-00000000`];
  for (const name of [...kept, ...removed]) mkdirSync(join(folder, name, 'member'), { recursive: true });
  {
    using staged = stagedList<StagedDirectory>();
    stageWithin(realDisk(), staged, join(folder, 'out/a.etcd'), undefined);
  }
  assert.deepEqual(readdirSync(folder).sort(), kept);
});

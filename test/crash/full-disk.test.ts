/** Fills a real disk in the middle of an operation. Uses a small tmpfs if this user can mount one. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { unwrapped } from '../support/text.ts';
import { startProgram } from './child.ts';
import { LARGE_CASES } from './large.ts';
import { differences, plantTree, readTree, type Tree } from './tree.ts';

const MB = 1 << 20;
const FAILED = 1;

interface FullCase {
  name: string;
  /** World to create on or next to the small disk. */
  crashCase: 'defrag' | 'restore' | 'migrate';
  isInside: boolean;
  sizeBytes: number;
  args: (paths: { crashCase: string; disk: string }) => string[];
  message: RegExp;
}

const NO_SPACE = /^Error: (?:write|open|mkdir|link|truncate) \S+: no space left on device$/m;
const CLUSTER = 'm1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380';

const FULL_CASES: FullCase[] = [
  {
    name: 'restore onto a mount point',
    crashCase: 'restore',
    isInside: false,
    sizeBytes: 16 * MB,
    args: ({ crashCase, disk }) => ['snapshot', 'restore', join(crashCase, 'backup.db'), '--data-dir', disk],
    message: NO_SPACE,
  },
  {
    name: 'restore into a new directory',
    crashCase: 'restore',
    isInside: false,
    sizeBytes: 16 * MB,
    args: ({ crashCase, disk }) => [
      'snapshot',
      'restore',
      join(crashCase, 'backup.db'),
      '--data-dir',
      join(disk, 'a/data'),
      '--preserve-layout',
    ],
    message: NO_SPACE,
  },
  {
    name: 'restore of all members, with room for one',
    crashCase: 'restore',
    isInside: false,
    sizeBytes: 48 * MB,
    args: ({ crashCase, disk }) => [
      'snapshot',
      'restore',
      join(crashCase, 'backup.db'),
      '--all-members',
      join(disk, 'out'),
      '--initial-cluster',
      CLUSTER,
    ],
    message: /^Error: \d+ bytes are needed in \S+, but only \d+ are free$/m,
  },
  {
    name: 'defrag to a new file',
    crashCase: 'restore',
    isInside: false,
    sizeBytes: 16 * MB,
    args: ({ crashCase, disk }) => ['defrag', join(crashCase, 'backup.db'), '-o', join(disk, 'out.db')],
    message: NO_SPACE,
  },
  {
    name: 'defrag of a data directory',
    crashCase: 'defrag',
    isInside: true,
    sizeBytes: 48 * MB,
    args: ({ crashCase }) => ['defrag', '--data-dir', join(crashCase, 'data')],
    message: NO_SPACE,
  },
  {
    name: 'migrate',
    crashCase: 'migrate',
    isInside: true,
    sizeBytes: 48 * MB,
    args: ({ crashCase }) => [
      'migrate',
      '--data-dir',
      join(crashCase, 'data'),
      '--target-version',
      '3.6',
      '--fix-cluster-version',
    ],
    message: NO_SPACE,
  },
];

/** Calls `run` with a small disk. Skips the test with a reason if none can be mounted. */
async function withSmallDisk(
  t: TestContext,
  sizeBytes: number,
  run: (path: string) => Promise<void>,
): Promise<void> {
  const path = join(scratch(t), 'disk');
  mkdirSync(path);
  const mounted = spawnSync('mount', [
    '-t',
    'tmpfs',
    '-o',
    `size=${sizeBytes},mode=0700`,
    'etcdkit-crash',
    path,
  ]);
  if (mounted.status !== 0) {
    t.skip(`needs the right to mount: ${String(mounted.stderr ?? mounted.error).trim()}`);
    return;
  }
  try {
    await run(path);
  } finally {
    spawnSync('umount', ['--lazy', path]);
  }
}

function treeOf(crashCase: FullCase['crashCase']): Promise<Tree> | Tree {
  return LARGE_CASES.find(({ name }) => name.startsWith(crashCase))!.before();
}

describe('the disk fills up during an operation', () => {
  for (const { name, crashCase: kind, isInside, sizeBytes, args, message } of FULL_CASES) {
    test(name, (t) =>
      withSmallDisk(t, sizeBytes, async (disk) => {
        const crashCase = isInside ? join(disk, 'crashCase') : join(scratch(t), 'crashCase');
        plantTree(crashCase, await treeOf(kind));
        const before = [readTree(crashCase), readTree(disk)] as const;
        const { code, stderr } = await startProgram(args({ crashCase, disk })).ending;
        assert.equal(code, FAILED, stderr);
        assert.match(unwrapped(stderr), message);
        assert.deepEqual(differences(readTree(crashCase), before[0]), []);
        assert.deepEqual(differences(readTree(disk), before[1]), []);
      }),
    );
  }
});

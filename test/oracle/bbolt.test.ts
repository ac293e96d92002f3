/**
 * Compares our `db` commands with bbolt 1.5 and etcd-dump-db. For undamaged files, stdout and the exit code must match.
 * For damaged files, every line that reports damage must match.
 */
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, test } from 'node:test';
import { BUCKETS } from '../../src/store/schema/buckets.ts';
import { runCommand } from '../support/command.ts';
import { corruptions, isFinding, withoutPanic } from '../support/corruptions.ts';
import { fixture, memberDir, unpacked, VERSIONS } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';
import { bbolt, runTool, skipReason } from './etcd.ts';

const skip = skipReason('3.7');
const unzipped = (path: string): string => unpacked(`${path}.gz`, basename(path));

const FILES = [
  ...VERSIONS.map((version) => fixture(`snap/snap-${version}.db`)),
  ...['bbolt/nested.db', 'bbolt/init.db', 'bbolt/init-nofl.db'].map(fixture),
  ...[1024, 2048, 8192, 16384, 65536].map((size) => unzipped(`bbolt/ps${size}.db`)),
  unzipped('bbolt/smallfl.db'),
  unzipped('kubernetes/k8s-small-3.6.db'),
  join(memberDir('3.6'), 'snap', 'db'),
];

/** `FILE` stands for each of the files. */
const COMMANDS = [
  'info FILE',
  'buckets FILE',
  'inspect FILE',
  'pages FILE',
  'stats FILE',
  'stats FILE m',
  'check FILE',
  'check FILE --from-page 3',
  'page FILE --all',
  'page FILE 3 2 --format-value ascii-encoded',
  'dump FILE 3 0',
];

/** Commands that take names or byte formats, each run on one file. */
const NAMED: readonly (readonly [file: string, command: string])[] = [
  ['snap/snap-3.6.db', 'keys FILE members'],
  ['snap/snap-3.6.db', 'keys FILE key -f ascii-encoded'],
  ['snap/snap-3.6.db', 'get FILE cluster clusterVersion'],
  ['snap/snap-3.6.db', 'get FILE key 00000000000000135f0000000000000000 --parse-format hex'],
  ['snap/snap-3.6.db', 'get FILE meta term --format bytes'],
  ['snap/snap-3.6.db', 'get FILE authUsers root --format redacted'],
  ['snap/snap-3.6.db', 'page FILE 4 --format-value redacted'],
  ['snap/snap-3.6.db', 'page-item FILE 4 8 --format hex'],
  ['snap/snap-3.6.db', 'page-item FILE 8 1 --value-only --format bytes'],
  ['bbolt/nested.db', 'keys FILE outer inner'],
  ['bbolt/nested.db', 'get FILE outer inner x'],
  ['bbolt/nested.db', 'get FILE outer empty'],
  ['bbolt/nested.db', 'page-item FILE 8 1 --key-only'],
];

const wordsOf = (command: string, file: string): string[] =>
  command.split(' ').map((word) => (word === 'FILE' ? file : word));

describe('bbolt', { skip }, () => {
  async function compare(commands: readonly string[][]): Promise<void> {
    for (const words of commands) {
      const theirs = await bbolt(words);
      const ours = await runCommand(['db', ...words, ...(words[0] === 'check' ? ['--compat=3.6'] : [])]);
      const what = words.join(' ');
      assert.equal(ours.stdout, theirs.stdout, what);
      // bbolt uses one exit code for all errors.
      assert.equal(ours.exitCode === 0, theirs.code === 0, `${what}: ${ours.stderr}`);
    }
  }

  for (const file of FILES) {
    test(`prints the same bytes for ${basename(file)}`, async () => {
      await unchanged(file, () => compare(COMMANDS.map((command) => wordsOf(command, file))));
    });
  }

  test('keys, values and items', async () => {
    await compare(NAMED.map(([file, command]) => wordsOf(command, fixture(file))));
  });

  test('prints the same check lines for damaged files', async (t) => {
    const path = join(scratch(t), 'damaged.db');
    for (const { name, bytes } of corruptions()) {
      writeFileSync(path, bytes);
      const theirs = await bbolt(['check', path]);
      const expected = theirs.stdout.split('\n').filter(isFinding).map(withoutPanic);
      const { stdout, exitCode } = await runCommand(['db', 'check', path, '--compat=3.6']);
      const found = stdout.split('\n');
      assert.deepEqual(
        found.filter((line) => expected.includes(line)),
        expected,
        name,
      );
      assert.notEqual(exitCode, 0, name);
      assert.equal((await runCommand(['db', 'check', path])).exitCode, 3, name);
    }
  });

  for (const version of VERSIONS) {
    test(
      `prints the same rows and hash as etcd-dump-db for ${version}`,
      { skip: skipReason('tools') },
      async (t) => {
        const file = fixture(`snap/snap-${version}.db`);
        // etcd-dump-db modifies its input.
        const copy = join(scratch(t), 'db');
        const compareRows = async (command: string, ...words: readonly string[]): Promise<void> => {
          copyFileSync(file, copy);
          const theirs = await runTool('tools', 'etcd-dump-db', [command, copy, ...words]);
          copyFileSync(file, copy);
          const ours = await runCommand(['db', command, copy, ...words]);
          assert.equal(ours.stdout, theirs.stdout, [command, ...words].join(' '));
        };
        await compareRows('hash');
        for (const bucket of BUCKETS) {
          await compareRows('iterate-bucket', bucket, '--decode');
          await compareRows('iterate-bucket', bucket, '--limit=2');
        }
      },
    );
  }
});

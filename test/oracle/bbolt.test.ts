/**
 * Compares our `db` commands with bbolt 1.5 and etcd-dump-db. For undamaged files, stdout and the exit code must match.
 * For damaged files, `verify` must find damage wherever `bbolt check` does.
 */
// @needs etcd
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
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
  'pages FILE',
  'page FILE --all',
  'page FILE 3 2 --format-value ascii-encoded',
];

const wordsOf = (command: string, file: string): string[] =>
  command.split(' ').map((word) => (word === 'FILE' ? file : word));

describe('bbolt', { skip }, () => {
  async function compare(commands: readonly string[][]): Promise<void> {
    for (const words of commands) {
      const theirs = await bbolt(words);
      const ours = await runCommand(['db', ...words]);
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

  test('redacts values in the same way', async () => {
    await compare([wordsOf('page FILE 4 --format-value redacted', fixture('snap/snap-3.6.db'))]);
  });

  test('finds the damage that bbolt check finds', async (t) => {
    const path = join(scratch(t), 'damaged.db');
    const verify = ['verify', path, '--layers=pages'];
    writeFileSync(path, readFileSync(unzipped('bbolt/smallfl.db')));
    assert.equal((await bbolt(['check', path])).code, 0);
    assert.equal((await runCommand(verify)).exitCode, 0);
    for (const { name, bytes, expected } of corruptions()) {
      writeFileSync(path, bytes);
      const theirs = await bbolt(['check', path]);
      assert.deepEqual(theirs.stdout.split('\n').filter(isFinding).map(withoutPanic), expected, name);
      assert.equal((await runCommand(verify)).exitCode, 3, name);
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

import fs from 'node:fs';
import { test } from 'node:test';
import { checkDiskCommand } from '../../../src/commands/check-disk/command.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

const EXT4_MAGIC = 0xef53;

/** Makes the directory seem to be on a disk on which each sync takes a millisecond, and nothing else any time. */
const useSteadyDisk: SetUp = (_, t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  t.mock.method(fs, 'fdatasyncSync', () => void nowMs++);
  t.mock.method(fs, 'statfsSync', () => ({ type: EXT4_MAGIC, bavail: 1e6, bsize: 4096 }));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
};

/** Also keeps the database of a member open. */
const useBusyDisk: SetUp = (directory, t) => {
  const fd = fs.openSync(join(directory, 'data/member/snap/db'), 'r+');
  t.after(() => fs.closeSync(fd));
  return useSteadyDisk(directory, t);
};

const TESTS = flagEffectTests(checkDiskCommand, {
  duration: [
    'check disk . --allow-running --duration 200ms',
    '--duration 300ms',
    / 300 synced writes/,
    useSteadyDisk,
  ],
  'allow-running': ['check disk . --duration 1ms', '--allow-running', /^exit 0/, useBusyDisk],
});
for (const [title, run] of TESTS) test(title, run);

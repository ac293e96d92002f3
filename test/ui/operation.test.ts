import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { defrag, kvEvents } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import { fixture, memberDir, readFixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

const BACKUP = 'snap/snap-3.6.db';

test('names the options in an error of the library, and the flags in one of the command', async () => {
  await assert.rejects(defrag(fixture(BACKUP)), {
    message: 'defrag of a file needs output or inPlace',
    hint: /etcdkit defrag .+ -o small\.db$/,
  });
  assert.match((await runCommand(['defrag', fixture(BACKUP)])).stderr, /needs --output or --in-place/);
});

test('names an unpacked input as it was given, in the result and in notices', async (t) => {
  const path = join(scratch(t), 'backup.db.gz');
  writeFileSync(path, gzipSync(readFixture(BACKUP)));
  const notices: string[] = [];
  const result = await defrag(path, { dryRun: true, onNotice: (line) => notices.push(line) });
  assert.deepEqual([result.path, result.database, result.output], [path, path, path]);
  assert.ok(notices[0]?.startsWith(`${path}: unpacked`));
});

test('prints nothing with --quiet, unless the command fails', async (t) => {
  const directory = scratch(t);
  writeFileSync(join(directory, 'backup.db.gz'), gzipSync(readFixture(BACKUP)));
  const words = ['defrag', 'backup.db.gz', '-o', 'small.db', '--quiet'];
  const good = await runCommand(words, { directory });
  assert.deepEqual([good.exitCode, good.stdout, good.stderr], [0, '', '']);
  const refused = await runCommand(words, { directory });
  assert.deepEqual([refused.exitCode, refused.stderr.split('\n')[0]], [4, 'Error: small.db exists']);
});

test('prints the warnings of a success despite --quiet', async (t) => {
  const directory = scratch(t);
  const words = ['defrag', memberDir('3.6'), '-o', 'small.db', '--quiet'];
  const copied = await runCommand(words, { directory });
  assert.deepEqual([copied.exitCode, copied.stdout], [0, '']);
  assert.match(copied.stderr, /the WAL is neither compared/);
  writeFileSync(join(directory, 'cut.db'), readFixture(BACKUP).subarray(0, 20_000));
  const restore = ['restore', 'cut.db', '--data-dir', 'out', '--accept-loss', '--quiet'];
  const restored = await runCommand(restore, { directory });
  assert.equal(restored.exitCode, 0);
  assert.match(restored.stdout, /lost/);
});

test('stops a listing when its signal is aborted', async () => {
  const controller = new AbortController();
  const events = kvEvents(fixture(BACKUP), { signal: controller.signal });
  await assert.rejects(
    async () => {
      for await (const _ of events) controller.abort();
    },
    { code: 'interrupted' },
  );
});

test('reports progress to onProgress', async (t) => {
  const path = join(scratch(t), 'backup.db');
  copyFileSync(fixture(BACKUP), path);
  // Progress is reported when a slice of time is used up.
  let nowMs = 0;
  t.mock.method(performance, 'now', () => (nowMs += 100));
  const phases = new Set<string>();
  await defrag(path, { dryRun: true, onProgress: ({ phase }) => phases.add(phase) });
  assert.ok(phases.has('defragmenting'));
});

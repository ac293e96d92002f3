import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { defrag } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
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

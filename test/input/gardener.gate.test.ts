import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { tarOf } from '../support/archives.ts';
import { runCommand } from '../support/command.ts';
import { readFixture } from '../support/fixtures.ts';
import { type Files, gardenerName, verifyAll, writeFiles } from '../support/layouts.ts';
import { S3Stub } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';

const BACKUP = gzipSync(readFixture('snap/snap-3.6.db'));
const FULL = `v2/${gardenerName('Full', 0, 20, '.gz')}`;
const deltaOf = (first: number): Files => ({
  [`v2/${gardenerName('Incr', first, first + 9)}`]: Buffer.from('[]'),
});
/** One delta is older than the full backup. */
const FILES = { [FULL]: BACKUP, ...deltaOf(1), ...deltaOf(21), ...deltaOf(31) };
const LACKS_DELTAS = /lacks\s+the\s+writes\s+of\s+2\s+later\s+deltas/;

test('verifies the full backups of a folder, and counts its deltas', async (t) => {
  const folder = writeFiles(scratch(t), FILES);
  const { outcome, backups, skipped } = await verifyAll([folder]);
  assert.deepEqual([outcome, backups.map(({ path }) => path)], ['good', [join(folder, FULL)]]);
  assert.match(skipped[0]!.reason, /^3 deltas of gardener/);
  assert.equal((await verifyAll([writeFiles(scratch(t), deltaOf(1))])).outcome, 'failed');
});

test('refuses to restore a folder with deltas, also from an archive', async (t) => {
  const folder = writeFiles(scratch(t), { ...FILES, 'all.tar': tarOf(FILES) });
  const output = join(scratch(t), 'out');
  const expected = { v2: LACKS_DELTAS, 'all.tar': /with\s+3\s+deltas/ };
  for (const [name, message] of Object.entries(expected)) {
    const { exitCode, stderr } = await runCommand(['restore', join(folder, name), '--data-dir', output]);
    assert.notEqual(exitCode, 0);
    assert.match(stderr, message);
    assert.equal(existsSync(output), false);
  }
});

test('says that the restore of a full backup lacks the later deltas, also in a bucket', async (t) => {
  const stub = await S3Stub.start(t);
  for (const [name, content] of Object.entries(FILES)) stub.objects.set(name, Buffer.from(content));
  for (const folder of [writeFiles(scratch(t), FILES), 's3://bucket']) {
    const words = ['restore', `${folder}/${FULL}`, '--data-dir', join(scratch(t), 'out'), '-w', 'json'];
    const { exitCode, stdout } = await runCommand(words);
    assert.equal(exitCode, 0);
    assert.match(stdout, LACKS_DELTAS);
  }
});

test('says so once, also through a link', async (t) => {
  const link = join(scratch(t), 'latest.db');
  symlinkSync(join(writeFiles(scratch(t), FILES), FULL), link);
  const { stdout, stderr } = await runCommand(['restore', link, '--data-dir', join(scratch(t), 'out')]);
  assert.match(stdout, LACKS_DELTAS);
  assert.doesNotMatch(stderr, LACKS_DELTAS);
});

test('restores a full backup from an archive, and says that deltas may follow it', async (t) => {
  const path = join(writeFiles(scratch(t), { 'all.tar': tarOf(FILES) }), 'all.tar', FULL);
  const { exitCode, stdout } = await runCommand(['restore', path, '--data-dir', join(scratch(t), 'out')]);
  assert.equal(exitCode, 0);
  assert.match(stdout, /may\s+lack\s+the\s+writes\s+of\s+later\s+deltas/);
});

test('recovers a folder as PARTIAL only if it has later deltas', async (t) => {
  const partial = await runCommand(['recover', writeFiles(scratch(t), FILES)]);
  assert.match(partial.stdout, /^PARTIAL/);
  assert.match(partial.stdout, LACKS_DELTAS);
  const whole = await runCommand(['recover', writeFiles(scratch(t), { [FULL]: BACKUP, ...deltaOf(1) })]);
  assert.match(whole.stdout, /^CONSISTENT/);
});

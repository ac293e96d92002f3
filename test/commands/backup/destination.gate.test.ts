import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startBackupSource } from '../../support/backup-source.ts';
import { runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';

test('refuses a new REMOTE:PATH, unless it begins with ./', async (t) => {
  const { endpoint } = await startBackupSource(t);
  const directory = scratch(t);
  mkdirSync(join(directory, 'old:backups'));
  const exitCodes = { 'azure:backups': 2, 'nas:a/b': 2, './new:backups': 0, 'a/b:c': 0, 'old:backups': 0 };
  for (const [path, expected] of Object.entries(exitCodes)) {
    const { exitCode } = await runCommand(['backup', path, '--endpoints', endpoint], { directory });
    assert.deepEqual([path, exitCode, existsSync(join(directory, path))], [path, expected, expected === 0]);
  }
});

test('names the gateway for a URL of Azure or Google Cloud', async () => {
  for (const line of [
    'backup az://a --endpoints 127.0.0.1:0',
    'verify gs://a',
    'verify gs://a --recursive',
    'du az://a/b',
  ]) {
    const { exitCode, stderr } = await runCommand(line.split(' '));
    assert.equal(exitCode, 2, line);
    assert.match(stderr, /rclone serve s3/, line);
  }
});

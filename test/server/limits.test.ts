import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultConfig } from '../../src/server/config.ts';
import { limitsOf } from '../../src/server/limits.ts';
import { DEFAULT_LIMITS } from '../../src/server/transport/limits.ts';
import { keptLog } from './monitor/healthy-view.ts';

test('derives the default limits from the default configuration', () => {
  const log = keptLog();
  assert.deepEqual(limitsOf(defaultConfig(), { openFilesMax: 0, log }), DEFAULT_LIMITS);
  assert.deepEqual(limitsOf(defaultConfig(), { openFilesMax: 1e6, log }), DEFAULT_LIMITS);
  assert.deepEqual(log.lines, []);
});

test('reserves file descriptors for the WAL and the database, and logs a warning', () => {
  const log = keptLog();
  assert.equal(limitsOf(defaultConfig(), { openFilesMax: 1024, log }).connectionsMax, 874);
  assert.equal(limitsOf(defaultConfig(), { openFilesMax: 100, log }).connectionsMax, 1);
  assert.equal(log.lines.length, 2);
});

test('allows messages of the request size plus 512 KiB', () => {
  const config = { ...defaultConfig(), requestBytesMax: 1000, streamsMax: 5 };
  const limits = limitsOf(config, { openFilesMax: 0, log: keptLog() });
  assert.equal(limits.messageSizeMax, 1000 + 512 * 1024);
  assert.equal(limits.streamsPerConnectionMax, 5);
});

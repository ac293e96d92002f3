import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultConfig } from '../../src/server/config.ts';
import { clientLimits } from '../../src/server/limits.ts';
import { DEFAULT_LIMITS } from '../../src/server/transport/limits.ts';

test('derives the default limits from the default configuration', () => {
  assert.deepEqual(clientLimits(defaultConfig(), 0), DEFAULT_LIMITS);
  assert.deepEqual(clientLimits({ ...defaultConfig(), streamsMax: 0 }, 0), DEFAULT_LIMITS);
});

test('reserves file descriptors for the WAL and the database', () => {
  assert.equal(clientLimits(defaultConfig(), 1024).connectionsMax, 874);
  assert.equal(clientLimits(defaultConfig(), 100).connectionsMax, 1);
});

test('allows messages of the request size plus 512 KiB', () => {
  const limits = clientLimits({ ...defaultConfig(), requestBytesMax: 1000, streamsMax: 5 }, 0);
  assert.equal(limits.messageSizeMax, 1000 + 512 * 1024);
  assert.equal(limits.streamsMax, 5);
});

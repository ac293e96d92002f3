import assert from 'node:assert/strict';
import { closeSync, existsSync, openSync } from 'node:fs';
import { test } from 'node:test';
import { readProcess } from '../../../src/server/monitor/process-stats.ts';

test(
  'reads process statistics from the system',
  { skip: existsSync('/proc/self') ? false : 'needs Linux' },
  (t) => {
    t.mock.method(Date, 'now', () => 1_700_000_000_000);
    t.mock.method(process, 'uptime', () => 12.5);
    const before = readProcess();
    const file = openSync('/dev/null', 'r');
    const after = readProcess();
    closeSync(file);
    assert.equal(after.openFiles, before.openFiles + 1);
    assert.ok(after.openFilesMax >= after.openFiles);
    assert.ok(after.cpuSeconds > 0 && after.cpuSeconds >= before.cpuSeconds);
    assert.ok(after.virtualBytes >= after.residentBytes && after.residentBytes > 1e6);
    assert.equal(after.startSeconds, 1_700_000_000 - 12.5);
  },
);

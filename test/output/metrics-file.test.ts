import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ToolError } from '../../src/errors.ts';
import { listInputs } from '../../src/input/backup-list.ts';
import { plainContext } from '../../src/context.ts';
import { assertMetricsPath, writeMetricsFile } from '../../src/output/metrics-file.ts';
import { plantMember } from '../check/directories.ts';
import { faultyDisk, recordingDisk } from '../support/faulty-disk.ts';
import { scratch } from '../support/scratch.ts';

test('replaces the file with one that every user can read, whatever the umask', (t) => {
  const path = join(scratch(t), 'a.prom');
  writeFileSync(path, 'old', { mode: 0o600 });
  const umask = process.umask(0o077);
  t.after(() => void process.umask(umask));
  writeMetricsFile(path, 'new', plainContext());
  assert.deepEqual([readFileSync(path, 'utf8'), statSync(path).mode & 0o777], ['new', 0o644]);
});

test('leaves exactly one complete file if any step fails', (t) => {
  const folder = scratch(t);
  const path = join(folder, 'a.prom');
  const { disk, calls } = recordingDisk();
  writeMetricsFile(path, 'new', plainContext({ disk }));
  assert.doesNotMatch(calls[0]!.path, /\.prom$/);
  for (const { number, operation } of calls) {
    writeFileSync(path, 'old');
    const failing = faultyDisk({ kind: 'fail once', at: number, isHalf: true });
    assert.throws(() => writeMetricsFile(path, 'new', plainContext({ disk: failing })), ToolError, operation);
    assert.equal(readFileSync(path, 'utf8'), operation === 'syncDirectory' ? 'new' : 'old', operation);
    assert.deepEqual(readdirSync(folder), ['a.prom'], operation);
  }
});

test('accepts a path in a directory of backups, but not in a data directory', async (t) => {
  const folder = scratch(t);
  const check = async (): Promise<void> =>
    assertMetricsPath(join(folder, 'a.prom'), await listInputs([folder], {}, plainContext()));
  await check();
  plantMember(folder);
  await assert.rejects(check, /is inside the input/);
});

import assert from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { readConfigured } from '../../../src/format/tls/files.ts';
import { fileFingerprintOf } from '../../../src/server/tls/file-fingerprint.ts';
import { scratch } from '../../support/scratch.ts';

test('changes the fingerprint when a file is written, replaced, relinked or removed', async (t) => {
  const folder = scratch(t);
  for (const name of ['a', 'b', 'c']) writeFileSync(join(folder, name), 'same');
  const link = join(folder, 'link');
  symlinkSync('a', link);
  const seen = [fileFingerprintOf(link)];
  assert.equal(fileFingerprintOf(link), seen[0]);
  // Before Linux 6.13, file timestamps have a granularity of up to 10 ms.
  await delay(20);
  const changes = [
    () => writeFileSync(join(folder, 'a'), 'diff'),
    () => renameSync(join(folder, 'b'), join(folder, 'a')),
    () => {
      symlinkSync('c', join(folder, 'new'));
      renameSync(join(folder, 'new'), link);
    },
    () => rmSync(join(folder, 'c')),
  ];
  for (const change of changes) {
    change();
    seen.push(fileFingerprintOf(link));
  }
  assert.equal(new Set(seen).size, seen.length);
});

test("reports read errors with Go's messages", (t) => {
  const folder = scratch(t);
  mkdirSync(join(folder, 'd'));
  for (const [name, message] of [
    ['x', 'open %: no such file or directory'],
    ['d', 'read %: is a directory'],
  ] as const) {
    const path = join(folder, name);
    assert.throws(() => readConfigured(path), { code: 'server.config', message: message.replace('%', path) });
  }
});

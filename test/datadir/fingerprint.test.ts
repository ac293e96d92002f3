import assert from 'node:assert/strict';
import {
  appendFileSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readMemberFingerprint } from '../../src/datadir/fingerprint.ts';
import type { WalPaths } from '../../src/datadir/paths.ts';
import { scratch } from '../support/scratch.ts';

function plant(t: Parameters<typeof scratch>[0]): { input: WalPaths; wal: string; snap: string } {
  const memberDir = scratch(t);
  const [wal, snap] = [join(memberDir, 'wal'), join(memberDir, 'snap')];
  mkdirSync(wal);
  mkdirSync(snap);
  for (const path of [join(wal, '0.wal'), join(wal, '1.tmp'), join(snap, '1.snap'), join(snap, 'db')]) {
    writeFileSync(path, 'content');
    utimesSync(path, 1000, 1000);
  }
  return {
    wal,
    snap,
    input: { kind: 'member directory', memberDir, walDir: wal, database: join(snap, 'db') },
  };
}

const changes: Array<[what: string, change: (at: { wal: string; snap: string }) => void]> = [
  ['a record', ({ wal }) => appendFileSync(join(wal, '0.wal'), 'x')],
  ['a record in a preallocated segment', ({ wal }) => writeFileSync(join(wal, '0.wal'), 'CONTENT')],
  ['a new segment', ({ wal }) => renameSync(join(wal, '1.tmp'), join(wal, '1.wal'))],
  ['a new snapshot', ({ snap }) => writeFileSync(join(snap, '2.snap'), '')],
  ['an old one removed', ({ snap }) => rmSync(join(snap, '1.snap'))],
];
for (const [what, change] of changes) {
  test(`changes after ${what}`, (t) => {
    const { input, ...at } = plant(t);
    const before = readMemberFingerprint(input);
    assert.equal(readMemberFingerprint(input), before);
    change(at);
    assert.notEqual(readMemberFingerprint(input), before);
  });
}

test('ignores writes to the database', (t) => {
  const { input, snap } = plant(t);
  const before = readMemberFingerprint(input);
  appendFileSync(join(snap, 'db'), 'x');
  assert.equal(readMemberFingerprint(input), before);
});

test('ignores missing directories and dangling links', (t) => {
  const { input, wal, snap } = plant(t);
  symlinkSync('/nonexistent/file', join(snap, 'link'));
  rmSync(wal, { recursive: true });
  assert.match(readMemberFingerprint(input), /1\.snap/);
  assert.doesNotMatch(readMemberFingerprint(input), /link|wal/);
});

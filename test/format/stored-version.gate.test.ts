/** Follows an origin record of a later version through real etcdutl and etcd. */
// @needs etcd
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  ask,
  etcdutl,
  freeMemberPorts,
  peerUrlOf,
  skipReason,
  snapshotSave,
  startAlone,
  succeeded,
} from '../oracle/etcd.ts';
import { runCommand } from '../support/command.ts';
import { readFixture } from '../support/fixtures.ts';
import { replacing, resealed } from '../support/promises.ts';
import { scratch } from '../support/scratch.ts';

/** Lets etcdutl restore a backup with a later record, and etcd write to the result and save `backup`. */
async function runOnLaterOrigin(folder: string): Promise<{ dataDir: string; backup: string }> {
  const later = join(folder, 'later.db');
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  const change = resealed(replacing('"command":"edit"', '"version":     3'));
  writeFileSync(later, change(readFixture('stored/0.2.0/origin-edit.db')));
  const ports = await freeMemberPorts();
  await succeeded(
    etcdutl('3.6', [
      'snapshot',
      'restore',
      later,
      `--data-dir=${dataDir}`,
      '--name=a',
      `--initial-cluster=a=${peerUrlOf(ports)}`,
      `--initial-advertise-peer-urls=${peerUrlOf(ports)}`,
    ]),
  );
  const etcd = await startAlone('3.6', { dataDir, name: 'a', ports });
  try {
    await ask(etcd, ['put', 'later', '1']);
    await snapshotSave(etcd, backup);
  } finally {
    await etcd.stop();
  }
  return { dataDir, backup };
}

test('a later origin record stays a doubt in a restored member', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  const { dataDir, backup } = await runOnLaterOrigin(folder);
  const out = join(folder, 'out');
  const cases: Array<[words: string[], exitCode: number]> = [
    [['recover', dataDir], 3],
    [['restore', dataDir, '--all-members', out], 4],
    [['save', `${out}.db`, '--data-dir', dataDir], 4],
    [['drill', dataDir], 4],
    [['restore', dataDir, '--all-members', out, '--accept-loss'], 0],
    [['drill', backup], 4],
    [['drill', backup, '--accept-loss'], 0],
  ];
  for (const [words, exitCode] of cases) {
    const result = await runCommand(words);
    const output = `${words.join(' ')}: ${result.stdout}${result.stderr}`.replaceAll(/\s+/g, ' ');
    assert.match(output, /needs a newer etcdkit/);
    assert.equal(result.exitCode, exitCode, output);
  }
});

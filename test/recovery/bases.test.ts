/** Inputs whose histories do not continue each other: files from both sides of a restore, and offline edits. */
import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../src/input/context.ts';
import type { RecoverReport } from '../../src/ops/recover-summary.ts';
import { recover, type RecoverOptions } from '../../src/ops/recover.ts';
import { restoreSnapshot } from '../../src/ops/snapshot/restore.ts';
import { put } from '../store/apply/state-machine.ts';
import { sealed } from '../store/database-builder.ts';
import { fixture } from '../support/fixtures.ts';
import { copyFixture } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

const BACKUP = fixture('snap/snap-3.6.db');

function plan(inputs: string[], options: RecoverOptions = {}): Promise<RecoverReport> {
  return recover(inputs, options, plainContext());
}

/** Returns a member that has written ten common keys, and then `count` keys with its own value. */
async function forked(
  t: TestContext,
  value: string,
  count: number,
): Promise<{ dataDir: string; backup: string }> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), ...Array.from({ length: count }, (_, i) => put(`fork${i}`, value)));
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, sealed(await member.commit()));
  return { dataDir: await member.directory(), backup };
}

test('refuses histories that fork', async (t) => {
  const [one, three, five] = [await forked(t, 'a', 1), await forked(t, 'b', 3), await forked(t, 'c', 5)];
  for (const inputs of [
    [one.backup, three.backup],
    [one.dataDir, three.backup],
    [five.dataDir, three.backup],
  ])
    await assert.rejects(plan(inputs), { code: 'agreement.cluster' });
});

test('does not apply the WAL of the old cluster to a backup of the restored one', async (t) => {
  const folder = scratch(t);
  const [dataDir, output] = [join(folder, 'restored'), join(folder, 'later.db')];
  await restoreSnapshot(BACKUP, { target: { dataDir }, bump: 1000 }, plainContext());
  await plan([dataDir], { output });
  await assert.rejects(plan([copyFixture(folder, '3.6'), output]), { code: 'agreement.cluster' });
  assert.equal((await plan([dataDir, BACKUP])).revision, 1019);
});

test('applies a separate WAL to a database file', async (t) => {
  const member = await SimulatedMember.start(t);
  const database = await member.commit();
  member.apply(...puts(5));
  const dataDir = await member.directory({ database });
  assert.equal((await plan([databasePath(dataDir)], { walDir: walPath(dataDir) })).revision, 6);
});

test('refuses one path for the backup and the losses, also through a symbolic link', async (t) => {
  const folder = scratch(t);
  symlinkSync('.', join(folder, 'here'));
  const options = { output: join(folder, 'x.db'), lost: join(folder, 'here', 'x.db') };
  await assert.rejects(plan([BACKUP], options), { code: 'usage' });
});

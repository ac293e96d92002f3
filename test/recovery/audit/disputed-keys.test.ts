/** Two inputs differ in one bit of a record that no WAL entry covers, and in many keys that only one of them can have. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { put, remove, type Request } from '../../store/apply/state-machine.ts';
import { sealed } from '../../store/database-builder.ts';
import { readLost } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

const fill = (prefix: string, round = 0): Request[] =>
  Array.from({ length: 20 }, (_, i) => put(`${prefix}/${i}`, `${prefix}-${i}-${round}`.padEnd(500, '.')));
const flipped = (database: Buffer): Buffer =>
  Buffer.from(database.toString('latin1').replaceAll('first value', 'first valud'), 'latin1');

/** Zeroes a leaf that was written after the backup. */
function withZeroedLeaf(database: Buffer): Buffer {
  const { records, pageSize } = mapDatabase(database);
  const { page } = records.at(-15)!;
  return Buffer.from(database).fill(0, page * pageSize, (page + 1) * pageSize);
}

/** Returns the database of a member at its backup and at its end. The one of `side` is altered. */
async function history(t: TestContext, side: string) {
  const member = await SimulatedMember.start(t);
  member.apply({ authRoleAdd: { name: 'r' } }, put('disputed', 'first value'), ...fill('kept'));
  member.apply(...fill('changed'), put('deleted'), put('mark', 'before the backup'));
  const [older, backupIndex] = [await member.commit(), member.lastIndex];
  member.apply(...fill('changed', 1), remove('deleted'));
  member.apply(compact(member.revision));
  const compactIndex = member.lastIndex;
  member.apply(...fill('new'), ...fill('newer'));
  await member.commit();
  member.apply(put('last'));
  const newer = await member.commit();
  const backup = backupOf(t, side === 'backup' ? flipped(older) : older);
  return { member, backup, database: side === 'member' ? flipped(newer) : newer, backupIndex, compactIndex };
}

function backupOf(t: TestContext, database: Buffer): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, sealed(database));
  return path;
}

async function assertOnlyDisputed(t: TestContext, inputs: string[]): Promise<void> {
  const lost = join(scratch(t), 'lost.jsonl');
  const { verdict } = await recover(inputs, { lost }, plainContext());
  const named = new Set(readLost(lost).flatMap(({ key }) => key ?? []));
  assert.deepEqual([verdict, ...named], ['PARTIAL', 'disputed']);
}

for (const side of ['member', 'backup']) {
  test(`names only the key that is altered in the ${side}, with a later backup of the member`, async (t) => {
    const { backup, database } = await history(t, side);
    await assertOnlyDisputed(t, [backupOf(t, database), backup]);
  });

  for (const isContinued of [true, false])
    for (const hasHole of [false, true]) {
      const wal = `a WAL that ${isContinued ? 'continues the backup' : 'begins later'}`;
      test(`names only the key that is altered in the ${side}, with ${wal}${hasHole ? ' and a zeroed leaf' : ''}`, async (t) => {
        const { member, backup, database, backupIndex, compactIndex } = await history(t, side);
        const dataDir = await member.directory({
          database: hasHole ? withZeroedLeaf(database) : database,
          firstIndex: isContinued ? backupIndex - 3 : compactIndex,
        });
        await assertOnlyDisputed(t, [dataDir, backup]);
      });
    }
}

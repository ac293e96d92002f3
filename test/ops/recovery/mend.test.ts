import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext, recover } from '../../../src/index.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { put } from '../../store/apply/state-machine.ts';
import { assertTruthful, readLost, versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember, UNSYNCED_DISK } from '../../support/simulated-member.ts';

const PAGE_SIZE = 4096;
/** Numbers of puts in each transaction. A leaf holds about five. */
const TRANSACTION_SIZES = [3, 1, 4, 9, 2, 3, 7, 1, 3];

test('reports every transaction of which only the first leaves remain', async (t) => {
  const member = await SimulatedMember.start(t);
  for (const [number, size] of TRANSACTION_SIZES.entries()) {
    const puts = Array.from({ length: size }, (_, i) => put(`${number}/${i}`, 'v'.repeat(700)));
    member.apply({ txn: { success: puts.map((request) => ({ requestPut: request.put! })) } });
  }
  const database = await member.commit();
  const history = versionsIn(database);
  const leaves = [...new Set(mapDatabase(database).records.map(({ page }) => page))];
  assert.ok(leaves.length > 5);

  // Without any branch page, nothing names the first key of a missing leaf.
  for (let count = 1; count < leaves.length; count++) {
    const damaged = Buffer.alloc(database.length);
    for (const page of leaves.slice(0, count))
      database.copy(damaged, page * PAGE_SIZE, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
    const folder = scratch(t);
    const [input, output, lost] = [join(folder, 'db'), join(folder, 'out.db'), join(folder, 'lost')];
    writeFileSync(input, damaged);
    const { revision } = await recover([input], { output, lost }, plainContext({ disk: UNSYNCED_DISK }));
    assertTruthful(history, { versions: versionsIn(readFileSync(output)), revision, lost: readLost(lost) });
  }
});

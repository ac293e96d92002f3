import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { InputFacts } from '../../../src/recovery/evidence/facts.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { put } from '../../store/apply/state-machine.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';

const PAGE_SIZE = 4096;

test('finds the same holes and the same last position as the main thread', async (t) => {
  const member = await SimulatedMember.start(t);
  // The file must be large enough for a worker.
  for (let i = 0; i < 9000; i++) member.apply(put(`key${i}`, 'v'.repeat(3900)));
  const file = await member.commit();
  const start = Math.floor(mapDatabase(file).records[4000]!.valueStart / PAGE_SIZE) * PAGE_SIZE;
  const path = join(scratch(t), 'db');
  writeFileSync(path, file.fill(0, start, start + PAGE_SIZE));
  const gather = async (usesWorker: boolean) => {
    using facts = new InputFacts(new Pacer());
    const database = facts.database(path);
    for (const pass of usesWorker ? (['places', 'position'] as const) : []) database.startPass(pass);
    const { intactRows, ...places } = (await database.locateOnly(facts.pacer))!;
    const count = Array.from(intactRows!.scan('key'), () => 0).length;
    return { places, count, position: await database.lastPosition() };
  };
  const expected = await gather(false);
  assert.equal(expected.places.holes.length, 1);
  assert.equal(expected.position.revision, member.revision);
  assert.deepEqual(await gather(true), expected);
});

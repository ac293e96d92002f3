/** Damages each WAL record from the start of a tail that raft has replaced, and judges the recovery of that member. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { put } from '../store/apply/state-machine.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';
import { addDamage } from './simulation/draw.ts';
import type { Damage } from './simulation/files.ts';
import { simulate, write } from './simulation/history.ts';
import { judge } from './simulation/judge.ts';
import { describeRecovery, runRecovery } from './simulation/recovery.ts';

test('never takes a replaced entry for a committed one', async (t) => {
  for (let round = 0; round < rounds(20); round++) {
    const random = randomFor(SEED, round);
    let [name, tailIndex] = ['', 0];
    const [moment] = await simulate(random, async (cluster) => {
      await cluster.start(3);
      await write(cluster, random, 3);
      const leader = cluster.members[0]!;
      [name, tailIndex] = [leader.identity.name, leader.entries.length + 1];
      for (let count = 1 + random.below(4); count > 0; count--) cluster.propose(put(`/k/tail-${count}`));
      cluster.replicate([leader]);
      leader.isRunning = false;
      for (let count = 1 + random.below(2); count > 0; count--) await cluster.elect();
      await write(cluster, random, random.below(2));
      await cluster.restart(leader, false);
      await write(cluster, random, 1);
      cluster.capture('killed');
    });
    const whole = moment!.directories.find(({ label }) => label.includes(name))!;
    const input = addDamage(whole, whole.files[0]!, { kind: 'missing', offset: 0, bytes: new Uint8Array() });
    const folder = scratch(t);
    let runCount = 0;
    for (const file of input.files) {
      const { bytes, records = [] } = file;
      const first = records.findIndex(({ entry }) => entry?.index === tailIndex);
      for (const [at, { start, end }] of records.entries()) {
        if (at < first) continue;
        const offset = start + random.below(end - start);
        const zeroedEnd = (records[at + random.below(4)] ?? records.at(-1)!).end;
        const damages: Damage[] = [
          { kind: 'flipped', offset, bytes: Uint8Array.of(bytes[offset]! ^ (1 << random.below(8))) },
          { kind: 'zeroed', offset: start, bytes: new Uint8Array(zeroedEnd - start) },
        ];
        for (const damage of damages) {
          const options = { keepsTail: random.chance(0.5) };
          const recovery = await runRecovery(
            join(folder, `${runCount++}`),
            [addDamage(input, file, damage)],
            options,
          );
          const faults = (await judge(recovery, moment!)).filter(({ excuse }) => !excuse);
          const lines = [
            `seed ${SEED}, round ${round}`,
            ...faults.map(({ kind, detail }) => `${kind}: ${detail}`),
          ];
          assert.equal(faults.length, 0, [...lines, describeRecovery(recovery)].join('\n'));
        }
      }
    }
  }
});

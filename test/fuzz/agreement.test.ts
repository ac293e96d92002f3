/** Compares database and WAL for seeded histories. There must be no false alarm, and no wrong state may pass. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { saveSnapshot } from '../../src/commands/save/stopped-member.ts';
import { LenientView } from '../../src/state/lenient-view.ts';
import { RecordView } from '../../src/store/mvcc/record.ts';
import { assertLog } from '../check/directories.ts';
import { damage, flipBit, type Random, randomFor, type Run } from '../support/mutate.ts';
import { contentOf, SimulatedMember, UNSYNCED_DISK } from '../support/simulated-member.ts';
import { rounds, SEED } from '../support/tier.ts';
import { compact, runWorkload, WORKLOADS } from '../support/workloads.ts';

const PAGE_SIZE = 4096;
/** Numbers of histories, each of which yields many directories. */
const HEALTHY_COUNT = rounds(30);
const MIXED_COUNT = rounds(50);
/** The histories of the bit flips. The gate has one each without compaction, with it, and with a purged WAL. */
const FLIP_ROUNDS = [...Array(12).keys()];

test(`raises no finding for ${10 * HEALTHY_COUNT} healthy directories (seed ${SEED})`, async (t) => {
  for (let round = 0; round < HEALTHY_COUNT; round++) {
    const random = randomFor(SEED, 0, round);
    const workload = Object.values(WORKLOADS)[round % 3]!;
    const member = await SimulatedMember.start(t);
    for (let step = 0; step < 10; step++) {
      if (random.chance(0.2)) member.apply(compact(member.revision - random.below(3)));
      runWorkload(member, workload, random, random.below(60));
      const firstIndex = random.chance(0.5) ? 1 : 1 + random.below(member.lastIndex);
      const database = await member.commit();
      runWorkload(member, workload, random, random.below(10));
      assertLog(await verify(await member.directory({ database, firstIndex })), []);
    }
  }
});

/** Returns the file positions of the values above a revision. */
function valuesAbove(file: Buffer, floor: number): Array<Run & { revision: number }> {
  const record = new RecordView();
  const values = [];
  for (const { key, value, at } of new LenientView(new MemorySource(file), () => {}).scan('key')) {
    record.decodeRevision(key, 0, key.length);
    record.decodeValue(value, 0, value.length);
    if (record.main > floor && !record.isTombstone)
      values.push({ revision: record.main, start: at! + record.valueStart, end: at! + record.valueEnd });
  }
  return values;
}

test(`finds each of ${25 * FLIP_ROUNDS.length} bit flips in values, with its revision (seed ${SEED})`, async (t) => {
  for (const round of FLIP_ROUNDS) {
    const random = randomFor(SEED, 1, round);
    const workload = round % 2 === 0 ? WORKLOADS.mixed : WORKLOADS.kubernetes;
    const member = await SimulatedMember.start(t);
    runWorkload(member, workload, random, 300);
    const floor = round < 4 ? 1 : member.revision - 20;
    if (floor > 1) member.apply(compact(floor));
    runWorkload(member, workload, random, 200);
    const file = await member.commit();
    runWorkload(member, workload, random, 10);
    const values = valuesAbove(file, floor);
    for (const value of [
      values[0]!,
      values.at(-1)!,
      ...Array.from({ length: 23 }, () => random.pick(values)),
    ]) {
      const database = damage(file, flipBit(random, file, value));
      const dataDir = await member.directory({ database, firstIndex: round < 8 ? 1 : 50 });
      assertLog(await verify(dataDir), [new RegExp(`agreement.content: .*revision ${value.revision} `)]);
      rmSync(dataDir, { recursive: true });
    }
  }
});

/** Takes each page from one of two files: split at one point as by `cp`, or at random. */
function mix(random: Random, states: readonly Buffer[]): Buffer {
  const [first, second] = random.chance(0.5) ? states : states.toReversed();
  const mixture = Buffer.concat([first!, second!.subarray(first!.length)]);
  const pageCount = second!.length / PAGE_SIZE;
  const split = random.below(pageCount);
  const share = random.pick([0, 0.05, 0.5]);
  for (let page = 0; page < pageCount; page++) {
    const isTaken = share === 0 ? page >= split : random.chance(share);
    if (isTaken) second!.copy(mixture, page * PAGE_SIZE, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  }
  return mixture;
}

test(`neither passes nor restores a wrong state in ${10 * MIXED_COUNT} mixtures of two states (seed ${SEED})`, async (t) => {
  const counts = { good: 0, disagreeing: 0, malformed: 0 };
  for (let round = 0; round < MIXED_COUNT; round++) {
    const random = randomFor(SEED, 2, round);
    const workload = Object.values(WORKLOADS)[round % 3]!;
    const member = await SimulatedMember.start(t);
    const advance = async (commitCount: number): Promise<Buffer> => {
      for (let i = 0; i < commitCount; i++) {
        runWorkload(member, workload, random, 1 + random.below(6));
        if (random.chance(0.15)) member.apply(compact(member.revision - random.below(40)));
        await member.commit();
      }
      return member.commit();
    };
    runWorkload(member, workload, random, 150 + random.below(500));
    const states = [await advance(5), await advance(2 + random.below(5))];
    const expected = contentOf(await advance(1));
    for (let i = 0; i < 10; i++) {
      const dataDir = await member.directory({ database: mix(random, states) });
      const { damageCount, findings } = await verify(dataDir);
      const saved = await saveSnapshot(
        // A stale page of the leases cannot be told from a revocation that the WAL has lost.
        { dataDir, output: `${dataDir}.db`, acceptLoss: damageCount > 0 },
        plainContext({ disk: UNSYNCED_DISK }),
      );
      assert.deepEqual(contentOf(readFileSync(saved.output)), expected, `round ${round}, mixture ${i}`);
      // The search of recover can find a later commit in a file that verify accepts.
      if (damageCount === 0 && saved.replay.baseKind !== 'database')
        assert.match(saved.warnings.join(), /its previous commit has applied later entries/);
      const isDisagreeing = findings.some(({ code }) => code.startsWith('agreement.'));
      counts[damageCount === 0 ? 'good' : isDisagreeing ? 'disagreeing' : 'malformed']++;
      for (const path of [dataDir, saved.output]) rmSync(path, { recursive: true });
    }
  }
  t.diagnostic(JSON.stringify(counts));
  assert.ok(Object.values(counts).every((count) => count > 0));
});

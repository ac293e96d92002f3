/**
 * Simulates a power failure after each file operation of every writing command. No process is killed: the disk images
 * are computed from a recorded run. `power-cut.ts` describes the model.
 */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { readMetas } from '../../src/format/bolt/meta.ts';
import { plainContext } from '../../src/context.ts';
import { type DiskCall, recordingDisk } from '../support/faulty-disk.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { CASES, CASES_OF_TIER } from './cases.ts';
import { CrashCase } from './judge.ts';
import { describeCall, EXTREMES, type SurvivalRule, randomSurvival, stateAfterCut } from './power-cut.ts';
import { Tally } from './tally.ts';
import type { Tree } from './tree.ts';
import { describeEntry } from './tree.ts';

const RANDOM_CUTS = 4;
const tally = new Tally('power cuts, by the last operation and what was left', ['old', 'between', 'new']);

/** The operations of a run, with the data that they wrote. */
interface Recorded {
  root: string;
  calls: DiskCall[];
}

async function record(crashCase: CrashCase): Promise<Recorded> {
  const root = crashCase.plant();
  const { disk, calls } = recordingDisk();
  await crashCase.case.run(root, plainContext({ disk }));
  return { root, calls };
}

function* lucks(caseNumber: number, callNumber: number): Generator<[string, SurvivalRule]> {
  yield* EXTREMES;
  for (let i = 0; i < RANDOM_CUTS; i++) {
    yield [`ETCDKIT_SEED=${SEED} #${i}`, randomSurvival(randomFor(SEED, caseNumber, callNumber, i))];
  }
}

/**
 * Returns the image with a meta page of an edited database put back, if the cut has zeroed it. That can happen in any
 * commit of bbolt. `oracle/migrate.gate.test.ts` starts etcd on such a file.
 */
function withoutZeroedMeta(image: Tree, { case: { edited }, before }: CrashCase): Tree {
  if (edited === undefined) return image;
  const [old, entry] = [before.get(edited)!.content!.bytes, image.get(edited)!];
  const { pageSize } = readMetas(new MemorySource(old)).live;
  const bytes = Uint8Array.from(entry.content!.bytes);
  const start = [0, pageSize].find((at) => bytes.subarray(at, at + pageSize).every((byte) => byte === 0));
  if (start === undefined) return image;
  bytes.set(old.subarray(start, start + pageSize), start);
  return new Map(image).set(edited, { ...entry, content: { ...entry.content!, bytes } });
}

/** Returns the problems in the images of these calls. */
async function problemsOf(
  crashCase: CrashCase,
  { root, calls }: Recorded,
  caseNumber: number,
  isCounted: boolean,
): Promise<string[]> {
  const problems: string[] = [];
  for (let count = 0; count <= calls.length; count++) {
    const last = calls[count - 1];
    for (const [luckName, luck] of lucks(caseNumber, count)) {
      try {
        const image = stateAfterCut(crashCase.before, calls.slice(0, count), root, luck);
        const { stage } = await crashCase.judgeTree(withoutZeroedMeta(image, crashCase));
        const { edited } = crashCase.case;
        if (count === calls.length && edited !== undefined)
          assert.equal(describeEntry(image.get(edited)), describeEntry(crashCase.after.get(edited)));
        const state = stage === 0 ? 'old' : stage === crashCase.units.length ? 'new' : 'between';
        if (count === calls.length) assert.equal(state, 'new', 'success was reported, but it is not durable');
        if (isCounted) tally.add(last?.operation ?? 'none', state);
      } catch (error) {
        problems.push(
          `after ${last ? describeCall(last) : 'nothing'}, ${luckName}: ${(error as Error).message}`,
        );
      }
    }
  }
  return problems;
}

describe('a command survives a power failure', () => {
  after(() => tally.print());
  for (const of of CASES_OF_TIER) {
    test(of.name, async (t) => {
      const crashCase = await CrashCase.of(scratch(t), of);
      const problems = await problemsOf(crashCase, await record(crashCase), CASES.indexOf(of), true);
      assert.equal(problems.join('\n'), '');
    });
  }
});

test('detects a missing sync of a transaction', async (t) => {
  const crashCase = await CrashCase.of(
    scratch(t),
    CASES.find(({ edited }) => edited)!,
  );
  const { root, calls } = await record(crashCase);
  const syncs = calls.filter(({ operation }) => operation === 'sync');
  assert.equal(syncs.length, 3);
  for (const missing of syncs) {
    const others = calls.filter((call) => call !== missing);
    assert.notDeepEqual(await problemsOf(crashCase, { root, calls: others }, 0, false), []);
  }
});

test('detects a missing sync', async (t) => {
  for (const of of [CASES.find(({ swapped }) => swapped)!, CASES.find(({ inTheWay }) => inTheWay)!]) {
    const crashCase = await CrashCase.of(scratch(t), of);
    const { root, calls } = await record(crashCase);
    for (const missing of ['sync', 'syncDirectory']) {
      const others = calls.filter(({ operation }) => operation !== missing);
      const problems = await problemsOf(crashCase, { root, calls: others }, 0, false);
      assert.ok(problems.length > 0, `${of.name} without ${missing}`);
    }
  }
});

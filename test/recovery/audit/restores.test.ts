import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import type { SimulatedCluster } from '../../fuzz/simulation/cluster.ts';
import { type Input, writeInput } from '../../fuzz/simulation/files.ts';
import { flush, simulate } from '../../fuzz/simulation/history.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { randomFor } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, walPath } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

const heartbeats = (count: number, text: string): Request[] =>
  Array.from({ length: count }, (_, i) => put('heartbeat', `${text} ${i}`));

function apply(cluster: SimulatedCluster, requests: readonly Request[]): void {
  for (const request of requests) cluster.propose(request);
  cluster.commit();
}

/**
 * Restores a backup with the `abandoned` requests, and then one of revision 4 without them. The ids stay the same. Both clusters make the same `commonCount` writes, and the second
 * makes and compacts `laterCount` more. Returns a backup of each after the common writes, and the directory of the second.
 */
async function twoRestores(
  t: TestContext,
  {
    commonCount,
    laterCount,
    common = heartbeats(commonCount, 'leader'),
    abandoned = [put('abandoned'), ...heartbeats(2, 'abandoned')],
  }: { commonCount: number; laterCount: number; common?: Request[]; abandoned?: Request[] },
): Promise<Record<'abandoned' | 'own' | 'directory', string>> {
  const backups: Input[] = [];
  const [moment] = await simulate(randomFor(1, 1), async (cluster) => {
    await cluster.start(1);
    apply(cluster, [put('a'), put('b'), put('heartbeat')]);
    const early = await cluster.backUp(cluster.members[0]!);
    apply(cluster, abandoned);
    for (const backup of [await cluster.backUp(cluster.members[0]!), early]) {
      await cluster.start(1, { backup, hasNewToken: false });
      apply(cluster, common);
      backups.push(await cluster.backUp(cluster.members[0]!));
    }
    apply(cluster, heartbeats(laterCount, 'later'));
    if (laterCount > 0) apply(cluster, [compact(cluster.revision)]);
    await flush(cluster.members);
    cluster.capture('stopped');
  });
  const written = (input: Input): string => {
    const path = join(scratch(t), 'input');
    writeInput(path, input);
    return path;
  };
  return {
    abandoned: written(backups[0]!),
    own: written(backups[1]!),
    directory: written(moment!.directories[0]!),
  };
}

async function verdictOf(paths: readonly string[], revision?: number): Promise<string> {
  return (await recoverGraded(paths, { until: revision ? { revision } : undefined }, plainContext())).verdict;
}

test('takes the end from the WAL of a restored member only after 16 common writes', async (t) => {
  const few = await twoRestores(t, { commonCount: 3, laterCount: 0 });
  assert.equal(await verdictOf([walPath(few.directory), few.abandoned]), 'CONSISTENT with limits');
  const many = await twoRestores(t, { commonCount: 16, laterCount: 0 });
  assert.equal(await verdictOf([walPath(many.directory), many.own]), 'CONSISTENT');
});

test('takes no equal writes without an anchor for a proof of one history', async (t) => {
  const common = [put('x', '1'), put('x', '1')];
  const { directory, abandoned } = await twoRestores(t, { commonCount: 0, common, laterCount: 3 });
  assert.equal(await verdictOf([walPath(directory), abandoned]), 'PARTIAL');
});

describe('with a point that the restored member has compacted', () => {
  for (const [commonCount, revision] of [
    [0, 7],
    [2, 9],
    [2, 11],
  ] as const)
    test(`rejects revision ${revision} from another restore with ${commonCount} common writes`, async (t) => {
      const { directory, abandoned } = await twoRestores(t, { commonCount, laterCount: 20 });
      assert.equal(await verdictOf([directory, abandoned], revision), 'PARTIAL');
    });

  for (const commonCount of [2, 16])
    test(`rejects another restore that differs only by a lease, with ${commonCount} common writes`, async (t) => {
      const { directory, abandoned } = await twoRestores(t, {
        commonCount,
        laterCount: 20,
        abandoned: [grant(9n)],
      });
      for (const revision of [4 + commonCount, 8 + commonCount])
        assert.equal(await verdictOf([directory, abandoned], revision), 'PARTIAL');
    });

  test('accepts a backup from which the WAL leads to the database of the member', async (t) => {
    const { directory, own } = await twoRestores(t, { commonCount: 2, laterCount: 20 });
    assert.deepEqual(
      [await verdictOf([directory, own], 6), await verdictOf([directory, own], 11)],
      ['CONSISTENT', 'CONSISTENT'],
    );
  });
});

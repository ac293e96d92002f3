/** Draws a history for the readers: one cluster that is restored and wiped, and a second one whose backups mix with its own. */
import { put } from '../../../store/apply/state-machine.ts';
import type { Random } from '../../../support/mutate.ts';
import type { Moment, SimulatedCluster } from '../cluster.ts';
import { live, simulate, type Step, STEPS, weighted, write } from '../history.ts';
import { drawConditional, drawHot, drawRepeated, drawRequest, withKubernetes } from '../requests.ts';

const MINUTE_MS = 60_000;

/** The size of a cluster, and the number of writes with which every installation of it begins. */
interface Setup {
  size: number;
  firstWriteCount: number;
}

async function install(cluster: SimulatedCluster, { size, firstWriteCount }: Setup): Promise<void> {
  await cluster.start(size);
  for (let i = 0; i < firstWriteCount; i++) cluster.propose(put(`/setup/${i}`, `setting ${i}`));
  cluster.commit();
}

const idle: Step = (cluster, random) => {
  const minutes = random.pick([1, 10, 600]);
  cluster.timeMs += minutes * MINUTE_MS;
  cluster.note(`idle for ${minutes} min`);
};

/** Often lets a new history use the revisions of the abandoned one again, and then compacts them. */
async function outgrow(cluster: SimulatedCluster, random: Random): Promise<void> {
  if (random.chance(0.5)) return;
  await write(cluster, random, 15);
  STEPS.compact(cluster, random);
}

function stepsFor(setup: Setup) {
  return {
    ...STEPS,
    idle,
    backUp: async (cluster, random) => void (await cluster.backUp(random.pick(cluster.running))),
    /** Removes the whole WAL so far, so that a gap lies between it and every backup. */
    async purge(cluster, random) {
      await write(cluster, random, 1);
      for (const member of cluster.running) member.cutSegment();
      await write(cluster, random, 2);
      for (const member of cluster.running) {
        await member.snapshot();
        member.purge();
      }
      cluster.note('purge the WALs');
    },
    /** An operator often saves the state that the restore abandons. */
    async restore(cluster, random) {
      if (random.chance(0.5)) await cluster.backUp(random.pick(cluster.running));
      await idle(cluster, random);
      await STEPS.restore(cluster, random);
      await outgrow(cluster, random);
    },
    async recreate(cluster, random) {
      await idle(cluster, random);
      await install(cluster, setup);
      await outgrow(cluster, random);
    },
  } satisfies Record<string, Step>;
}

const ORDINARY = {
  backUp: 12,
  compact: 9,
  purge: 3,
  snapshot: 1,
  defragment: 1,
  idle: 2,
  stop: 6,
  kill: 1,
  tail: 1,
  stopFollower: 1,
  restartAll: 1,
  replace: 1,
};
const EVENTFUL = { ...ORDINARY, restore: 4, recreate: 1, force: 1 };
const NEIGHBOUR = { backUp: 2, compact: 1 };
const NEIGHBOUR_STEP_COUNT = 12;

/** Returns the moments of a random history. Their archives can include backups of the second cluster. */
export async function drawReaderHistory(random: Random): Promise<Moment[]> {
  const setup = { size: random.pick([1, 1, 3]), firstWriteCount: random.pick([0, 3, 3, 20]) };
  const requests = random.pick([drawRequest, drawConditional, drawRepeated, drawHot, drawHot]);
  const workload = random.chance(0.8) ? withKubernetes(requests, random.pick([0.1, 0.3])) : requests;
  const steps = stepsFor(setup);
  const own: Step = async (cluster) => {
    await install(cluster, setup);
    await write(cluster, random, 5);
    await live(cluster, random, weighted(steps, random.chance(0.75) ? EVENTFUL : ORDINARY));
  };
  const moments = await simulate(random, own, workload);
  if (random.chance(0.4)) return moments;
  const hasOwnIds = random.chance(0.4);
  const second: Step = async (cluster) => {
    if (hasOwnIds) cluster.token = 'neighbour';
    cluster.timeMs = random.pick(moments).timeMs - 2 * MINUTE_MS;
    await install(cluster, setup);
    await live(cluster, random, weighted(steps, NEIGHBOUR), NEIGHBOUR_STEP_COUNT);
  };
  const [neighbour] = await simulate(random, second, workload);
  const owner = `a second cluster with ${hasOwnIds ? 'other' : 'the same'} ids`;
  const backups = neighbour!.archive.map((backup) => ({ ...backup, label: `${backup.label} of ${owner}` }));
  return moments.map((moment) => ({
    ...moment,
    archive: [...moment.archive, ...backups.filter(() => random.chance(0.2))],
  }));
}

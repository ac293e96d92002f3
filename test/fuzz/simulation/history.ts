/** Draws the steps in the life of a simulated cluster. */
import type { Random } from '../../support/mutate.ts';
import { compact } from '../../support/workloads.ts';
import { type Moment, SimulatedCluster } from './cluster.ts';
import type { RaftMember } from './raft-member.ts';
import { drawRequest, type Workload } from './requests.ts';

export type Step = (cluster: SimulatedCluster, random: Random) => Promise<void> | void;

const STEP_COUNT = 24;

/** Runs `steps` on a new cluster, removes its temporary files, and returns its moments. */
export async function simulate(
  random: Random,
  steps: Step,
  workload: Workload = drawRequest,
): Promise<Moment[]> {
  const cleanups: Array<() => unknown> = [];
  const cluster = new SimulatedCluster({ after: (run) => void cleanups.push(run) }, random, workload);
  try {
    await steps(cluster, random);
    return cluster.moments;
  } finally {
    for (const run of cleanups.toReversed()) await run();
  }
}

/** Commits `count` batches of requests. The members commit their databases and cut segments at their own times. */
export async function write(cluster: SimulatedCluster, random: Random, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    for (let size = 1 + random.below(3); size > 0; size--) cluster.propose();
    cluster.commit();
    for (const member of cluster.running) {
      if (random.chance(0.3)) await member.commitDatabase();
      if (random.chance(0.05)) member.cutSegment();
    }
  }
}

/** Leaves the files as a clean stop does. */
export async function flush(members: readonly RaftMember[]): Promise<void> {
  for (const member of members) {
    member.sync();
    await member.commitDatabase();
  }
}

const spareCount = ({ running, quorum }: SimulatedCluster): number => running.length - quorum;

async function restartAll(cluster: SimulatedCluster, random: Random): Promise<void> {
  for (const member of cluster.members)
    if (!member.isRunning) await cluster.restart(member, random.chance(0.3));
}

export const STEPS = {
  compact(cluster, random) {
    const revision = Math.max(1, cluster.revision - random.pick([0, 3, 10, 30]));
    cluster.propose(compact(revision));
    cluster.commit();
    cluster.note(`compact at ${revision}`);
  },
  async defragment(cluster, random) {
    const member = random.pick(cluster.running);
    await member.defragment();
    cluster.note(`defragment ${member.identity.name}`);
  },
  async snapshot(cluster, random) {
    const members = cluster.running.filter(() => random.chance(0.8));
    const isPurged = random.chance(0.8);
    for (const member of members) {
      await member.snapshot();
      if (isPurged) member.purge();
    }
    const names = members.map(({ identity }) => identity.name).join();
    cluster.note(`raft snapshot${isPurged ? ' and purge' : ''} on [${names}]`);
  },
  async backUp(cluster, random) {
    const backup = await cluster.backUp(random.pick(cluster.running));
    if (random.chance(0.15)) await cluster.edit(backup);
  },
  async stopFollower(cluster, random) {
    if (spareCount(cluster) === 0) return await restartAll(cluster, random);
    const member = random.pick(cluster.running.slice(1));
    if (random.chance(0.5)) await flush([member]);
    member.isRunning = false;
    cluster.note(`${member.identity.name} stops`);
  },
  restartAll,
  async stop(cluster) {
    await flush(cluster.running);
    cluster.capture('stopped');
  },
  kill: (cluster) => void cluster.capture('killed'),
  /** Writes entries to some members. If those are a minority, they may fail and have their entries overwritten. */
  async tail(cluster, random) {
    const holders = cluster.running.slice(0, 1 + random.below(cluster.running.length));
    for (let count = 1 + random.below(4); count > 0; count--) cluster.propose();
    cluster.replicate(holders);
    cluster.capture(`killed with a tail on ${holders.map(({ identity }) => identity.name).join()}`);
    if (holders.length > spareCount(cluster)) return cluster.commit();
    for (const member of holders) member.isRunning = false;
    await cluster.elect();
  },
  elect: (cluster) => cluster.elect(),
  async replace(cluster, random) {
    if (cluster.members.length === 1) return;
    const stopped = cluster.members.find(({ isRunning }) => !isRunning);
    cluster.remove(stopped ?? random.pick(cluster.members.slice(1)));
    await restartAll(cluster, random);
    await cluster.add();
  },
  async restore(cluster, random) {
    const backups = cluster.archive.filter(({ kind }) => kind !== 'directory');
    if (backups.length === 0) return;
    const size = random.chance(0.7) ? cluster.members.length : random.pick([1, 3]);
    await cluster.start(size, {
      backup: random.pick(backups),
      hasNewToken: random.chance(0.5),
      bump: random.pick([0, 0, 0, 1000]),
    });
  },
  /** All directories are lost, and etcd starts on empty ones with the same ids. */
  recreate: (cluster) => cluster.start(cluster.members.length),
  async force(cluster, random) {
    await cluster.forceNewCluster(random.pick(cluster.members));
    if (random.chance(0.5)) for (let i = 0; i < 2; i++) await cluster.add();
  },
} satisfies Record<string, Step>;

const WEIGHTS: Record<keyof typeof STEPS, number> = {
  compact: 5,
  defragment: 2,
  snapshot: 6,
  backUp: 8,
  stopFollower: 4,
  restartAll: 2,
  stop: 4,
  kill: 3,
  tail: 4,
  elect: 1,
  replace: 2,
  restore: 2,
  recreate: 1,
  force: 1,
};

/** Returns each step as often as its weight says. */
export function weighted<Name extends string>(
  steps: Record<Name, Step>,
  weights: Partial<Record<Name, number>>,
): Step[] {
  return Object.entries<Step>(steps).flatMap(([name, step]) =>
    Array.from({ length: weights[name as Name] ?? 0 }, () => step),
  );
}

/** Runs random steps with writes between them, and ends with a moment. */
export async function live(
  cluster: SimulatedCluster,
  random: Random,
  steps: readonly Step[],
  count = STEP_COUNT,
): Promise<void> {
  for (let i = 0; i < count; i++) {
    await random.pick(steps)(cluster, random);
    await write(cluster, random, random.below(7));
  }
  await (random.chance(0.5) ? STEPS.stop(cluster) : STEPS.kill(cluster));
}

/** Returns the moments of a random history. */
export function drawHistory(random: Random, workload?: Workload): Promise<Moment[]> {
  return simulate(
    random,
    async (cluster) => {
      await cluster.start(random.pick([1, 1, 3, 3, 3, 5]));
      await write(cluster, random, 10);
      await live(cluster, random, weighted(STEPS, WEIGHTS));
    },
    workload,
  );
}

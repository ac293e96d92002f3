/** Judges the sync times and the leader changes in the metrics of the members. Each covers the time since its start. */
import { plural, withCommas } from '../../base/text/humanize.ts';
import { P99_MS_MAX } from '../sync-limits.ts';
import type { MemberStatus } from './facts.ts';
import { type ClusterModel, nameOfPeer } from './model.ts';

type Timings = NonNullable<MemberStatus['timings']>;

/** Fewer slow syncs are usual while a member starts. */
const SLOW_SYNCS_MIN = 10;
/** A rolling restart of three members changes the leader up to twice. */
const LEADER_CHANGES_MIN = 3;
/** The leader changes often if it lasts a shorter time on average. */
const LEADER_SECONDS_MIN = 24 * 3600;

const SYNC_NAMES = { WAL: 'WAL syncs', database: 'commits' };
const UNITS = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

function describePeriod({ uptimeSeconds }: Timings): string {
  if (uptimeSeconds === 0) return 'since its start';
  const [unit, seconds] = UNITS.find(([, length]) => uptimeSeconds >= 2 * length) ?? ['second', 1];
  return `in the ${plural(Math.round(uptimeSeconds / seconds), unit)} since its start`;
}

function listTimings({ facts, peers }: ClusterModel): Array<Timings & { name: string }> {
  const members = [
    { name: facts.settings.name, status: facts.status },
    ...peers.map((peer) => ({ name: nameOfPeer(peer), status: peer.status })),
  ];
  return members.flatMap(({ name, status }) => (status?.timings ? { name, ...status.timings } : []));
}

/** Returns a line for each member and file whose syncs are too slow. */
export function proveSlowSyncs(model: ClusterModel): string[] {
  return listTimings(model).flatMap((member) =>
    member.syncs
      .filter(({ part, p99Ms, slowCount }) => p99Ms > P99_MS_MAX[part] && slowCount >= SLOW_SYNCS_MIN)
      .map(({ part, p99Ms, count }) => {
        const syncs = `${withCommas(count)} ${SYNC_NAMES[part]} ${describePeriod(member)}`;
        return `${member.name}: the 99th percentile of ${syncs} is about ${withCommas(p99Ms)} ms, and the limit is ${P99_MS_MAX[part]} ms`;
      }),
  );
}

/** Returns a line for each member that has seen the leader change often. A requested move, as by `ctl defrag`, does not count. */
export function proveLeaderChanges(model: ClusterModel): string[] {
  const members = listTimings(model);
  const moveCount = members.reduce((sum, { leaderMoveCount = 0 }) => sum + leaderMoveCount, 0);
  return members
    .map((member) => ({ ...member, leaderChangeCount: member.leaderChangeCount - moveCount }))
    .filter(({ leaderChangeCount }) => leaderChangeCount >= LEADER_CHANGES_MIN)
    .filter(({ uptimeSeconds, leaderChangeCount }) => {
      return uptimeSeconds > 0 && uptimeSeconds / leaderChangeCount < LEADER_SECONDS_MIN;
    })
    .map((member) => `${member.name} has seen ${member.leaderChangeCount} changes ${describePeriod(member)}`);
}

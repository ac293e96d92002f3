/** The JSON of raft's structures. */
import { formatId } from '../format/ids.ts';
import type { ConfState } from '../format/proto/raftpb.ts';

/** The members of a cluster as raft knows them. */
export type ConfStateJson = {
  /** Ids of the voting members. */
  voters: string[];
  /** Ids of the learners. */
  learners: string[];
  /** Ids of the old voters during a joint change. */
  votersOutgoing: string[];
  /** Ids of the voters that become learners after a joint change. */
  learnersNext: string[];
  /** Whether a joint change ends by itself. */
  autoLeave: boolean;
};

export function confStateJson(state: ConfState): ConfStateJson {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = state;
  return {
    voters: voters.map(formatId),
    learners: learners.map(formatId),
    votersOutgoing: votersOutgoing.map(formatId),
    learnersNext: learnersNext.map(formatId),
    autoLeave,
  };
}

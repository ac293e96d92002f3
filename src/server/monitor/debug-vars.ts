/** The body of `/debug/vars`: the variables that etcd v3.6 publishes through Go's expvar, one per line. */
import { formatId } from '../../format/ids.ts';
import { readProcess } from './process-stats.ts';
import type { ServerView } from './server-view.ts';

/** Returns the variables as JSON. `memstats` has only those fields of Go's that have a counterpart in Node. */
export function debugVars({ memberId, term, committedIndex, appliedIndex }: ServerView): string {
  const id = formatId(memberId);
  const { heapUsed, heapTotal, rss } = process.memoryUsage();
  const variables = {
    cmdline: process.argv.slice(1),
    file_descriptor_limit: readProcess().openFilesMax,
    memstats: { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal },
    // The only member votes for itself and is always the leader.
    'raft.status': {
      id,
      term,
      vote: id,
      commit: committedIndex,
      lead: id,
      raftState: 'StateLeader',
      applied: appliedIndex,
      progress: { [id]: { match: committedIndex, next: committedIndex + 1, state: 'StateReplicate' } },
      leadtransferee: '0',
    },
  };
  const lines = Object.entries(variables).map(([name, value]) => `"${name}": ${JSON.stringify(value)}`);
  return `{\n${lines.join(',\n')}\n}\n`;
}

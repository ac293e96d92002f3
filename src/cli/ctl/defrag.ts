/** The `defrag` command of `ctl`. */
import { formatDuration } from '../../bytes/text/duration.ts';
import type { MemberDefrag } from '../../client/defrag-members.ts';
import type { Flags } from '../../library/flags.ts';
import { writeError, writeOut } from '../output.ts';
import { type CtlCall, defineCtlCommand } from './command.ts';
import { CTL_EXIT, ctlErrorText } from './exit.ts';
import { explicitTimeoutMs } from './maintenance.ts';
import { runAsEtcdutl } from './offline.ts';

const FLAGS = {
  cluster: { kind: 'boolean', text: 'Defragment every member, the leader last, and wait for each' },
  'data-dir': {
    kind: 'text',
    text: 'Defragment this data directory of a stopped member, as etcdctl 3.5 does',
  },
} as const satisfies Flags;

type DefragCall = CtlCall<typeof FLAGS>;

export const DEFRAG_COMMAND = defineCtlCommand({
  name: 'defrag',
  summary: 'Defragment the database of each endpoint',
  operands: { usage: '', min: 0, max: 0 },
  flags: FLAGS,
  examples: [['defrag --cluster', 'shrink the database of every member']],
  run,
});

async function run(call: DefragCall): Promise<number> {
  const { cluster: isCluster, 'data-dir': dataDir } = call.flags;
  if (dataDir) return runAsEtcdutl(call, 'defrag', { 'data-dir': dataDir });
  const client = await call.client({ defersLogin: isCluster });
  const { defragEndpoints, defragMembers } = await import('../../client/defrag-members.ts');
  return printOutcomes(isCluster ? defragMembers(client, explicitTimeoutMs(call)) : defragEndpoints(client));
}

/** Prints each outcome as it arrives. Returns the exit code. */
async function printOutcomes(outcomes: AsyncIterable<MemberDefrag>): Promise<number> {
  let hasFailed = false;
  for await (const { endpoint, tookMs, error } of outcomes) {
    const member = `etcd member[${endpoint}]. took ${formatDuration(tookMs)}`;
    if (error === undefined) writeOut(`Finished defragmenting ${member}\n`);
    else writeError(`Failed to defragment ${member}. (${ctlErrorText(error)})\n`);
    hasFailed ||= error !== undefined;
  }
  return hasFailed ? CTL_EXIT.failed : CTL_EXIT.good;
}

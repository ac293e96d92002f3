/** The `defrag` command of `ctl`. */
import { formatDuration } from '../../base/text/duration.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { MemberDefrag, MemberSize } from '../../client/defrag-members.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeError, writeOut } from '../../ui/output.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { CTL_EXIT, CtlError, ctlErrorText } from './exit.ts';
import { explicitTimeoutMs } from './maintenance.ts';
import { runAsEtcdutl } from './offline.ts';

const FLAGS = {
  cluster: { kind: 'boolean', text: 'Defragment every member, the leader last, and wait for each' },
  'min-free': {
    kind: 'integer',
    text: 'With --cluster, skip members with less than this percentage of free space',
  },
  'dry-run': {
    kind: 'boolean',
    text: 'With --cluster, print the sizes and run the checks, but change nothing',
  },
  'data-dir': {
    kind: 'text',
    text: 'Defragment this data directory of a stopped member, as etcdctl 3.5 does',
  },
} as const satisfies Flags;

type DefragCall = CtlCall<typeof FLAGS>;

export const DEFRAG_COMMAND: CtlCommand = defineCommand({
  name: 'defrag',
  summary: 'Defragment the database of each endpoint',
  detail: [
    'Run it from one host, after a verified backup: it blocks each member, and can end one that has a damaged page.',
    'With --min-free or --dry-run, it prints the size and free share of each member. Before each member, it then checks that every voter reads through the quorum and that the alarm CORRUPT is not active; NOSPACE is no obstacle.',
    'It stops at the first failure, and exits with 0 if there is nothing to do.',
  ],
  operands: { usage: '', min: 0, max: 0 },
  flags: FLAGS,
  examples: [
    ['defrag --cluster', 'shrink the database of every member'],
    ['defrag --cluster --min-free 30', 'shrink only members with at least 30% of free space'],
    ['defrag --cluster --min-free 30 --dry-run', 'show which members those are'],
  ],
  run,
});

async function run(call: DefragCall): Promise<number> {
  const { cluster: isCluster, 'data-dir': dataDir } = call.flags;
  if (call.flags['min-free'] !== undefined || call.flags['dry-run']) return defragIfWorthwhile(call);
  if (dataDir && isCluster)
    throw new CtlError(
      'badArguments',
      `${flagText('cluster')} cannot be combined with ${flagText('data-dir')}`,
    );
  if (dataDir) return runAsEtcdutl(call, 'defrag', { 'data-dir': dataDir });
  const client = await call.client({ defersLogin: isCluster });
  const { defragEndpoints, defragMembers } = await import('../../client/defrag-members.ts');
  return printOutcomes(isCluster ? defragMembers(client, explicitTimeoutMs(call)) : defragEndpoints(client));
}

async function defragIfWorthwhile(call: DefragCall): Promise<number> {
  const percentMin = readPercentMin(call);
  const client = await call.client({ defersLogin: true });
  const { assertHealthy, defragWhileHealthy, measureMembers } =
    await import('../../client/defrag-members.ts');
  const sizes = await measureMembers(client);
  for (const size of sizes) writeOut(sizeLine(size, percentMin));
  const unknown = sizes.find((size) => 'error' in size && !size.member.isLearner);
  if (unknown)
    throw new CtlError('failed', `${unknown.endpoint} did not answer, so no member is defragmented`);

  const due = sizes.filter((size) => isDue(size, percentMin)).map(({ member }) => member);
  if (due.length === 0) writeOut('Nothing to defragment\n');
  else if (!call.flags['dry-run'])
    return printOutcomes(defragWhileHealthy(client, due, explicitTimeoutMs(call)));
  else {
    await assertHealthy(client);
    writeOut(`Would defragment ${due.length} of ${sizes.length} members\n`);
  }
  return CTL_EXIT.good;
}

function readPercentMin({ flags }: DefragCall): number {
  const { 'min-free': percent = 0 } = flags;
  const name = flagText(flags['dry-run'] ? 'dry-run' : 'min-free');
  if (flags['data-dir'])
    throw new CtlError('badArguments', `${name} cannot be combined with ${flagText('data-dir')}`);
  if (!flags.cluster) throw new CtlError('badArguments', `${name} needs ${flagText('cluster')}`);
  if (percent < 0 || percent > 100)
    throw new CtlError('badArguments', `${flagText('min-free')} takes a percentage from 0 to 100`);
  return percent;
}

/** Rounds down, so that the printed share is below the minimum exactly if the member is skipped. */
function percentFree({ sizeBytes, freeBytes }: { sizeBytes: number; freeBytes: number }): number {
  return sizeBytes === 0 ? 0 : Math.floor((freeBytes * 100) / sizeBytes);
}

/** A learner is never due, because etcd rejects its defragmentation. */
function isDue(size: MemberSize, percentMin: number): boolean {
  return !('error' in size) && !size.member.isLearner && percentFree(size) >= percentMin;
}

function sizeLine(size: MemberSize, percentMin: number): string {
  const name = `etcd member[${size.endpoint}]`;
  if ('error' in size) return `${name}: size unknown (${ctlErrorText(size.error)})\n`;
  const reason = size.member.isLearner ? 'a learner' : `below ${percentMin}%`;
  const skipped = isDue(size, percentMin) ? '' : `, skipped (${reason})`;
  return `${name}: ${humanizeBytes(size.sizeBytes)}, ${percentFree(size)}% free${skipped}\n`;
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

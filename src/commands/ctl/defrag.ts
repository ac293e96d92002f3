/** The `defrag` command of `ctl`. */
import { formatDuration } from '../../base/text/duration.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { argument, joinedOption, option, sh, type ShellText } from '../../base/text/shell.ts';
import { type Hint, hintSteps, step } from '../../base/text/step.ts';
import { hintLines } from '../../ui/print/text.ts';
import { ToolError } from '../../errors.ts';
import { adviseOnAccess } from '../../client/with-client.ts';
import type { ClusterDefragOptions, MemberDefrag, MemberSize } from '../../client/defrag-members.ts';
import { contradiction, type Flags, flagText } from '../../ui/flags.ts';
import { writeError, writeOut } from '../../ui/output.ts';
import { defineCommand } from '../../ui/command.ts';
import { parseSize } from '../../base/text/size.ts';
import { type Gauge, METRICS_FLAGS } from '../../ui/print/metrics.ts';
import { createStyle } from '../../ui/style.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { CTL_EXIT, CtlError, ctlErrorText } from './exit.ts';
import { explicitTimeoutMs } from './maintenance.ts';
import { runAsEtcdutl } from './offline.ts';
import { CLIENT_FLAG_NAMES, CTL_FLAGS, ctlVariable } from './global-flags.ts';

const FLAGS = {
  cluster: { kind: 'boolean', text: 'Defragment every voter, one at a time, and none while it leads' },
  'min-free': {
    kind: 'text',
    text: 'With --cluster, skip members with less free space: a percentage, or a size such as 500MB',
  },
  'dry-run': {
    kind: 'boolean',
    text: 'With --cluster, print the sizes and run the checks, but change nothing',
  },
  'data-dir': {
    kind: 'text',
    text: 'Defragment this data directory of a stopped member, as etcdctl 3.5 does',
  },
  'write-out': { ...CTL_FLAGS['write-out'], words: ['simple', 'prometheus'] },
  output: METRICS_FLAGS.output,
} as const satisfies Flags;

type DefragCall = CtlCall<typeof FLAGS>;

export const DEFRAG_COMMAND: CtlCommand = defineCommand({
  name: 'defrag',
  summary: 'Defragment the database of each endpoint',
  detail: [
    'Run it from one host, after a verified backup: it blocks each member, and can end one that has a damaged page.',
    'With --cluster, it checks before each member that the other voters serve as a quorum, and that the alarm CORRUPT is not active. A cluster of one or two voters is not checked. Under NOSPACE, a refusal prints the command for each voter that serves.',
    'It waits until each member has caught up. It takes the leader last, and first moves the leadership to a finished voter, so that the clients of the other members keep their leases. If the members advertise one URL, pass the address of each as --endpoints.',
    'With --min-free or --dry-run, it prints the size and free share of each member. Every voter must then serve, in a cluster of any size. It stops at the first failure, and exits with 0 if there is nothing to do.',
    'Without these flags, it reports a member that does not answer, goes on if the check passes, and exits with 1. Under the name etcdctl, it then checks nothing. The leadership always stays under that name.',
  ],
  operands: { usage: '', min: 0, max: 0 },
  flags: FLAGS,
  examples: [
    ['defrag --cluster', 'shrink the database of every member'],
    ['defrag --cluster --min-free 30', 'shrink only members with at least 30% of free space'],
    ['defrag --cluster --min-free 1GB -w prometheus -o defrag.prom', 'go by size, and write metrics'],
    ['defrag --cluster --min-free 30 --dry-run', 'show which members those are'],
  ],
  run,
});

/** The least free space of a member that is defragmented. */
type Minimum = { percent: number } | { sizeBytes: number };

/** Receives the lines for the operator, and the outcome of each member. */
interface DefragLog {
  write: (line: string) => void;
  outcomes: MemberDefrag[];
}

const LEARNER_STEP = step(
  'to shrink a learner, stop its etcd, and run this on its host, with its data directory',
  sh`etcdkit defrag --data-dir DIR`,
);

async function run(call: DefragCall): Promise<number> {
  const { output, 'write-out': format } = call.flags;
  const log: DefragLog = {
    write: format === 'prometheus' && output === undefined ? writeError : writeOut,
    outcomes: [],
  };
  if (format !== 'prometheus' && output === undefined) return await defrag(call, log);
  if (call.flags['dry-run']) throw contradiction('dry-run', 'write-out');
  const { runWithMetrics } = await import('../../ui/metrics-job.ts');
  const flags = { output, 'write-out': format };
  return await runWithMetrics<number>(
    { flags, style: createStyle(undefined), operands: [], context: () => call.context() },
    {
      inputs: [],
      run: () => defrag(call, log),
      gauges: (exitCode) => defragGauges(exitCode === CTL_EXIT.good, log.outcomes),
      failureGauges: () => defragGauges(false, log.outcomes),
    },
  );
}

async function defrag(call: DefragCall, log: DefragLog): Promise<number> {
  const { cluster: isCluster, 'data-dir': dataDir } = call.flags;
  if (call.flags['min-free'] !== undefined || call.flags['dry-run']) return defragIfWorthwhile(call, log);
  if (dataDir && isCluster)
    throw new CtlError(
      'badArguments',
      `${flagText('cluster')} cannot be combined with ${flagText('data-dir')}`,
    );
  if (dataDir) return runAsEtcdutl(call, 'defrag', { 'data-dir': dataDir });
  const client = await call.client({ defersLogin: isCluster });
  const { defragEndpoints, defragMembers } = await import('../../client/defrag-members.ts');
  return printOutcomes(
    isCluster ? defragMembers(client, clusterOptions(call, log)) : defragEndpoints(client),
    log,
    call,
  );
}

function clusterOptions(call: DefragCall, { write }: DefragLog): ClusterDefragOptions {
  const onLeaderTurn = (successor: string | undefined): void =>
    write(
      successor === undefined
        ? 'No other voter is finished and current, so the leader is defragmented while it leads\n'
        : `Moved the leadership to etcd member[${successor}]\n`,
    );
  const onLearner = (endpoint: string): void =>
    write(
      `Skipped etcd member[${endpoint}], because etcd does not defragment a learner\n${hintLines(LEARNER_STEP)}`,
    );
  const onWait = (endpoint: string): void =>
    write(`Waiting until etcd member[${endpoint}] serves reads again\n`);
  const guard = { isStrict: false, commandFor: (endpoint: string) => commandFor(call, endpoint) };
  return {
    timeoutMs: explicitTimeoutMs(call),
    ...(call.program !== 'etcdctl' && { guard, onLeaderTurn, onLearner, onWait }),
  };
}

/** Returns the command that defragments one endpoint, with the connection of this call, but without its password. */
function commandFor({ typed, environment, flags }: DefragCall, endpoint: string): ShellText {
  const settings = new Map([['command-timeout', '10m'], ...typed]).set('endpoints', endpoint);
  if (typed.has('user'))
    settings.set('user', typed.has('password') ? flags.user! : flags.user!.split(':')[0]!);
  if (flags['discovery-srv']) settings.set('discovery-srv', '');
  const [variables, options]: [ShellText[], ShellText[]] = [[], []];
  for (const [name, value] of settings) {
    if (name === 'password' || !CLIENT_FLAG_NAMES.includes(name)) continue;
    const variable = ctlVariable(name);
    // A flag conflicts with its variable, except beside --host.
    if (variable in environment && !flags.host) variables.push(sh`${argument(variable)}=${argument(value)}`);
    else options.push(name === 'host' && flags.host ? option(name) : joinedOption(name, value));
  }
  return sh`${[variables, sh`etcdkit ctl`, options]} defrag`;
}

async function defragIfWorthwhile(call: DefragCall, log: DefragLog): Promise<number> {
  const minimum = readMinimum(call);
  const client = await call.client({ defersLogin: true });
  const { assertCanSpare, defragMembers, measureMembers } = await import('../../client/defrag-members.ts');
  const sizes = await measureMembers(client);
  for (const size of sizes) log.write(sizeLine(size, minimum));
  const guard = { isStrict: true, commandFor: (endpoint: string) => commandFor(call, endpoint) };
  const unknown = sizes.find((size) => 'error' in size && !size.member.isLearner);
  if (unknown) {
    // That check has the advice. It passes only if the member has returned meanwhile.
    await assertCanSpare(client, unknown.member, guard);
    throw new CtlError('failed', `the size of ${unknown.endpoint} is unknown, so no member is defragmented`);
  }

  const members = sizes.filter((size) => isDue(size, minimum)).map(({ member }) => member);
  if (members.length === 0) log.write('Nothing to defragment\n');
  else if (!call.flags['dry-run'])
    return printOutcomes(defragMembers(client, { ...clusterOptions(call, log), members, guard }), log, call);
  else {
    await assertCanSpare(client, members[0]!, guard);
    log.write(`Would defragment ${members.length} of ${sizes.length} members\n`);
  }
  return CTL_EXIT.good;
}

function readMinimum({ flags }: DefragCall): Minimum {
  const { 'min-free': text = '0' } = flags;
  const name = flagText(flags['dry-run'] ? 'dry-run' : 'min-free');
  if (flags['data-dir'])
    throw new CtlError('badArguments', `${name} cannot be combined with ${flagText('data-dir')}`);
  if (!flags.cluster) throw new CtlError('badArguments', `${name} needs ${flagText('cluster')}`);
  const sizeBytes = parseSize(text);
  if (sizeBytes !== undefined) return { sizeBytes };
  const percent = Number(/^(\d+)%?$/.exec(text)?.[1]);
  if (percent <= 100) return { percent };
  throw new CtlError(
    'badArguments',
    `${flagText('min-free')} takes a percentage from 0 to 100, or a size such as 500MB`,
  );
}

/** Rounds down, so that the printed share is below the minimum exactly if the member is skipped. */
function percentFree({ sizeBytes, freeBytes }: { sizeBytes: number; freeBytes: number }): number {
  return sizeBytes === 0 ? 0 : Math.floor((freeBytes * 100) / sizeBytes);
}

/** A learner is never due, because etcd rejects its defragmentation. */
function isDue(size: MemberSize, minimum: Minimum): boolean {
  if ('error' in size || size.member.isLearner) return false;
  return 'percent' in minimum ? percentFree(size) >= minimum.percent : size.freeBytes >= minimum.sizeBytes;
}

function sizeLine(size: MemberSize, minimum: Minimum): string {
  const name = `etcd member[${size.endpoint}]`;
  if ('error' in size) return `${name}: size unknown (${ctlErrorText(size.error)})\n`;
  const [free, least] =
    'percent' in minimum
      ? [`${percentFree(size)}%`, `${minimum.percent}%`]
      : [size.freeBytes, minimum.sizeBytes].map(humanizeBytes);
  const skipped = isDue(size, minimum)
    ? ''
    : `, skipped (${size.member.isLearner ? 'a learner' : `below ${least}`})`;
  const hint = size.member.isLearner ? hintLines(LEARNER_STEP) : '';
  return `${name}: ${humanizeBytes(size.sizeBytes)}, ${free} free${skipped}\n${hint}`;
}

/** Prints each outcome as it arrives. Returns the exit code. */
async function printOutcomes(
  outcomes: AsyncIterable<MemberDefrag>,
  log: DefragLog,
  { program }: DefragCall,
): Promise<number> {
  for await (const outcome of outcomes) {
    const { endpoint, tookMs, error } = outcome;
    const member = `etcd member[${endpoint}]. took ${formatDuration(tookMs)}`;
    if (error === undefined) log.write(`Finished defragmenting ${member}\n`);
    else writeError(`Failed to defragment ${member}. (${ctlErrorText(error)})\n`);
    log.outcomes.push(outcome);
  }
  const errors = log.outcomes.flatMap(({ error }) => error ?? []);
  const hint = program === 'etcdctl' ? undefined : errors.map(adviseOnFailure).find(Boolean);
  if (hint) writeError(hintLines(hint));
  return errors.length > 0 ? CTL_EXIT.failed : CTL_EXIT.good;
}

function adviseOnFailure(error: Error): Hint | undefined {
  if (error.message.includes('not supported for learner')) return LEARNER_STEP;
  return error instanceof ToolError && error.hint ? hintSteps(error) : adviseOnAccess(error);
}

export function defragGauges(hasPassed: boolean, outcomes: readonly MemberDefrag[]): Gauge[] {
  const finished = outcomes.filter(({ error }) => !error);
  return [
    ['etcdkit_defrag_success', 'Whether the run passed.', hasPassed],
    ['etcdkit_defrag_timestamp_seconds', 'Time at which the run ended.', Math.floor(Date.now() / 1000)],
    ['etcdkit_defrag_members', 'Number of members that were defragmented.', finished.length],
    [
      'etcdkit_defrag_pause_seconds',
      'Time for which each of them was blocked.',
      finished.map(({ endpoint, tookMs }) => [{ endpoint }, tookMs / 1000]),
    ],
  ];
}

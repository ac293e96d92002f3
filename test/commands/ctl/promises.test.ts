/** The promises of `ctl defrag --cluster`. `client/defrag-members.test.ts` has the order of the members and the waits. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { API } from '../../../src/rpc/api.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { EMPTY, fakeMember, NO_LEADER } from '../../client/fake-members.ts';
import { type CommandOptions, runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';

interface Cluster {
  alarm?: number;
  /** Id of a member that has not started. */
  absent?: bigint;
  learner?: bigint;
  count?: number;
  /** Id of a member that serves no read, given the changes so far. */
  stalled?: (events: readonly string[]) => bigint | undefined;
  /** Whether all members advertise the URL of the first. */
  hasOneUrl?: boolean;
  isProxy?: boolean;
}

/** Starts members, of which 1 leads. Member N has N tenths free. Returns their endpoints, and the list of their changes. */
async function startCluster(t: TestContext, cluster: Cluster) {
  const { alarm = ALARM_TYPE.none, absent, learner, count = 3, stalled, hasOneUrl, isProxy } = cluster;
  const events: string[] = [];
  const endpoints: string[] = [];
  const members: Array<{ id: bigint; clientUrls: string[]; isLearner: boolean }> = [];
  const note = (event: string): Uint8Array => (events.push(event), EMPTY);
  for (let id = 1n; id <= count; id++) {
    const status = {
      header: { memberId: id },
      leader: 1n,
      dbSize: 1000,
      dbSizeInUse: 1000 - 100 * Number(id),
    };
    const { endpoint } = await fakeMember(t, {
      MemberList: () =>
        API.MemberList.response.encode({
          header: {},
          members: isProxy ? [{ clientUrls: endpoints }] : members,
        }),
      Status: () => API.Status.response.encode(status),
      Alarm: () => API.Alarm.response.encode({ alarms: [{ memberId: 3n, alarm }] }),
      Range() {
        if (stalled?.(events) === id) throw new RpcError(STATUS.unknown, NO_LEADER.message);
        return EMPTY;
      },
      Defragment() {
        if (id === learner)
          throw new RpcError(STATUS.failedPrecondition, 'etcdserver: rpc not supported for learner');
        return note(`defrag ${id}`);
      },
      MoveLeader: () => note('move'),
    });
    endpoints.push(endpoint);
    const clientUrls = id === absent ? [] : [hasOneUrl ? endpoints[0]! : endpoint];
    members.push({ id, clientUrls, isLearner: id === learner });
  }
  return { endpoints, events };
}

const PATIENT = '--dial-timeout=10m --command-timeout=10m';
const runLine = (line: string, options?: CommandOptions) => runCommand(line.trim().split(' '), options);

/** Returns the exit code and the changes. */
async function defrag(t: TestContext, flags: string, cluster: Cluster): Promise<string> {
  const { endpoints, events } = await startCluster(t, cluster);
  const given = cluster.hasOneUrl ? endpoints.join() : endpoints[0];
  const { exitCode } = await runLine(`ctl --endpoints ${given} ${PATIENT} defrag --cluster ${flags}`);
  return `${exitCode}: ${events.join(', ')}`;
}

const ROWS: ReadonlyArray<[title: string, flags: string, cluster: Cluster, expected: string]> = [
  ['moves the leadership before it blocks the leader', '', {}, '0: defrag 2, defrag 3, move, defrag 1'],
  ['starts on no member while a voter is down', '', { absent: 3n }, '1: '],
  ['starts on no member while a voter serves no read', '', { stalled: () => 3n }, '1: '],
  ['stops once a voter fails', '', { stalled: ({ length }) => (length > 0 ? 1n : undefined) }, '1: defrag 2'],
  ['starts on no member under the alarm CORRUPT', '', { alarm: ALARM_TYPE.corrupt }, '1: '],
  ['counts no learner for the quorum', '', { count: 4, learner: 4n, absent: 3n }, '1: '],
  [
    'goes on if five voters can spare two, and fails',
    '',
    { count: 5, absent: 2n },
    '1: defrag 3, defrag 4, defrag 5, move, defrag 1',
  ],
  ['needs every one of five voters', '--min-free 0', { count: 5, stalled: () => 5n }, '1: '],
  ['takes two voters, although it can spare neither', '', { count: 2 }, '0: defrag 2, move, defrag 1'],
  [
    'finds members with one URL at the given endpoints',
    '',
    { hasOneUrl: true },
    '0: defrag 2, defrag 3, move, defrag 1',
  ],
  ['takes the voters with at least that share free', '--min-free 20', { learner: 3n }, '0: defrag 2'],
  ['takes the members with at least that size free', '--min-free 300B', {}, '0: defrag 3'],
  ['starts on no member if a size is unknown', '--min-free 90', { absent: 2n }, '1: '],
  ['starts on no member under the alarm CORRUPT', '--min-free 10', { alarm: ALARM_TYPE.corrupt }, '1: '],
  ['changes nothing', '--dry-run', {}, '0: '],
  ['fails under the alarm CORRUPT', '--dry-run', { alarm: ALARM_TYPE.corrupt }, '1: '],
];

for (const [title, flags, cluster, expected] of ROWS)
  test(`${`defrag --cluster ${flags}`.trim()} ${title}`, async (t) =>
    assert.equal(await defrag(t, flags, cluster), expected));

test('etcdctl defrag --cluster checks nothing', async (t) => {
  const { endpoints, events } = await startCluster(t, { absent: 2n });
  await runLine(`--endpoints ${endpoints[0]} ${PATIENT} defrag --cluster`, { programPath: 'etcdctl' });
  assert.deepEqual(events, ['defrag 3', 'defrag 1']);
});

for (const flags of ['', '--min-free 0'])
  test(`${`defrag --cluster ${flags}`.trim()} names the risk under NOSPACE, and a command for each live voter`, async (t) => {
    const { endpoints, events } = await startCluster(t, { absent: 3n, alarm: ALARM_TYPE.nospace });
    const environment = { ETCDCTL_ENDPOINTS: endpoints[0]! };
    const { stderr } = await runLine(
      `ctl --dial-timeout=10m defrag --cluster ${flags} --command-timeout=9m`,
      { environment },
    );
    assert.match(stderr, /can end the quorum/);
    assert.deepEqual(events, []);
    assert.deepEqual(
      stderr.match(/ETCDCTL_.*? defrag/g),
      [endpoints[1], endpoints[0]].map(
        (url) => `ETCDCTL_ENDPOINTS=${url} etcdkit ctl --command-timeout=9m --dial-timeout=10m defrag`,
      ),
    );
  });

test('defrag names the offline command for a learner', async (t) => {
  const { endpoints } = await startCluster(t, { learner: 3n });
  for (const [at, flags] of [
    [0, '--cluster'],
    [0, '--cluster --min-free 0'],
    [2, ''],
  ] as const) {
    const { stdout, stderr } = await runLine(`ctl --endpoints ${endpoints[at]} ${PATIENT} defrag ${flags}`);
    assert.match(stdout + stderr, / etcdkit defrag --data-dir DIR$/m);
  }
});

test('defrag --cluster and upgrade check call a proxy a proxy', async (t) => {
  const { endpoints } = await startCluster(t, { count: 1, isProxy: true });
  const environment = { ETCDKIT_ROOT: scratch(t) };
  for (const words of [`ctl ${PATIENT} defrag --cluster`, 'upgrade check --to 3.7 --dial-timeout=10m']) {
    const { stderr } = await runLine(`${words} --endpoints ${endpoints[0]}`, { environment });
    assert.match(stderr, /is a gRPC proxy[^]*pass the endpoint of a member/);
  }
});

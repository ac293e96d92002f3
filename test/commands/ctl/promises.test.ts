/** The promises of `ctl defrag --cluster`. `client/defrag-members.test.ts` has the order of the members and the waits. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { API } from '../../../src/rpc/api.ts';
import { EMPTY, fakeMember } from '../../client/fake-members.ts';
import { runCommand } from '../../support/command.ts';

interface Cluster {
  alarm?: number;
  /** Id of a member that has not started. */
  absent?: bigint;
  learner?: bigint;
}

/** Runs the command on three members, of which 1 leads. Member N has N tenths free. Returns the exit code and the changes. */
async function defrag(
  t: TestContext,
  flags: string,
  { alarm = ALARM_TYPE.none, absent, learner }: Cluster,
): Promise<string> {
  const events: string[] = [];
  const members: Array<{ id: bigint; clientUrls: string[]; isLearner: boolean }> = [];
  const note = (event: string): Uint8Array => (events.push(event), EMPTY);
  for (const id of [1n, 2n, 3n]) {
    const status = {
      header: { memberId: id },
      leader: 1n,
      dbSize: 1000,
      dbSizeInUse: 1000 - 100 * Number(id),
    };
    const { endpoint } = await fakeMember(t, {
      MemberList: () => API.MemberList.response.encode({ members }),
      Status: () => API.Status.response.encode(status),
      Alarm: () => API.Alarm.response.encode({ alarms: [{ memberId: 3n, alarm }] }),
      Range: () => EMPTY,
      Defragment: () => note(`defrag ${id}`),
      MoveLeader: () => note('move'),
    });
    members.push({ id, clientUrls: id === absent ? [] : [endpoint], isLearner: id === learner });
  }
  const line = `ctl --endpoints ${members[0]!.clientUrls[0]} --dial-timeout=10m --command-timeout=10m defrag --cluster ${flags}`;
  const { exitCode } = await runCommand(line.trim().split(' '));
  return `${exitCode}: ${events.join(', ')}`;
}

const ROWS: ReadonlyArray<[title: string, flags: string, cluster: Cluster, expected: string]> = [
  ['moves the leadership before it blocks the leader', '', {}, '0: defrag 2, defrag 3, move, defrag 1'],
  ['fails if it has left out a voter', '', { absent: 2n }, '1: defrag 3, move, defrag 1'],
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

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { sh } from '../../src/base/text/shell.ts';
import { defragMembers } from '../../src/client/defrag-members.ts';
import { memberListResponse } from '../../src/format/proto/cluster-service.ts';
import { ALARM_TYPE, rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { statusResponse } from '../../src/format/proto/maintenance-service.ts';
import { API } from '../../src/rpc/api.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import { clientOf, DOWN, EMPTY, fakeMember, NO_LEADER } from './fake-members.ts';

/** An error that a call has only once. */
const TIMED_OUT = new RpcError(STATUS.unavailable, 'etcdserver: request timed out');

interface Script {
  /** Returns the leader's id, given the calls so far. */
  leader: (calls: readonly string[]) => bigint;
  /** Errors by call, such as `defrag 2`. */
  failures?: Record<string, RpcError>;
  /** Returns the active alarm, given the calls so far. If it is set, the run is strict. */
  alarm?: (calls: readonly string[]) => number;
  /** Whether the leadership is to be moved. */
  moves?: boolean;
  /** The members to defragment. Defaults to all. */
  only?: bigint[];
  learner?: bigint;
  /** The member that answers with its id, but for another cluster. */
  foreign?: bigint;
  /** Returns the client URLs that member 2 advertises. */
  secondUrls?: (urls: readonly string[]) => string[];
}

/** Defragments three members. Returns their calls in order, the messages of the outcomes, and the final error. */
async function defragThree(
  t: TestContext,
  { leader, failures = {}, alarm, secondUrls, moves, only, learner, foreign }: Script,
) {
  const calls: string[] = [];
  const urls: string[] = [];
  const ids = [1n, 2n, 3n];
  const record = (call: string) => async (): Promise<Uint8Array> => {
    await new Promise(setImmediate);
    calls.push(call);
    const failure = failures[call];
    if (failure === TIMED_OUT) delete failures[call];
    if (failure) throw failure;
    return EMPTY;
  };
  const urlsOf = (at: number): string[] => (at === 1 && secondUrls ? secondUrls(urls) : [urls[at]!]);
  for (const memberId of ids) {
    const { endpoint } = await fakeMember(t, {
      MemberList: () =>
        memberListResponse.encode({
          header: { clusterId: 7n },
          members: ids.map((id, at) => ({ id, clientUrls: urlsOf(at), isLearner: id === learner })),
        }),
      Status: () =>
        statusResponse.encode({
          header: { memberId, clusterId: memberId === foreign ? 8n : 7n },
          leader: leader(calls),
        }),
      Alarm: () => API.Alarm.response.encode({ alarms: [{ memberId: 3n, alarm: alarm!(calls) }] }),
      Defragment: record(`defrag ${memberId}`),
      MoveLeader: (request) =>
        record(`move ${memberId} to ${API.MoveLeader.request.decode(request).targetId}`)(),
      Range: (request) =>
        record(`${rangeRequest.decode(request).serializable ? 'local read' : 'read'} ${memberId}`)(),
    });
    urls.push(endpoint);
  }
  const outcomes: string[] = [];
  const client = clientOf(t, [urls[0]!], { failsFast: true });
  const { members } = await client.call('MemberList', {});
  const options = {
    members:
      only && members.filter(({ id }) => only.includes(id)).map((member) => ({ ...member, clusterId: 7n })),
    guard: alarm && { isStrict: true, commandFor: () => sh`defrag` },
    onWait: () => void outcomes.push('waiting'),
    onLearner: (endpoint: string) => void outcomes.push(`skipped ${urls.indexOf(endpoint) + 1}`),
    onLeaderTurn: moves
      ? (successor?: string) => void outcomes.push(successor ? 'moved' : 'in place')
      : undefined,
  };
  try {
    for await (const { error } of defragMembers(client, options)) outcomes.push(error ? 'failed' : 'done');
  } catch (error) {
    outcomes.push((error as Error).message.replace(/^\S+ /, ''));
  }
  return { calls: calls.join(', '), outcomes };
}

const STOPPED = 'may still be blocked, so no further member is defragmented';

test('defragments the leader last, and reads from each member before the next', async (t) => {
  assert.deepEqual(await defragThree(t, { leader: () => 1n }), {
    calls: 'defrag 2, read 2, defrag 3, read 3, defrag 1, read 1',
    outcomes: ['done', 'done', 'done'],
  });
});

test('counts no member of another cluster as a voter that serves', async (t) => {
  const { calls, outcomes } = await defragThree(t, { leader: () => 1n, alarm: () => 0, foreign: 3n });
  assert.doesNotMatch(calls, /defrag/);
  assert.match(outcomes.join(), /is of another cluster/);
});

test('reports the learner that it skips', async (t) => {
  assert.deepEqual(await defragThree(t, { leader: () => 1n, learner: 3n }), {
    calls: 'defrag 2, read 2, defrag 1, read 1',
    outcomes: ['skipped 3', 'done', 'done'],
  });
});

test('postpones a member that becomes the leader during the run', async (t) => {
  const { calls } = await defragThree(t, { leader: (before) => (before.length === 0 ? 3n : 2n) });
  assert.equal(calls, 'defrag 1, read 1, defrag 3, read 3, defrag 2, read 2');
});

test('waits for no quorum at a member that has no leader', async (t) => {
  const { calls } = await defragThree(t, { leader: (before) => (before.length === 0 ? 0n : 3n) });
  assert.equal(calls, 'defrag 1, local read 1, defrag 2, read 2, defrag 3, read 3');
});

test('stops if a defragmentation has no answer', async (t) => {
  assert.deepEqual(await defragThree(t, { leader: () => 1n, failures: { 'defrag 2': NO_LEADER } }), {
    calls: 'defrag 2',
    outcomes: ['failed', STOPPED],
  });
});

test('waits for a member that needs longer to catch up than one read may take', async (t) => {
  assert.deepEqual(await defragThree(t, { leader: () => 1n, failures: { 'read 2': TIMED_OUT } }), {
    calls: 'defrag 2, read 2, read 2, defrag 3, read 3, defrag 1, read 1',
    outcomes: ['done', 'waiting', 'done', 'done'],
  });
});

test('stops if a member does not serve afterwards', async (t) => {
  let nowMs = 0;
  const clock = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => clock() + nowMs);
  const failures = {
    get 'read 2'() {
      nowMs += 400_000;
      return NO_LEADER;
    },
  };
  assert.deepEqual((await defragThree(t, { leader: () => 1n, failures })).outcomes, [
    'done',
    'waiting',
    STOPPED,
  ]);
});

test('moves the leadership to a finished member that is current, or else goes on in place', async (t) => {
  const script = { leader: () => 1n, moves: true };
  const refused = new RpcError(STATUS.unknown, 'no space left on device');
  const run = async (over: Partial<Script>) => (await defragThree(t, { ...script, ...over })).calls;
  assert.match(await run({}), /read 3, read 2, move 1 to 2, read 2, defrag 1, read 1$/);
  assert.match(await run({ failures: { 'defrag 2': refused } }), /move 1 to 3, read 3, defrag 1/);
  assert.equal(
    await run({ only: [1n], failures: { 'read 2': NO_LEADER } }),
    'read 2, read 3, move 1 to 3, read 3, defrag 1, read 1',
  );
  const stale = { only: [1n], failures: { 'read 2': NO_LEADER, 'read 3': NO_LEADER } };
  assert.deepEqual((await defragThree(t, { ...script, ...stale })).outcomes, ['in place', 'done']);
  assert.match(await run({ only: [1n], failures: { 'move 1 to 2': refused } }), /move 1 to 2$/);
});

test('continues after a member rejects the defragmentation', async (t) => {
  const failures = { 'defrag 2': new RpcError(STATUS.unknown, 'no space left on device') };
  assert.deepEqual((await defragThree(t, { leader: () => 1n, failures })).outcomes, [
    'failed',
    'done',
    'done',
  ]);
});

test('skips a member that is down, has not started, or advertises the URL of another', async (t) => {
  for (const secondUrls of [() => [DOWN], () => [], (urls: readonly string[]) => [urls[0]!]]) {
    assert.deepEqual(await defragThree(t, { leader: () => 1n, secondUrls }), {
      calls: 'defrag 3, read 3, defrag 1, read 1',
      outcomes: ['failed', 'done', 'done'],
    });
  }
});

test('defragments a member with several URLs once', async (t) => {
  const { calls } = await defragThree(t, {
    leader: () => 3n,
    secondUrls: (urls) => [DOWN, urls[1]!, urls[1]!],
  });
  assert.equal(calls, 'defrag 1, read 1, defrag 2, read 2, defrag 3, read 3');
});

const CHECK = 'read 1, read 2, read 3';
const HEALTHY: Script = { leader: () => 1n, alarm: () => ALARM_TYPE.nospace };

test('reads from every voter before each member, and accepts NOSPACE and a denied read', async (t) => {
  const failures = { 'read 3': new RpcError(STATUS.permissionDenied, 'etcdserver: permission denied') };
  assert.deepEqual(await defragThree(t, { ...HEALTHY, failures }), {
    calls: [2, 3, 1].map((id) => `${CHECK}, defrag ${id}, read ${id}`).join(', '),
    outcomes: ['done', 'done', 'done'],
  });
});

test('stops once CORRUPT is raised', async (t) => {
  const alarm = (calls: readonly string[]): number =>
    calls.length > 0 ? ALARM_TYPE.corrupt : ALARM_TYPE.none;
  assert.deepEqual(await defragThree(t, { ...HEALTHY, alarm }), {
    calls: `${CHECK}, defrag 2, read 2`,
    outcomes: ['done', 'alarm CORRUPT is active for member 3, so no further member is defragmented'],
  });
});

test('starts on no member if a voter cannot read through the quorum', async (t) => {
  assert.deepEqual(await defragThree(t, { ...HEALTHY, failures: { 'read 3': NO_LEADER } }), {
    calls: CHECK,
    outcomes: [
      'cannot read through the quorum (etcdserver: no leader), so no further member is defragmented',
    ],
  });
});

test('stops at the first member that rejects the defragmentation, if it checks the health', async (t) => {
  const failures = { 'defrag 2': new RpcError(STATUS.unknown, 'no space left on device') };
  assert.deepEqual(await defragThree(t, { ...HEALTHY, failures }), {
    calls: `${CHECK}, defrag 2`,
    outcomes: ['failed'],
  });
});

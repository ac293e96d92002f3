import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alarmResponse } from '../../../src/format/proto/maintenance-service.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { Alarms } from '../../../src/store/apply/alarms.ts';
import { put, remove, type Request, StateMachine } from './state-machine.ts';

const { get, activate, deactivate } = ALARM_ACTION;
const { none, nospace, corrupt } = ALARM_TYPE;
const request = (action: number, alarm: number, memberId = 1n): Request => ({
  alarm: { action, memberId, alarm },
});

/** Returns the alarms of the response as `member type`. */
function asked(state: StateMachine, ...about: Parameters<typeof request>): string[] {
  const { response } = state.request(request(...about));
  return alarmResponse
    .decode(alarmResponse.encode(response as object))
    .alarms.map(({ memberId, alarm }) => `${memberId} ${alarm}`);
}

test('responds with the affected alarm, if there is one', () => {
  const state = new StateMachine();
  assert.deepEqual(asked(state, activate, nospace), ['1 1']);
  assert.deepEqual(asked(state, activate, nospace), ['1 1'], 'active already');
  assert.deepEqual(asked(state, activate, none), []);
  assert.deepEqual(asked(state, deactivate, corrupt), []);
  assert.deepEqual(asked(state, deactivate, nospace, 2n), []);
  assert.deepEqual(asked(state, deactivate, nospace), ['1 1']);
  assert.deepEqual(asked(state, deactivate, nospace), []);
  assert.deepEqual(asked(state, 9, nospace), [], 'an unknown action');
  assert.deepEqual(state.rows('alarm'), []);
});

test('lists active alarms, all or by type, and reloads them from the backend', () => {
  const state = new StateMachine();
  state.accept(request(activate, nospace, 2n), request(activate, corrupt), request(activate, nospace));
  assert.deepEqual(asked(state, get, none), ['1 1', '1 2', '2 1']);
  assert.deepEqual(asked(state, get, nospace), ['1 1', '2 1']);
  const expected = state.applier.alarms();
  assert.equal(expected.length, 3);
  assert.deepEqual(new Alarms(state.backend).list(), expected);
});

test('reports CORRUPT before NOSPACE', () => {
  const state = new StateMachine();
  state.accept(request(activate, nospace), request(activate, corrupt));
  assert.equal(state.ask(put('a')), 'etcdserver: corrupt cluster');
});

test('NOSPACE refuses only the requests that add data, and CORRUPT refuses deletions too', () => {
  for (const [alarm, expected] of [
    [nospace, ['etcdserver: mvcc: database space exceeded', undefined]],
    [corrupt, ['etcdserver: corrupt cluster', 'etcdserver: corrupt cluster']],
  ] as const) {
    const state = new StateMachine();
    state.accept(request(activate, alarm));
    assert.deepEqual([state.ask(put('a')), state.ask(remove('a'))], expected);
  }
});

test('remembers the type that was raised last, until the last alarm of a type is cleared', () => {
  const alarms = new Alarms(new StateMachine().backend);
  for (const [action, alarm, memberId, expected] of [
    [activate, nospace, 1n, nospace],
    [activate, corrupt, 1n, corrupt],
    [activate, nospace, 2n, corrupt],
    [deactivate, nospace, 1n, corrupt],
    [deactivate, nospace, 2n, none],
  ] as const) {
    alarms.apply({ action, alarm, memberId });
    assert.equal(alarms.lastRaised, expected);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSound, planReplacement } from '../../../src/commands/member/replace-plan.ts';
import { type ClusterModel, modelOf } from '../../../src/host/doctor/model.ts';
import { readState } from './staged-host.ts';

type Change = (model: ClusterModel) => unknown;

function healthyWith(...changes: Change[]): ClusterModel {
  const model = modelOf({ ...readState('kubeadm-healthy'), isOnlyEndpoint: false });
  for (const change of changes) change(model);
  return model;
}

const damage: Change = ({ facts }) => Object.assign(facts.store, { damage: 'a lost page' });
const doubt: Change = ({ doubts }) => doubts.self.push('another hash');
const demote: Change = ({ entry }) => (entry!.isLearner = true);

test('a member is sound only while nothing speaks against it', () => {
  assert.equal(isSound(healthyWith(), {}), true);
  const faults: Change[] = [
    damage,
    doubt,
    demote,
    ({ doubts }) => doubts.ahead.push('a later revision'),
    ({ facts }) => (facts.store.isUnsaved = true),
    ({ facts }) => (facts.status!.reads = false),
    (model) => (model.data = 'copied'),
    (model) => (model.data = 'foreign'),
  ];
  for (const fault of faults) assert.equal(isSound(healthyWith(fault), {}), false, String(fault));
});

test('a standby is sound only if it has started, and has a leader', () => {
  const isStandby = (...changes: Change[]): boolean =>
    isSound(healthyWith(demote, ...changes), { standby: true });
  assert.equal(isStandby(), true);
  assert.equal(
    isStandby(({ entry }) => (entry!.hasStarted = false)),
    false,
  );
  assert.equal(
    isStandby(({ facts }) => (facts.status!.role = 'none')),
    false,
  );
});

test('a learner gets a vote with its data only if that data is its own, and beyond doubt', () => {
  const plan = (...changes: Change[]): string => planReplacement(healthyWith(demote, ...changes), {}).join();
  assert.equal(plan(), 'promote');
  const faults: Change[] = [
    damage,
    doubt,
    ({ facts }) => (facts.store.memberId = 'ff'),
    (model) => (model.data = 'none'),
  ];
  for (const fault of faults)
    assert.equal(plan(fault), 'stop,set-join,remove,move-aside,add,start,promote', String(fault));
});

test('a learner that has joined is only started, also before it has a name', () => {
  const stop: Change = ({ facts }) => Object.assign(facts, { isRunning: false, status: undefined });
  const unstart: Change = ({ entry }) => Object.assign(entry!, { hasStarted: false, name: '' });
  for (const changes of [[stop], [stop, unstart]])
    assert.equal(planReplacement(healthyWith(demote, ...changes), {}).join(), 'start,promote');
});

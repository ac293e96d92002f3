import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStarted } from '../../../src/commands/member/control.ts';
import type { LocalMember } from '../../../src/commands/member/local-member.ts';
import { type ClusterModel, modelOf } from '../../../src/host/doctor/model.ts';
import { readState } from './staged-host.ts';

/** Returns whether a healthy member counts as started after the change, or else the reason why it fails. */
function judge(change: (model: ClusterModel) => unknown): Promise<boolean | string> {
  const model = modelOf(readState('kubeadm-healthy'));
  change(model);
  const member = {
    model,
    look: async () => model,
    waitFor: async (attempt: () => Promise<string>) => assert.fail(await attempt()),
    describeUnreadyApi: async () => undefined,
  };
  return isStarted(member as unknown as LocalMember).catch((error: Error) => error.message);
}

function loseVoters(model: ClusterModel, count: number): void {
  model.facts.status!.reads = false;
  model.absent = model.members.filter((member) => member !== model.entry).slice(0, count);
}

test('a member has started if it serves, or sees that its cluster lacks a quorum', async () => {
  assert.equal(await judge(() => {}), true);
  assert.equal(await judge(({ facts }) => (facts.isRunning = false)), false);
  assert.equal(await judge((model) => loseVoters(model, 2)), true);
  assert.equal(await judge((model) => loseVoters(model, 1)), 'etcd serves no read yet');
  const blind = await judge((model) => {
    loseVoters(model, 2);
    Object.assign(model.facts, { unobserved: 'no peer was asked' });
  });
  assert.equal(blind, 'etcd serves no read yet');
  assert.match(String(await judge(({ entry }) => (entry!.isLearner = true))), /is a learner/);
});

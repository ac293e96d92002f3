import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/input/context.ts';
import type { RecoverReport } from '../../../src/ops/recover-summary.ts';
import { recover } from '../../../src/ops/recover.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { put, remove } from '../../store/apply/state-machine.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
const plan = (...inputs: string[]): Promise<RecoverReport> => recover(inputs, {}, plainContext());

describe('for a key that has only a guarded update in the WAL', () => {
  /** The key `k0` has revision 2 before the WAL. */
  async function recovered(t: TestContext, { isLost }: { isLost: boolean }): Promise<RecoverReport> {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(3), ...(isLost ? [] : [remove('k0')]), put('other'));
    const firstIndex = member.lastIndex;
    member.apply(swap('k1', 'before', 3), swap('k0', 'updated', 2));
    const { revision } = member;
    member.apply(swap('k2', 'after', 4), put('last'));
    member.apply(compact(member.revision));
    if (isLost) member.backend.delete('key', encodeRevision(revision, 0));
    await member.commit();
    member.apply(put('one more', 'commit'));
    return await plan(await member.directory({ firstIndex }));
  }

  test('names it if no other entry can have made its revision', async (t) => {
    const { verdict, affected } = await recovered(t, { isLost: true });
    assert.deepEqual(
      [verdict, affected.map(({ doubt, count }) => [doubt, count])],
      ['PARTIAL', [['not-applied', 1]]],
    );
  });

  test('accepts its absence if the update has failed', async (t) => {
    assert.equal((await recovered(t, { isLost: false })).verdict, 'COMPLETE');
  });
});

describe('for a last write that an alarm may have refused', () => {
  async function member(t: TestContext): Promise<SimulatedMember> {
    const started = await SimulatedMember.start(t);
    started.apply(...puts(3), remove('k0'), alarm(ALARM_ACTION.activate));
    started.apply(put('refused'), alarm(ALARM_ACTION.deactivate));
    return started;
  }

  test('does not claim COMPLETE beside a purged WAL', async (t) => {
    const { verdict, limits } = await plan(await (await member(t)).directory({ firstIndex: 5 }));
    assert.deepEqual(
      [verdict, limits],
      ['CONSISTENT', ['nothing shows that etcd refused entry 8, which writes "refused"']],
    );
  });

  test('claims it if the WAL is complete', async (t) => {
    assert.equal((await plan(await (await member(t)).directory())).verdict, 'COMPLETE');
  });
});

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { ALARM_ACTION, ALARM_TYPE, COMPARE_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { describeVerdict } from '../../../src/recovery/recover-summary.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
const plan = (...inputs: string[]): Promise<GradedReport> => recoverGraded(inputs, {}, plainContext());

describe('for a key that has only a conditional update in the WAL', () => {
  /** The key `k0` has revision 2 before the WAL. */
  async function recovered(t: TestContext, { isLost }: { isLost: boolean }): Promise<GradedReport> {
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
    assert.equal((await recovered(t, { isLost: false })).verdict, 'CONSISTENT');
  });
});

describe('for a last write that an alarm may have refused', () => {
  async function member(t: TestContext): Promise<SimulatedMember> {
    const started = await SimulatedMember.start(t);
    started.apply(...puts(3), remove('k0'), alarm(ALARM_ACTION.activate));
    started.apply(put('refused'), alarm(ALARM_ACTION.deactivate));
    return started;
  }

  test('states a limit beside a purged WAL', async (t) => {
    const { verdict, limits } = await plan(await (await member(t)).directory({ firstIndex: 5 }));
    assert.deepEqual(
      [verdict, limits],
      ['CONSISTENT with limits', ['nothing shows that etcd refused entry 8, whose write is absent']],
    );
  });

  test('names the assumption in the verdict', async (t) => {
    const report = await recover([await (await member(t)).directory({ firstIndex: 5 })], {}, plainContext());
    assert.match(describeVerdict(report), /ends here; nothing shows that etcd refused entry 8/);
  });

  test('keeps the doubt in the result', async (t) => {
    const directory = await (await member(t)).directory({ firstIndex: 5 });
    const output = join(scratch(t), 'result.db');
    const { limits } = await recoverGraded([directory], { output }, plainContext());
    assert.deepEqual((await plan(output, walPath(directory))).limits, limits);
  });

  test('claims it if the WAL is complete', async (t) => {
    assert.equal((await plan(await (await member(t)).directory())).verdict, 'CONSISTENT');
  });
});

test('states a limit if only an alarm explains a put that the compacted keys lack', async (t) => {
  for (const key of ['k1', 'new']) {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(3), alarm(ALARM_ACTION.activate), put(key, 'refused'));
    member.apply(alarm(ALARM_ACTION.deactivate), put('later'), put('last'));
    member.apply(compact(member.revision));
    assert.equal((await plan(await member.directory({ firstIndex: 5 }))).verdict, 'CONSISTENT with limits');
  }
});

describe('for a lost last write, before an alarm was cleared', () => {
  async function member(
    t: TestContext,
    { isInFreePage }: { isInFreePage: boolean },
  ): Promise<SimulatedMember> {
    const started = await SimulatedMember.start(t);
    started.apply(...puts(40), remove('k0'), put('lost'), put('also lost'));
    started.backend.delete('key', encodeRevision(started.revision - 1, 0));
    if (isInFreePage) await started.commit();
    started.backend.delete('key', encodeRevision(started.revision, 0));
    started.apply(alarm(ALARM_ACTION.activate), alarm(ALARM_ACTION.deactivate));
    return started;
  }

  test('is PARTIAL if a free page has a later revision', async (t) => {
    const directory = await (await member(t, { isInFreePage: true })).directory({ firstIndex: 5 });
    const { verdict, losses } = await plan(directory);
    assert.equal(verdict, 'PARTIAL');
    assert.match(losses.map(({ message }) => message).join(), /its free pages reach revision 44/);
  });

  test('is CONSISTENT if nothing shows that it succeeded', async (t) => {
    const directory = await (await member(t, { isInFreePage: false })).directory({ firstIndex: 5 });
    assert.equal((await plan(directory)).verdict, 'CONSISTENT with limits');
  });
});

describe('for a key below the compaction', () => {
  const key = text('k0');
  const deletion = [{ requestDeleteRange: remove('k0').deleteRange }];
  const atRevision = (modRevision: bigint) => [{ key, target: COMPARE_TARGET.mod, modRevision }];
  const root: Request[] = [
    { authUserAdd: { name: 'root', options: { noPassword: true } } },
    { authUserGrantRole: { user: 'root', role: 'root' } },
    { authEnable: {} },
  ];
  const conditional = { compare: atRevision(2n), success: deletion };
  const cases: Record<string, [txn: Request['txn'], before: Request[], after: Request[], verdict: string]> = {
    'by its value': [
      { compare: [{ key, target: COMPARE_TARGET.value, value: text('v0') }], success: deletion },
      [],
      [],
      'PARTIAL',
    ],
    'in its second branch': [{ compare: atRevision(9n), failure: deletion }, [], [], 'PARTIAL'],
    'as root': [conditional, root, [], 'PARTIAL'],
    'before the roles changed': [
      conditional,
      root,
      [{ authRoleAdd: { name: 'r' } }],
      'CONSISTENT with limits',
    ],
    'only if a false compare holds': [{ compare: atRevision(9n), success: deletion }, [], [], 'CONSISTENT'],
  };
  for (const [name, [txn, before, after, verdict]] of Object.entries(cases)) {
    test(`is ${verdict} if it is live although it was deleted ${name}`, async (t) => {
      const member = await SimulatedMember.start(t);
      const { users } = member.applier;
      const signed = (request: Request): Request => ({
        ...request,
        header: { id: 1n, ...(users.isEnabled && { username: 'root', authRevision: users.revision }) },
      });
      member.apply(...puts(3), ...before);
      const firstIndex = member.lastIndex + 1;
      member.misapply(signed({ txn: txn! }));
      for (const request of [...after, put('a'), put('b'), compact(6), put('c')])
        member.apply(signed(request));
      assert.equal((await plan(await member.directory({ firstIndex }))).verdict, verdict);
    });
  }
});

describe('for an update below the compaction that can have failed', () => {
  const compare = { key: text('k1'), target: COMPARE_TARGET.value, value: text('v1') };
  const updates: Record<string, Request> = {
    'by its lease': put('k1', 'new', 7n),
    'by a compare of the value': {
      txn: { compare: [compare], success: [{ requestPut: put('k1', 'new').put }] },
    },
  };
  for (const [name, update] of Object.entries(updates)) {
    test(`names the key if only that update explains a revision, ${name}`, async (t) => {
      const member = await SimulatedMember.start(t);
      member.apply(grant(7n), ...puts(3));
      const firstIndex = member.lastIndex;
      const old = Uint8Array.from(member.backend.get('key', encodeRevision(3, 0))!);
      member.apply(put('anchor'), update, compact(6));
      member.backend.delete('key', encodeRevision(6, 0));
      member.backend.put('key', encodeRevision(3, 0), old);
      await member.commit();
      member.apply({ authUserList: {} });
      const { verdict, affected } = await plan(await member.directory({ firstIndex }));
      const named = affected.flatMap(({ examples }) =>
        examples.map(({ key }) => Buffer.from(key).toString()),
      );
      assert.deepEqual([verdict, named], ['PARTIAL', ['k1']]);
    });
  }
});

for (const [name, requests] of Object.entries({
  'was granted twice, and again after its revocation': [grant(7n)],
  'a later put has kept': [{ put: { key: text('leased'), value: text('new'), ignoreLease: true } }],
}))
  test(`accepts a key that has expired with a lease that ${name}`, async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(grant(7n), ...puts(3), put('leased', 'v', 7n), put('a'), ...requests, put('b'));
    member.apply({ leaseRevoke: { id: 7n } }, grant(7n), put('c'));
    member.apply(compact(member.revision));
    assert.equal((await plan(await member.directory({ firstIndex: 5 }))).verdict, 'CONSISTENT');
  });

/** etcd 3.4 stores leases and alarms ahead of its consistent index, and applies entries again at a restart. */
import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { v2Request } from '../../../src/format/proto/v2pb.ts';
import { plainContext } from '../../../src/context.ts';
import { describeLosses } from '../../../src/recovery/recover-summary.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { MEMBER, text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
const [RAISE, CLEAR] = [alarm(ALARM_ACTION.activate), alarm(ALARM_ACTION.deactivate)];
const REVOKE: Request = { leaseRevoke: { id: 7n } };

/** For each case: the requests up to the last change of keys, those after it, and the position of the unstable one. */
const UNSTABLE: Record<string, [Request[], Request[], number]> = {
  'a put before the grant of its lease': [[], [put('ghost', 'v', 7n), grant(7n)], 1],
  'a put before the end of an alarm': [[RAISE, remove('k0')], [put('ghost'), CLEAR], 1],
  'a grant before the end of an alarm': [[RAISE, remove('k0')], [grant(7n), CLEAR], 1],
  'a repeated grant before an alarm': [[grant(7n), put('last')], [REVOKE, grant(7n), RAISE], 2],
};

async function startWith(t: TestContext, requests: Request[]): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t, MEMBER, '3.4.0');
  member.apply(...puts(3), ...requests);
  return member;
}

/** Returns a directory whose consistent index is that of the last change of keys. */
async function stop(member: SimulatedMember, index: number, firstIndex = 1): Promise<string> {
  member.backend.put('meta', text('consistent_index'), encodeIndex(index));
  return await member.directory({ firstIndex });
}

function publishAttributes(member: SimulatedMember): void {
  const path = `/0/members/${MEMBER.id.toString(16)}/attributes`;
  const request = { id: 1n, method: 'PUT', path, val: JSON.stringify({ name: MEMBER.name }) };
  member.applier.apply(member.append(v2Request.encode(request, { zeros: 'write' })));
}

const lossesOf = async (input: string): Promise<string> =>
  describeLosses(await recoverGraded([input], {}, plainContext())).join();

for (const [title, [before, after, position]] of Object.entries(UNSTABLE))
  describe(`for ${title}`, () => {
    test('doubts the directory only if its WAL is purged', async (t) => {
      const member = await startWith(t, before);
      const index = member.lastIndex;
      member.apply(...after);
      const dataDir = await stop(member, index, 5);
      assert.match(await lossesOf(dataDir), new RegExp(`entry ${index + position} may have had another`));
      assert.equal(await lossesOf(await stop(member, index)), '');
    });

    test('doubts a replay across a restart, unless a change of keys precedes it', async (t) => {
      for (const between of [[], [remove('k1')]]) {
        const member = await startWith(t, before);
        const index = member.lastIndex + position;
        member.apply(...after, ...between);
        publishAttributes(member);
        const expected = between.length > 0 ? /^$/ : new RegExp(`entry ${index} .*again at a restart`);
        assert.match(await lossesOf(walPath(await member.directory())), expected);
      }
    });
  });

test('accepts a member that has applied a rejected put at its restart', async (t) => {
  const member = await startWith(t, [put('ghost', 'v', 7n), grant(7n)]);
  member.misapply({ authRoleList: {} }, put('ghost', 'v', 7n));
  publishAttributes(member);
  member.apply(put('later'));
  const { verdict } = await verify(await stop(member, member.lastIndex), {});
  assert.match(verdict, /^GOOD/);
});

test('states a limit at an entry whose successors have changed the stored leases', async (t) => {
  const member = await startWith(t, []);
  const index = member.lastIndex;
  member.apply(grant(7n));
  const { verdict, limits } = await recoverGraded(
    [await stop(member, index)],
    { until: { index } },
    plainContext(),
  );
  assert.equal(verdict, 'CONSISTENT with limits');
  assert.match(limits.join(), /the leases may be those of a later entry/);
});

test('accepts an old copy whose WAL ends before the revocation of a lease', async (t) => {
  const member = await startWith(t, [grant(7n), put('last')]);
  const index = member.lastIndex;
  const old = await stop(member, index);
  member.apply(REVOKE);
  const { verdict, losses } = await recoverGraded([old, await stop(member, index)], {}, plainContext());
  assert.deepEqual({ verdict, losses }, { verdict: 'CONSISTENT', losses: [] });
});

test('reports a lease that the complete WAL has never granted', async (t) => {
  const member = await startWith(t, []);
  member.misapply({ authRoleList: {} }, grant(7n));
  const { findings } = await verify(await stop(member, member.lastIndex), {});
  assert.match(findings.map(({ message }) => message).join(), /no entry of the complete WAL creates lease 7/);
});

test('keeps the database as the base if the complete WAL has an uncertain outcome too', async (t) => {
  const member = await startWith(t, [put('ghost', 'v', 7n), grant(7n)]);
  publishAttributes(member);
  member.apply(put('last'));
  const index = member.lastIndex;
  member.apply(put('other ghost', 'v', 8n), grant(8n));
  const { base } = await recoverGraded([await stop(member, index)], {}, plainContext());
  assert.equal(base.kind, 'database');
});

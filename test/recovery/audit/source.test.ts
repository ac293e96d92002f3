import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { MEMBER, sealed } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

function change(member: SimulatedMember, fields: Parameters<typeof confChange.encode>[0]): void {
  member.applier.apply(member.append(confChange.encode(fields), ENTRY_TYPE.confChange));
}

test('does not continue a backup of the old cluster with the WAL of a forced member', async (t) => {
  const [old, forced] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  for (const member of [old, forced]) {
    change(member, { nodeId: 7n, context: encodeMember({ ...MEMBER, id: 7n, peerUrls: ['http://b:2380'] }) });
    member.apply(...puts(10));
  }
  const [before, after] = [join(scratch(t), 'before.db'), join(scratch(t), 'after.db')];
  writeFileSync(before, sealed(await old.commit()));
  old.apply(grant(5n));
  writeFileSync(after, sealed(await old.commit()));
  change(forced, { type: CONF_CHANGE_TYPE.removeNode, nodeId: 7n });
  forced.apply(put('later'));
  const wal = walPath(await forced.directory({ firstIndex: 5 }));
  assert.equal((await recover([before, wal], {}, plainContext())).verdict, 'COMPLETE');
  const { losses } = await recover([after, wal], {}, plainContext());
  assert.match(losses.map(({ message }) => message).join(), /that --force-new-cluster has removed/);
});

for (const type of ['nospace', 'corrupt'] as const)
  test(`doubts a put that is refused by alarm ${type.toUpperCase()} from before the WAL`, async (t) => {
    const member = await SimulatedMember.start(t);
    const alarm = { memberId: 1n, alarm: ALARM_TYPE[type] };
    member.apply(...puts(3), { alarm: { ...alarm, action: ALARM_ACTION.activate } });
    const raisedAt = member.lastIndex;
    member.apply({ authRoleList: {} }, { authRoleList: {} });
    const database = await member.commit();
    member.apply(put('refused'), { alarm: { ...alarm, action: ALARM_ACTION.deactivate } });
    const verdictFrom = async (firstIndex: number): Promise<string> =>
      (await recover([await member.directory({ database, firstIndex })], {}, plainContext())).verdict;
    assert.deepEqual(
      [await verdictFrom(raisedAt), await verdictFrom(raisedAt + 1)],
      ['COMPLETE', 'CONSISTENT'],
    );
  });

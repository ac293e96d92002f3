import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Reapplication } from '../../src/datadir/reapplication.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../src/format/proto/rpcpb.ts';
import { entryOf } from '../recovery/planner/inputs/literal-wals.ts';
import { grant, put, type Request, StateMachine } from '../store/apply/state-machine.ts';
import { MEMBER, memberRow } from '../store/database-builder.ts';

const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
const [RAISE, CLEAR] = [alarm(ALARM_ACTION.activate), alarm(ALARM_ACTION.deactivate)];
const START: Request = { clusterMemberAttrSet: { memberId: MEMBER.id, memberAttributes: { name: 'm' } } };
const REVOKE: Request = { leaseRevoke: { id: 7n } };
const LEASED = put('k', 'v', 7n);

test('names the first entry whose outcome a restart changes, once the member has restarted', () => {
  const rows: Array<[Request[], number[]]> = [
    [[LEASED, LEASED, grant(7n), START], [1]],
    [[{ txn: { success: [{ requestPut: LEASED.put }] } }, grant(7n), START], [1]],
    [[LEASED, grant(7n)], []],
    [[LEASED, grant(8n), START], []],
    [[RAISE, put('k'), put('k'), CLEAR, START], [2]],
    [[RAISE, put('k'), START], []],
    [[grant(7n), REVOKE, grant(7n), RAISE, START], [3]],
    [[grant(7n), REVOKE, grant(8n), RAISE, START], []],
  ];
  for (const [i, [requests, expected]] of rows.entries()) {
    const [machine, reapplication] = [new StateMachine(), new Reapplication()];
    machine.backend.put('members', ...memberRow(MEMBER));
    const named = requests.flatMap(
      (request, at) => reapplication.add(entryOf(request, at + 1), machine.request(request))?.index ?? [],
    );
    assert.deepEqual(named, expected, `row ${i}`);
  }
});

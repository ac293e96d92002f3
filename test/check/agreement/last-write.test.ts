import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { puts, swap } from '../../support/workloads.ts';

const addUser = (name: string): Request => ({ authUserAdd: { name, options: { noPassword: true } } });
const ENABLE: Request[] = [
  addUser('root'),
  { authUserGrantRole: { user: 'root', role: 'root' } },
  { authEnable: {} },
];
const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });

const asRoot = (member: SimulatedMember, request: Request): Request => ({
  ...request,
  header: { id: 1n, username: 'root', authRevision: member.applier.users.revision },
});

async function memberWithKeys(t: TestContext, { hasAuth = false } = {}): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5));
  if (hasAuth) member.apply(...ENABLE);
  if (hasAuth) member.apply(asRoot(member, put('by root')));
  return member;
}

async function damageIn(member: SimulatedMember): Promise<string> {
  const { findings } = await verify(await member.directory({ firstIndex: 4 }));
  return findings.flatMap(({ severity, message }) => (severity === 'note' ? [] : message)).join('\n');
}

describe('beside a purged WAL, reports a lost put', () => {
  const LOST = /writes key "lost" after revision \d+, but the database lacks this write/;
  const sequels: Record<string, Request[]> = {
    'before an alarm': [alarm(ALARM_ACTION.activate)],
    'before an alarm that was cleared': [alarm(ALARM_ACTION.activate), alarm(ALARM_ACTION.deactivate)],
    'before authentication was enabled': ENABLE,
  };
  for (const [name, sequel] of Object.entries(sequels)) {
    test(name, async (t) => {
      const member = await memberWithKeys(t);
      member.misapply(put('lost'));
      member.apply(...sequel);
      assert.match(await damageIn(member), LOST);
    });
  }

  for (const [name, sequel] of Object.entries({ reads: { authUserList: {} }, 'adds a user': addUser('u') })) {
    test(`of root, who then ${name}`, async (t) => {
      const member = await memberWithKeys(t, { hasAuth: true });
      member.misapply(asRoot(member, put('lost')));
      member.apply(asRoot(member, sequel));
      assert.match(await damageIn(member), LOST);
    });
  }
});

for (const hasAuth of [false, true]) {
  test(`reports a lost create between a deletion and a revocation${hasAuth ? ', with authentication' : ''}`, async (t) => {
    const member = await memberWithKeys(t, { hasAuth });
    const sign = (request: Request): Request => (hasAuth ? asRoot(member, request) : request);
    member.apply(sign(grant(1n)), sign(remove('k0')));
    member.misapply(sign(swap('lost', 'v', 0)));
    member.apply(sign({ leaseRevoke: { id: 1n } }));
    assert.match(await damageIn(member), /writes key "lost" after revision/);
  });
}

test('reports the lost tombstone of a revocation that follows another one', async (t) => {
  const member = await memberWithKeys(t);
  member.apply(grant(1n), grant(2n), put('one', 'v', 1n), put('two', 'v', 2n));
  member.apply({ leaseRevoke: { id: 1n } }, { leaseRevoke: { id: 2n } });
  member.backend.delete('key', encodeRevision(member.revision, 0, true));
  assert.match(await damageIn(member), /writes key "two" after revision 9/);
});

test('reports an auth revision that would have refused the newest write', async (t) => {
  const member = await memberWithKeys(t, { hasAuth: true });
  member.backend.put('auth', text('authRevision'), encodeIndex(member.applier.users.revision + 2));
  assert.match(await damageIn(member), /the users and roles forbid entry 11/);
});

describe('accepts a refused retry of the newest write', () => {
  test('with an old auth revision', async (t) => {
    const member = await memberWithKeys(t, { hasAuth: true });
    const request = asRoot(member, put('again'));
    member.apply(request, asRoot(member, addUser('u')), request);
    assert.equal(await damageIn(member), '');
  });

  test('during an alarm', async (t) => {
    const member = await memberWithKeys(t);
    member.apply(put('again'), alarm(ALARM_ACTION.activate), put('again'), put('refused'));
    member.apply(alarm(ALARM_ACTION.deactivate));
    assert.equal(await damageIn(member), '');
  });
});

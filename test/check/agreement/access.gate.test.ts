import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type Random, randomFor } from '../../support/mutate.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { SEED } from '../../support/tier.ts';
import { compact, puts } from '../../support/workloads.ts';

const hashOf = (salt: string): string =>
  Buffer.from(`$2a$04$${salt.repeat(53)}`.slice(0, 60)).toString('base64');
const addUser = (name: string, salt = name): Request => ({
  authUserAdd: { name, hashedPassword: hashOf(salt) },
});
const permit = (key: string, permType = 0): Request => ({
  authRoleGrantPermission: { name: 'r', perm: { key: text(key), permType } },
});
const ENABLE: Request[] = [
  addUser('root'),
  { authUserGrantRole: { user: 'root', role: 'root' } },
  { authEnable: {} },
];

const signed = (member: SimulatedMember, username: string, request: Request): Request => ({
  ...request,
  header: { id: 1n, username, authRevision: member.applier.users.revision },
});

async function damageIn(member: SimulatedMember, firstIndex: number): Promise<string[]> {
  const { findings } = await verify(await member.directory({ firstIndex }));
  return findings.filter(({ severity }) => severity !== 'note').map(({ message }) => message);
}

/** Returns a member with lease 7, and user `u` whose role `r` may read key `a`. */
async function memberWithAccess(t: TestContext): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(grant(7n), addUser('u'), { authRoleAdd: { name: 'r' } }, permit('a'));
  member.apply({ authUserGrantRole: { user: 'u', role: 'r' } }, ...puts(3));
  return member;
}

describe('beside a purged WAL, reports the lost effect of', () => {
  const cases: Record<string, [lost: Request, item: string]> = {
    'a lease grant': [grant(8n), 'lease 8'],
    'a lease revocation': [{ leaseRevoke: { id: 7n } }, 'lease 7'],
    'a new user': [addUser('v'), 'user "v"'],
    'a deleted user': [{ authUserDelete: { name: 'u' } }, 'user "u"'],
    'a new password': [
      { authUserChangePassword: { name: 'u', hashedPassword: hashOf('new') } },
      'the password of user "u"',
    ],
    'a granted role': [{ authUserGrantRole: { user: 'u', role: 'root' } }, 'role "root" of user "u"'],
    'a revoked role': [{ authUserRevokeRole: { name: 'u', role: 'r' } }, 'role "r" of user "u"'],
    'a new role': [{ authRoleAdd: { name: 's' } }, 'role "s"'],
    'a deleted role': [{ authRoleDelete: { role: 'r' } }, 'role "r"'],
    'a granted permission': [permit('b'), 'the permission ["b",""] of role "r"'],
    'a changed permission': [permit('a', 2), 'the permission ["a",""] of role "r"'],
    'a revoked permission': [
      { authRoleRevokePermission: { role: 'r', key: text('a') } },
      'the permission ["a",""] of role "r"',
    ],
  };
  for (const [name, [lost, item]] of Object.entries(cases)) {
    for (const isEnabled of [false, true]) {
      test(`${name}, with authentication ${isEnabled ? 'on' : 'off'}`, async (t) => {
        const member = await memberWithAccess(t);
        if (isEnabled) member.apply(...ENABLE);
        member.misapply(isEnabled ? signed(member, 'root', lost) : lost);
        const expected = `the state of ${item} contradicts entry ${member.lastIndex} of the WAL`;
        assert.deepEqual(await damageIn(member, 9), [expected]);
      });
    }
  }

  test('a request from before authentication was enabled', async (t) => {
    const member = await memberWithAccess(t);
    member.misapply(permit('b'));
    member.apply(...ENABLE);
    assert.match((await damageIn(member, 9)).join(), /the permission \["b",""\]/);
  });
});

test('reports a password hash with a flipped bit', async (t) => {
  const member = await memberWithAccess(t);
  const flipped = Buffer.from(hashOf('v'), 'base64');
  flipped[20]! ^= 1;
  member.misapply(addUser('v'), { authUserAdd: { name: 'v', hashedPassword: flipped.toString('base64') } });
  assert.match((await damageIn(member, 9)).join(), /the password of user "v"/);
});

test('reports a key that has outlived the revocation of its lease', async (t) => {
  const member = await memberWithAccess(t);
  member.apply(put('leased', 'v', 7n), ...puts(3));
  const [row] = [...member.backend.scan('key')].filter(({ value }) => Buffer.from(value).includes('leased'));
  const [key, value] = [Buffer.from(row!.key), Buffer.from(row!.value)];
  member.apply({ leaseRevoke: { id: 7n } }, ...puts(3));
  member.apply(compact(member.applier.keys.revision));
  member.backend.put('key', key, value);
  assert.match(
    (await damageIn(member, 13)).join(),
    /"leased" at revision 5 was deleted or replaced by entry 15/,
  );
});

function drawRequest(random: Random): Request {
  const [name, role] = [random.pick(['root', 'u', 'v']), random.pick(['root', 'r'])];
  const id = BigInt(1 + random.below(3));
  const range = { key: text(random.pick(['a', 'b'])), rangeEnd: text(random.pick(['', 'a', 'c'])) };
  const salt = random.bytes(53);
  const hashedPassword = Buffer.from(salt).toString('base64');
  const action = random.pick([ALARM_ACTION.activate, ALARM_ACTION.deactivate, ALARM_ACTION.deactivate]);
  return random.pick<Request>([
    grant(id),
    put('a', 'v', id),
    { leaseRevoke: { id } },
    { alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } },
    { authEnable: {} },
    { authDisable: {} },
    { authUserAdd: { name, hashedPassword, options: { noPassword: random.chance(0.2) } } },
    { authUserDelete: { name } },
    { authUserChangePassword: { name, hashedPassword } },
    { authUserGrantRole: { user: name, role } },
    { authUserRevokeRole: { name, role } },
    { authRoleAdd: { name: role } },
    { authRoleDelete: { role } },
    { authRoleGrantPermission: { name: role, perm: { ...range, permType: random.below(3) } } },
    { authRoleRevokePermission: { role, ...range } },
  ]);
}

test('accepts random requests of any user, wherever the WAL begins', async (t) => {
  for (let history = 0; history < 10; history++) {
    const random = randomFor(SEED, history);
    const member = await memberWithAccess(t);
    member.apply(...ENABLE);
    for (let round = 0; round < 15; round++) {
      for (let i = 0; i < 8; i++)
        member.apply(signed(member, random.pick(['root', 'root', 'u', 'v', '']), drawRequest(random)));
      const firstIndex = 1 + random.below(member.lastIndex);
      assert.deepEqual(await damageIn(member, firstIndex), [], `history ${history}, round ${round}`);
    }
  }
});

test('reports a record whose lease differs in one bit from that of its put', async (t) => {
  const member = await memberWithAccess(t);
  member.apply(grant(6n));
  member.misapply(put('leased', 'v', 6n), put('leased', 'v', 7n));
  member.apply(...puts(3));
  member.apply(compact(member.revision));
  assert.match((await damageIn(member, 11)).join(), /"leased" at revision 5 differs from entry 12/);
});

test('reports a cluster version that is above the one in the WAL', async (t) => {
  const member = await memberWithAccess(t);
  member.backend.put('cluster', text('clusterVersion'), text('3.7.0'));
  assert.deepEqual(await damageIn(member, 1), ['no entry of the WAL has set the cluster version 3.7.0']);
});

test('reports a lost grant although its role and its user are added again', async (t) => {
  const member = await memberWithAccess(t);
  member.misapply(permit('b'));
  member.misapply({ authUserGrantRole: { user: 'u', role: 'root' } });
  member.apply({ authRoleAdd: { name: 'r' } }, addUser('u', 'again'));
  assert.equal((await damageIn(member, 2)).length, 2);
});

test('accepts that a password hash that is not base64 was refused', async (t) => {
  const member = await memberWithAccess(t);
  const hashedPassword = '!!';
  member.apply(
    { authUserChangePassword: { name: 'u', hashedPassword } },
    { authUserAdd: { name: 'v', hashedPassword } },
  );
  assert.deepEqual(await damageIn(member, 2), []);
});

test('compares an alarm with its last entry, and requires one in a complete WAL', async (t) => {
  const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
  const [stale, foreign] = [await memberWithAccess(t), await memberWithAccess(t)];
  stale.apply(alarm(ALARM_ACTION.activate));
  stale.misapply(alarm(ALARM_ACTION.deactivate));
  assert.match((await damageIn(stale, 5)).join(), /alarm NOSPACE of member 1 contradicts entry/);
  foreign.misapply({ authRoleList: {} }, alarm(ALARM_ACTION.activate));
  assert.deepEqual(await damageIn(foreign, 1), [
    'no entry of the complete WAL creates alarm NOSPACE of member 1',
  ]);
});

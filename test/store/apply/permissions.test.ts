import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { REPLAY_RULES } from '../../../src/store/apply/replay-rules.ts';
import { text } from '../database-builder.ts';
import { addRole, addUser, ENABLE, giveRole, permit } from './accounts.ts';
import { grant, put, remove, type Request, StateMachine } from './state-machine.ts';

const [READ, WRITE, BOTH] = [0, 1, 2];
const REVISION = 12;
const DENIED = 'etcdserver: permission denied';

/** User u may write a to m (as two ranges) and everything from w on. It may read c, and read and write b. */
function guarded(): StateMachine {
  const state = new StateMachine();
  state.accept(grant(1n), grant(2n), put('z', '', 1n), put('o', '', 2n), addUser('u'), addRole('r'));
  state.accept(giveRole('u', 'r'), permit('r', WRITE, 'a', 'f'), permit('r', WRITE, 'f', 'm'));
  state.accept(permit('r', WRITE, 'w', '\0'), permit('r', READ, 'c'), permit('r', BOTH, 'b'), ...ENABLE);
  return state;
}

const putOp = (key: string, lease = 0n): object => ({ requestPut: { key: text(key), lease } });
const compare = (key: string): object => ({ key: text(key) });
const cases: Array<[string, Request, string?]> = [
  ['a put', put('a')],
  ['a put elsewhere', put('n'), DENIED],
  ['a put of what may be read', put('b')],
  ['a put with the old value', { put: { key: text('a'), prevKv: true } }, DENIED],
  ['a put with the old value of a readable key', { put: { key: text('b'), prevKv: true } }],
  ['a put to a lease of own keys', put('a', '', 1n)],
  ['a put to a lease of others', put('a', '', 2n), DENIED],
  ['a deletion over two pieces', remove('b', 'm')],
  ['a deletion beyond', remove('b', 'n'), DENIED],
  ['a deletion across a gap', remove('b', '\0'), DENIED],
  ['a deletion to the end', remove('x', '\0')],
  ['a deletion with old values', { deleteRange: { key: text('a'), prevKv: true } }, DENIED],
  ['a transaction', { txn: { compare: [compare('c')], success: [putOp('a')] } }],
  ['an unreadable compare', { txn: { compare: [compare('a')] } }, DENIED],
  ['the branch not taken', { txn: { success: [putOp('a')], failure: [putOp('n')] } }, DENIED],
  ['a nested branch', { txn: { success: [{ requestTxn: { failure: [putOp('n')] } }] } }, DENIED],
  ['a range within', { txn: { success: [{ requestRange: { key: text('a') } }] } }, DENIED],
  ['a put within to a lease of others', { txn: { success: [putOp('a', 2n)] } }, DENIED],
  ['a revocation', { leaseRevoke: { id: 1n } }],
  ['a revocation of others', { leaseRevoke: { id: 2n } }, DENIED],
  ['a lease', grant(3n)],
  ['administration', addRole('s'), DENIED],
];
for (const [name, request, rejection] of cases) {
  test(`${name} is ${rejection ? 'denied' : 'allowed'}`, () => {
    const state = guarded();
    const header = { username: 'u', authRevision: REVISION };
    assert.equal(state.ask({ header, ...request }), rejection);
    if (rejection) assert.deepEqual(state.records(), ['2.0 z=', '3.0 o=']);
  });
}

for (const [version, isDisputed] of [
  ['3.4', true],
  ['3.5', true],
  ['3.6', undefined],
] as const) {
  test(`a key survives a forbidden deletion under an alarm in a replay as ${version}`, () => {
    const state = guarded();
    state.accept({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.nospace } });
    const header = { username: 'u', authRevision: REVISION };
    const outcome = state.request({ header, ...remove('o') }, REPLAY_RULES[version]);
    assert.deepEqual([outcome.rejection?.message, outcome.isDisputed], [DENIED, isDisputed]);
    assert.deepEqual(state.records(), ['2.0 z=', '3.0 o=']);
  });
}

const principals: Array<[string, number, Request, string?]> = [
  ['', 0, put('a'), 'etcdserver: user name is empty'],
  ['u', REVISION - 1, put('a'), 'etcdserver: revision of auth store is old'],
  ['unknown', REVISION, put('a'), DENIED],
  ['root', REVISION, put('n')],
  ['root', 1, put('n'), 'etcdserver: revision of auth store is old'],
  ['root', 1, { leaseRevoke: { id: 2n } }],
  ['root', 1, addRole('s')],
  ['', 0, addRole('s'), 'etcdserver: user name is empty'],
];
for (const [username, authRevision, request, rejection] of principals) {
  test(`${Object.keys(request)[0]} of '${username}' at ${authRevision}`, () => {
    assert.equal(guarded().ask({ header: { username, authRevision }, ...request }), rejection);
  });
}

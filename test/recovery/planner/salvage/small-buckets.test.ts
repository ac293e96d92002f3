import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1 } from '../../../../src/base/bytes/order.ts';
import { lease } from '../../../../src/format/proto/leasepb.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../../src/format/proto/rpcpb.ts';
import type { StateTree } from '../../../../src/recovery/planner/pages/tree.ts';
import {
  assembleSmallBuckets,
  liftLaterRestrictions,
  replaceLostLeases,
} from '../../../../src/recovery/planner/salvage/small-buckets.ts';
import { Users } from '../../../../src/store/apply/users.ts';
import type { BackendView } from '../../../../src/store/backend/backend.ts';
import { grant, put, type Request, StateMachine } from '../../../store/apply/state-machine.ts';
import { leaseRow, type Pair, text } from '../../../store/database-builder.ts';
import { entryOf } from '../inputs/literal-wals.ts';

const GROUPS = [
  ['meta'],
  ['cluster'],
  ['members', 'members_removed'],
  ['alarm'],
  ['auth', 'authUsers', 'authRoles'],
];

/** Returns a tree in which each bucket has a row `tree` with the index. */
function tree(index: number, damaged: string[] = [], leases: Pair[] = []): StateTree {
  const rows = new Map(GROUPS.flat().map((name) => [name, [{ key: text('tree'), value: text(`${index}`) }]]));
  rows.set(
    'lease',
    leases.map(([key, value]) => ({ key, value })),
  );
  return { index, revision: index, damaged: new Set(damaged), rows } as unknown as StateTree;
}

const listLeases = (rows: BackendView): string[] =>
  Array.from(rows.scan('lease'), ({ value }) => lease.decode(value)).map(({ id, ttl }) => `${id}:${ttl}`);

test('takes the buckets that belong together from the newest tree in which all of them are undamaged', () => {
  for (const group of GROUPS)
    for (const damaged of group) {
      const trees = [tree(9, [damaged]), tree(8), tree(7)];
      const { rows, losses } = assembleSmallBuckets(trees, { index: 9, version: '3.6' });
      for (const name of GROUPS.flat())
        assert.equal(
          latin1(rows.get(name, text('tree'))!),
          group.includes(name) ? '8' : '9',
          `${damaged}: ${name}`,
        );
      assert.equal(losses.length, Number(group.includes('auth')), damaged);
    }
});

test('reports leases and users that are lost, or of another entry than the records', () => {
  const lossesOf = (only: StateTree, index: number): string =>
    assembleSmallBuckets([only], { index, version: '3.6' })
      .losses.map(({ message }) => message)
      .join();
  assert.equal(lossesOf(tree(9), 9), '');
  for (const index of [8, 10])
    assert.match(lossesOf(tree(9), index), /leases.*may be old.*users.*may be old/);
  assert.match(lossesOf(tree(9, ['authRoles']), 9), /^the users and roles are lost; authentication is off$/);
});

test('adds the intact leases of a damaged bucket to those of an older tree', () => {
  const misplaced: Pair = [leaseRow(4n)[0], leaseRow(5n)[1]];
  const malformed: Pair = [leaseRow(6n)[0], Uint8Array.of(0xff)];
  const newest = tree(9, ['lease'], [leaseRow(2n, 90), leaseRow(3n, 0), misplaced, malformed]);
  const older = tree(8, [], [leaseRow(1n), leaseRow(2n)]);
  const { rows, losses } = assembleSmallBuckets([newest, older], { index: 9, version: '3.6' });
  assert.deepEqual([listLeases(rows), losses.length], [['1:60', '2:90'], 1]);
});

test('creates only the missing leases again', () => {
  const machine = new StateMachine();
  machine.accept(grant(1n));
  assert.deepEqual(replaceLostLeases(machine.backend, [['a', 1n]]), []);
  const warnings = replaceLostLeases(machine.backend, [
    ['a', 1n],
    ['b', 2n],
    ['c', 2n],
  ]);
  assert.deepEqual(listLeases(machine.backend), ['1:60', '2:3600']);
  assert.match(warnings.join(), /^created 1 missing lease /);
});

const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
const signed = (authRevision: number): Request => ({
  ...put('k'),
  header: { username: 'root', authRevision },
});

test('lifts only the restrictions that began within the entries', () => {
  const rows: Array<[Request[], Partial<{ alarmCount: number; isEnabled: boolean; revision: number }>]> = [
    [[put('k')], {}],
    [[alarm(ALARM_ACTION.activate)], { alarmCount: 0 }],
    [[alarm(ALARM_ACTION.get), alarm(ALARM_ACTION.activate)], { alarmCount: 0 }],
    [[alarm(ALARM_ACTION.deactivate), alarm(ALARM_ACTION.activate)], {}],
    [[{ authEnable: {} }, signed(1)], { isEnabled: false, revision: 1 }],
    [[{ authDisable: {} }, { authEnable: {} }], {}],
    [[signed(1), signed(2)], { revision: 1 }],
    [[signed(99)], {}],
  ];
  for (const [i, [requests, changes]] of rows.entries()) {
    const machine = new StateMachine();
    machine.accept(
      alarm(ALARM_ACTION.activate),
      { authUserAdd: { name: 'root', options: { noPassword: true } } },
      { authUserGrantRole: { user: 'root', role: 'root' } },
      { authEnable: {} },
    );
    const before = { alarmCount: 1, isEnabled: true, revision: machine.applier.users.revision };
    liftLaterRestrictions(
      machine.backend,
      requests.map((request, at) => entryOf(request, at + 1)),
    );
    const { isEnabled, revision } = new Users(machine.backend);
    assert.deepEqual(
      { alarmCount: machine.rows('alarm').length, isEnabled, revision },
      { ...before, ...changes },
      `row ${i}`,
    );
  }
});

test('adds a storage version only if bucket meta is lost in every tree, and the version stores one', () => {
  for (const [trees, version, expected] of [
    [[tree(9, ['meta'])], '3.6', '3.6.0'],
    [[tree(9, ['meta'])], '3.5', undefined],
    [[tree(9, ['meta']), tree(8)], '3.6', undefined],
  ] as const) {
    const stored = assembleSmallBuckets(trees, { index: 9, version }).rows.get(
      'meta',
      text('storageVersion'),
    );
    assert.equal(stored && latin1(stored), expected);
  }
});

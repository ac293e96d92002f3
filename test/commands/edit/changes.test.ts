import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EditChanges, makeChanges } from '../../../src/commands/edit/changes.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { grant, put, StateMachine } from '../../store/apply/state-machine.ts';

const change = ({ applier, backend }: StateMachine, changes: EditChanges, ageSeconds = 0): string[] =>
  makeChanges(changes, { applier, rows: backend, ageSeconds });

test('a lease has expired after its remaining TTL, or else after its whole one', () => {
  const machine = new StateMachine();
  machine.accept(grant(1n, 60n), grant(2n, 61n), grant(3n, 600n), grant(4n, 600n));
  const checkpoints = [
    { id: 3n, remainingTtl: 60n },
    { id: 4n, remainingTtl: 61n },
  ];
  machine.accept({ leaseCheckpoint: { checkpoints } });
  change(machine, { revokeLeases: ['expired'] }, 60);
  assert.deepEqual(machine.applier.leases.list(), [2n, 4n]);
});

test('deletes each prefix, and no key beside it', () => {
  const machine = new StateMachine();
  machine.accept(...['a', 'a/', 'a/1', 'a0', 'b/1', 'c'].map((key) => put(key)));
  change(machine, { deletePrefixes: [Buffer.from('a/'), Buffer.from('b/')], compact: 'latest' });
  const isLive = (key: string): boolean => machine.applier.keys.has(Buffer.from(key));
  assert.deepEqual([...new Set(machine.keys())].filter(isLive), ['a', 'a0', 'c']);
});

test('disarms every alarm, and sets no password that is empty or could not be used', () => {
  const machine = new StateMachine();
  for (const memberId of [1n, 2n])
    machine.accept({ alarm: { action: ALARM_ACTION.activate, memberId, alarm: ALARM_TYPE.nospace } });
  change(machine, { disarm: true });
  assert.deepEqual(machine.rows('alarm'), []);
  machine.accept({ authUserAdd: { name: 'cert', options: { noPassword: true } } });
  assert.throws(() => change(machine, { password: { user: 'cert', password: '' } }), /has 0 bytes/);
  assert.throws(() => change(machine, { password: { user: 'cert', password: 'new' } }), /without one/);
});

test('compacts only above the last compaction, and at most at the current revision', () => {
  const machine = new StateMachine();
  machine.accept(put('a'), put('a'), put('a'));
  const compact = (revision: number): number => {
    change(machine, { compact: revision });
    return machine.applier.keys.compactRevision;
  };
  assert.deepEqual([3, 3, 2, 4].map(compact), [3, 3, 3, 4]);
  assert.throws(() => compact(5));
});

test('takes a password of up to 72 bytes, which is all that bcrypt reads', () => {
  const machine = new StateMachine();
  machine.accept({ authUserAdd: { name: 'cert', options: { noPassword: true } } });
  const set = (password: string) => () => change(machine, { password: { user: 'cert', password } });
  assert.throws(set('é'.repeat(36)), /without one/);
  assert.throws(set(`${'é'.repeat(36)}a`), /has 73 bytes/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyNotifier } from '../../../src/server/services/key-notifier.ts';
import type { KeyRange } from '../../../src/store/mvcc/key-change.ts';
import { put, remove, StateMachine } from '../../store/apply/state-machine.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);
const one = (key: string): KeyRange => ({ key: bytes(key), end: undefined });

function bench() {
  const state = new StateMachine();
  const notifier = new KeyNotifier();
  state.applier.keys.onRevision = (revision, changes) => notifier.publish(revision, changes);
  const told: string[] = [];
  const follow = (range: KeyRange): (() => void) =>
    notifier.follow(range, ({ key, isDelete }, revision) => {
      told.push(`${key}${isDelete ? '†' : ''}@${revision}`);
    });
  return { state, notifier, told, follow };
}

test('notifies a key listener of that key until it unsubscribes', () => {
  const { state, told, follow } = bench();
  const stop = follow(one('a'));
  state.accept(put('a'), put('b'), remove('a'));
  stop();
  state.accept(put('a'));
  assert.deepEqual(told, ['a@2', 'a†@4']);
});

test('notifies a range listener of keys in the range', () => {
  const { state, told, follow } = bench();
  follow({ key: bytes('b'), end: bytes('d') });
  state.accept(put('a'), put('b'), put('c'), put('d'));
  follow({ key: bytes('d'), end: new Uint8Array() });
  state.accept(put('e'), remove('b', 'z'));
  assert.deepEqual(told, ['b@3', 'c@4', 'e@6', 'b†@7', 'c†@7', 'd†@7', 'e†@7']);
});

test('supports several listeners per key and unsubscribing during a notification', () => {
  const { state, told, notifier, follow } = bench();
  const stop = notifier.follow(one('a'), () => {
    told.push('once');
    stop();
  });
  follow(one('a'));
  state.accept(put('a'), put('a'));
  assert.deepEqual(told, ['once', 'a@2', 'a@3']);
});

test('waits for the deletion of a key and ignores other changes', async () => {
  const { state, notifier } = bench();
  state.accept(put('a'));
  const deletion = notifier.deletionOf(bytes('a'), new AbortController().signal);
  state.accept(put('a'), put('b'), remove('b'));
  let isOver = false;
  const seen = deletion.then(() => {
    isOver = true;
  });
  await Promise.resolve();
  assert.equal(isOver, false);
  state.accept(remove('a'));
  await seen;
});

test('stops waiting when the call ends', async () => {
  const { notifier } = bench();
  const controller = new AbortController();
  const deletion = notifier.deletionOf(bytes('a'), controller.signal);
  controller.abort();
  const expected = { message: 'etcdserver: request canceled' };
  await assert.rejects(deletion, expected);
  await assert.rejects(notifier.deletionOf(bytes('a'), controller.signal), expected);
});

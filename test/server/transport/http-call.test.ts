/** Tests of the memory accounting for HTTP requests. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { HttpCall } from '../../../src/server/transport/http-call.ts';
import { DEFAULT_LIMITS } from '../../../src/server/transport/limits.ts';
import { HARMLESS_BYTES, OpenCalls, SLOW_MS } from '../../../src/server/transport/open-calls.ts';
import { ServerStats } from '../../../src/server/transport/stats.ts';

const MAX = 16 * HARMLESS_BYTES;

function open(stats = new ServerStats()) {
  const calls = new OpenCalls({ ...DEFAULT_LIMITS, heldBytesMax: MAX }, stats);
  const request = new PassThrough();
  const response = { writableLength: 0 };
  const call = new HttpCall({ calls, request, response, rawHeaders: ['host', 'a'] });
  calls.add(call);
  request.resume();
  return { stats, calls, request, response, call };
}

test('counts a body until it is complete or its call ends', () => {
  const { stats, calls, call } = open();
  call.hold(1000);
  call.hold(3000);
  assert.equal(stats.bodyBytes, 3000);
  assert.equal(stats.heldBytes, 3000);
  call.hold(0);
  assert.equal(stats.heldBytes, 0);
  call.hold(500);
  calls.delete(call);
  call.hold(700);
  calls.delete(call);
  assert.equal(stats.heldBytes, 0);
});

test('marks a connection as flooded when bodies and buffers exceed its share', () => {
  const { calls, call, request } = open();
  call.hold(MAX / 4 - 5);
  calls.look(0);
  assert.equal(calls.requestBytes, 5);
  assert.equal(calls.isFlooded, false);
  request.pause();
  request.write('x');
  calls.look(0);
  assert.equal(calls.isFlooded, true);
});

test('pauses only large bodies while the server is over its memory limit', () => {
  const { stats, calls, call, request } = open();
  const small = open(stats);
  call.hold(MAX);
  assert.equal(call.isHeldUp, true);
  assert.equal(request.isPaused(), true);
  small.call.hold(HARMLESS_BYTES - 1);
  assert.equal(small.request.isPaused(), false);
  assert.equal(stats.bodiesHeldUp, 1);
  assert.equal(stats.excessBytes(MAX), HARMLESS_BYTES - 1 + MAX / 4);
  small.calls.delete(small.call);
  calls.look(0);
  assert.equal(call.isHeldUp, true);
  const other = open(stats);
  other.call.hold(HARMLESS_BYTES);
  assert.equal(other.call.isHeldUp, true);
  calls.delete(call);
  assert.equal(stats.bodiesHeldUp, 1);
  other.calls.look(0);
  assert.equal(other.call.isHeldUp, false);
  assert.equal(other.request.isPaused(), false);
  assert.equal(stats.bodiesHeldUp, 0);
});

test('resumes a paused body when the reader releases it', () => {
  const { call, request } = open();
  call.hold(MAX);
  call.hold(0);
  assert.equal(call.isHeldUp, false);
  assert.equal(request.isPaused(), false);
});

test('separates the request and reply bytes of a slow call', () => {
  const { calls, call, response } = open();
  const later = performance.now() + SLOW_MS + 1;
  call.hold(1000);
  response.writableLength = 300;
  calls.look(later);
  assert.deepEqual([calls.slowRequestBytes, calls.slowBytes], [1005, 1305]);
});

test('counts a response as queued until it is complete, then as a reply', () => {
  const { stats, calls, call, response } = open();
  response.writableLength = 2000;
  calls.look(0);
  assert.equal(calls.queuedBytes, 2000);
  call.replied(500);
  call.replied(500);
  calls.look(0);
  assert.deepEqual([calls.queuedBytes, stats.replyBytes], [0, 2500]);
  assert.equal(calls.isFull, false);
  response.writableLength = 0;
  calls.delete(call);
  assert.equal(stats.replyBytes, 0);
  call.replied(500);
  assert.equal(stats.replyBytes, 0);
});

test('counts an oversized message', () => {
  const { stats, call } = open();
  call.noteTooLong();
  assert.equal(stats.refused.message_size, 1);
});

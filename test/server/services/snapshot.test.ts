import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CorruptError } from '../../../src/errors.ts';
import { snapshotRequest, snapshotResponse } from '../../../src/format/proto/maintenance-service.ts';
import { DiskStats } from '../../../src/server/monitor/stats.ts';
import { snapshotHandler } from '../../../src/server/services/snapshot.ts';
import type { DurableView } from '../../../src/store/backend/backend.ts';
import { put } from '../../store/apply/state-machine.ts';
import { FakeCall } from '../fake-call.ts';
import { MemoryCore } from '../memory-core.ts';

async function filled(): Promise<MemoryCore> {
  const core = new MemoryCore();
  for (let i = 0; i < 40; i++) await core.propose(put(`key-${i}`, 'v'.repeat(4000)));
  return core;
}

function start(core: MemoryCore, { room = Infinity, isVersionSent = true, stats = new DiskStats() } = {}) {
  const call = new FakeCall();
  call.room = room;
  call.push(snapshotRequest.encode({}));
  const ended = snapshotHandler(core, { isVersionSent, stats })(call);
  return { call, ended };
}

const answersOf = (call: FakeCall) => call.sent.map((bytes) => snapshotResponse.decode(bytes));

test('sends the database in 32 KiB chunks, followed by its SHA-256', async () => {
  const core = await filled();
  const file = Buffer.from(core.backend.file());
  const { call, ended } = start(core);
  await ended;
  const answers = answersOf(call);
  const digest = answers.pop()!;
  assert.ok(answers.length > 4);
  for (const { blob } of answers.slice(0, -1)) assert.equal(blob.length, 32_768);
  assert.deepEqual(Buffer.concat(answers.map(({ blob }) => blob)), file);
  assert.deepEqual(Buffer.from(digest.blob), createHash('sha256').update(file).digest());
  let left = file.length;
  for (const { blob, remainingBytes, version, header } of answers) {
    left -= blob.length;
    assert.deepEqual([remainingBytes, version, header], [left, '3.6.0', undefined]);
  }
  assert.deepEqual([digest.remainingBytes, digest.version], [0, '3.6.0']);
  assert.equal(core.backend.openViewCount, 0);
  assert.deepEqual(
    core.told.map(([, message]) => message),
    ['sending database snapshot to client', 'successfully sent database snapshot to client'],
  );
});

test('counts its view as open until the backup ends', async () => {
  const core = await filled();
  const stats = new DiskStats();
  const counts = new Set<number>();
  const { call, ended } = start(core, { stats });
  const send = call.send.bind(call);
  call.send = (message) => {
    counts.add(stats.openViews);
    return send(message);
  };
  await ended;
  assert.deepEqual([...counts, stats.openViews], [1, 0]);
});

test('omits the version for 3.5', async () => {
  const { call, ended } = start(new MemoryCore(), { isVersionSent: false });
  await ended;
  assert.equal(answersOf(call)[0]!.version, '');
});

test('excludes writes made while the backup is being sent', async () => {
  const core = await filled();
  const file = Buffer.from(core.backend.file());
  const { call, ended } = start(core, { room: 2 });
  await call.sentCount(2);
  await core.propose(put('late'));
  call.take(Infinity);
  await ended;
  const answers = answersOf(call).slice(0, -1);
  assert.deepEqual(Buffer.concat(answers.map(({ blob }) => blob)), file);
});

test('pauses for a stalled client and closes the view when it disconnects', async () => {
  const core = await filled();
  const { call, ended } = start(core, { room: 2 });
  await call.sentCount(2);
  for (let i = 0; i < 20; i++) await nextTurn();
  assert.equal(call.sent.length, 2);
  assert.equal(core.backend.openViewCount, 1);
  call.cancel();
  await ended;
  assert.equal(core.backend.openViewCount, 0);
  assert.deepEqual(core.told.at(-1), ['warn', 'the client cancelled the database snapshot']);
});

/** Returns a core whose views use `openFile`. */
function withFile(openFile: DurableView['openFile']): MemoryCore {
  const core = new MemoryCore();
  const { backend } = core;
  const openView = backend.openView.bind(backend);
  backend.openView = async () => ({ ...(await openView()), openFile });
  return core;
}

test('stops computing the file size when the client disconnects', async () => {
  let restCount = 0;
  const core = withFile(async (pacer) => {
    pacer.isDue = () => true;
    while (restCount < 1000) {
      restCount++;
      await pacer.yieldIfDue();
    }
    return { sizeBytes: 0, chunks: [] };
  });
  const { call, ended } = start(core);
  for (let i = 0; i < 3; i++) await nextTurn();
  call.cancel();
  await assert.rejects(ended, /etcdserver: request canceled/);
  assert.ok(restCount < 10, `${restCount} turns`);
  assert.equal(core.backend.openViewCount, 0);
});

test('logs damage and fails the call without sending a SHA-256', async () => {
  const core = withFile(async () => ({
    sizeBytes: 100_000,
    chunks: (function* () {
      yield new Uint8Array(1000);
      throw new CorruptError('level.block.checksum', 'a block is damaged');
    })(),
  }));
  const { call, ended } = start(core);
  await assert.rejects(ended, /a block is damaged/);
  assert.deepEqual(
    answersOf(call).map(({ remainingBytes }) => remainingBytes),
    [99_000],
  );
  assert.equal(core.backend.openViewCount, 0);
  assert.deepEqual(core.told.at(-1), ['error', 'failed to send database snapshot to client']);
});

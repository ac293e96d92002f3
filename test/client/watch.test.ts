import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeEvent } from '../../src/client/kv.ts';
import { WatchCanceledError } from '../../src/client/watch.ts';
import { authenticateResponse } from '../../src/format/proto/auth-service.ts';
import type { MessageInit } from '../../src/format/proto/field.ts';
import { event } from '../../src/format/proto/mvccpb.ts';
import { watchRequest, type WatchResponse, watchResponse } from '../../src/format/proto/watchpb.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import type { Stream, StreamHandler } from '../../src/server/transport/handler-types.ts';
import { clientOf, failWith, fakeMember, never, NO_LEADER } from './fake-members.ts';

type Step = MessageInit<WatchResponse> | ((stream: Stream) => unknown);

const created = (revision: number): Step => ({ header: { revision }, created: true });
const progress = (revision: number): Step => ({ header: { revision } });
const events = (...revisions: number[]): MessageInit<WatchResponse> => ({
  header: { revision: 1000 },
  events: revisions.map((modRevision) => event.encode({ kv: { modRevision } })),
});
const END = { canceled: true, cancelReason: 'the end' };
const lose = failWith(NO_LEADER);

/** Returns a handler that plays one script for each stream, and the start revisions that it was asked for. */
function scripted(...scripts: Step[][]): { Watch: StreamHandler; starts: bigint[] } {
  const starts: bigint[] = [];
  const play: StreamHandler = async (stream) => {
    starts.push(watchRequest.decode((await stream.receive())!).createRequest!.startRevision);
    for (const step of scripts.shift()!) {
      if (typeof step === 'function') await step(stream);
      else stream.send(watchResponse.encode(step));
    }
  };
  return { Watch: play, starts };
}

/** Returns the revisions of each response's events, or a text for a response without events. */
async function readToEnd(
  watch: AsyncIterable<WatchResponse>,
  onResponse?: (response: WatchResponse) => void,
): Promise<unknown[]> {
  const seen: unknown[] = [];
  await assert.rejects(
    async () => {
      for await (const response of watch) {
        const revisions = response.events.map((bytes) => decodeEvent(bytes).kv!.modRevision);
        const kind = response.created ? 'created' : 'progress';
        seen.push(revisions.length > 0 ? revisions : `${kind} ${response.header!.revision}`);
        onResponse?.(response);
      }
    },
    { message: 'the end' },
  );
  return seen;
}

const CASES = [
  {
    title: 'resumes after the last event, not after the revision of its header',
    request: { startRevision: 3n },
    scripts: [
      [created(9), events(3, 4), lose],
      [created(9), events(5), END],
    ],
    starts: [3n, 5n],
    seen: [[3, 4], [5]],
  },
  {
    title: 'resumes after the revision of the first confirmation if there was no event',
    scripts: [
      [created(9), lose],
      [created(20), lose],
      [created(30), END],
    ],
    starts: [0n, 10n, 10n],
    seen: [],
  },
  {
    title: 'keeps a start revision that is older than the confirmation',
    request: { startRevision: 3n },
    scripts: [[created(9), lose], [END]],
    starts: [3n, 3n],
    seen: [],
  },
  {
    title: 'resumes after a progress notification that the caller did not ask for',
    scripts: [[created(9), progress(50), lose], [END]],
    starts: [0n, 51n],
    seen: [],
  },
  {
    title: 'ignores the progress of a member that lags',
    request: { progressNotify: true },
    scripts: [[created(9), progress(50), lose], [created(20), progress(20), lose], [END]],
    starts: [0n, 51n, 51n],
    seen: ['progress 50'],
  },
  {
    title: 'joins fragments, and drops those of an incomplete response',
    request: { fragment: true },
    scripts: [
      [created(9), { ...events(10, 11), fragment: true }, lose],
      [created(11), { ...events(10, 11), fragment: true }, events(11), events(12), END],
    ],
    starts: [0n, 10n],
    seen: [[10, 11, 11], [12]],
  },
  {
    title: 'resumes after a stream that ends with OK or CANCELLED',
    scripts: [[created(9)], [failWith(new RpcError(STATUS.cancelled, 'etcdserver: watch canceled'))], [END]],
    starts: [0n, 10n, 10n],
    seen: [],
  },
];
for (const { title, request = {}, scripts, starts, seen } of CASES) {
  test(title, async (t) => {
    const { Watch, starts: asked } = scripted(...scripts);
    const client = clientOf(t, [await fakeMember(t, {}, { Watch })]);
    assert.deepEqual(await readToEnd(client.watch(request)), seen);
    assert.deepEqual(asked, starts);
  });
}

test('yields only the first confirmation', async (t) => {
  const { Watch } = scripted([created(9), lose], [created(20), END]);
  const client = clientOf(t, [await fakeMember(t, {}, { Watch })]);
  assert.deepEqual(await readToEnd(client.watch({}, { yieldsCreated: true })), ['created 9']);
});

test('sends a progress request once the watch is confirmed, and yields the answer', async (t) => {
  const expectRequest: Step = async (stream) =>
    assert.ok(watchRequest.decode((await stream.receive())!).progressRequest);
  const { Watch } = scripted([created(9), expectRequest, progress(12), progress(13), END]);
  const watch = clientOf(t, [await fakeMember(t, {}, { Watch })]).watch({});
  watch.requestProgress();
  assert.deepEqual(await readToEnd(watch), ['progress 12']);
});

test('throws if the next revision has been compacted', async (t) => {
  const { Watch } = scripted([created(9), lose], [created(50), { canceled: true, compactRevision: 40 }]);
  const watch = clientOf(t, [await fakeMember(t, {}, { Watch })]).watch({});
  await assert.rejects(watch[Symbol.asyncIterator]().next(), (error) => {
    assert.ok(error instanceof WatchCanceledError);
    assert.match(error.message, /required revision has been compacted/);
    return error.response.compactRevision === 40;
  });
});

test('logs in again if the server cancels the watch for its token', async (t) => {
  const cancelReason = 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token';
  const { Watch } = scripted(
    [{ created: true, canceled: true, cancelReason }],
    [created(9), events(10), END],
  );
  const member = await fakeMember(
    t,
    { Authenticate: () => authenticateResponse.encode({ token: 't' }) },
    { Watch },
  );
  const client = clientOf(t, [member], { user: { name: 'a', password: 'b' } });
  assert.deepEqual(await readToEnd(client.watch({})), [[10]]);
  assert.deepEqual(member.calls, ['Authenticate', 'Watch', 'Authenticate', 'Watch']);
});

test('requires a leader by default', async (t) => {
  const asked: unknown[] = [];
  const script: Step[] = [({ metadata }) => asked.push(metadata.get('hasleader')), END];
  const client = clientOf(t, [await fakeMember(t, {}, { Watch: scripted(script, script).Watch })]);
  await readToEnd(client.watch({}));
  await readToEnd(client.watch({}, { requiresLeader: false }));
  assert.deepEqual(asked, ['true', undefined]);
});

test('leaves a frozen member', async (t) => {
  // A slow machine can miss a ping and reconnect at any time, so the members answer by the start revision.
  const serveAs =
    (memberId: bigint): StreamHandler =>
    async (stream) => {
      const { startRevision } = watchRequest.decode((await stream.receive())!).createRequest!;
      const responses = startRevision === 10n ? [{ ...events(10), header: { memberId } }] : [events(11), END];
      for (const response of [{ created: true }, ...responses]) stream.send(watchResponse.encode(response));
      await never();
    };
  const members = await Promise.all([1n, 2n].map((id) => fakeMember(t, {}, { Watch: serveAs(id) })));
  const client = clientOf(t, members, { keepAlive: { intervalMs: 100, timeoutMs: 300 } });
  const freezeSender = ({ header }: WatchResponse): void => members[Number(header!.memberId) - 1]?.freeze();
  assert.deepEqual(await readToEnd(client.watch({ startRevision: 10n }), freezeSender), [[10], [11]]);
});

test('cancels the stream when the loop is left or the signal aborts', async (t) => {
  const ends: Array<Promise<unknown>> = [];
  const script: Step[] = [
    ({ signal }) => ends.push(new Promise((resolve) => signal.addEventListener('abort', resolve))),
    created(9),
    events(10),
    never,
  ];
  const client = clientOf(t, [await fakeMember(t, {}, { Watch: scripted(script, script).Watch })]);
  for await (const _ of client.watch({})) break;
  const control = new AbortController();
  await assert.rejects(
    async () => {
      for await (const _ of client.watch({}, { signal: control.signal })) control.abort();
    },
    { status: STATUS.cancelled },
  );
  assert.equal((await Promise.all(ends)).length, 2);
});

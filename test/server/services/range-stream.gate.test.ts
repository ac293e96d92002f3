import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MessageInit } from '../../../src/format/proto/field.ts';
import { type RangeResponse, rangeStreamResponse } from '../../../src/format/proto/kvpb.ts';
import { type RangeRequest, rangeRequest, SORT_ORDER, SORT_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { STATUS } from '../../../src/rpc/status.ts';
import { RequestStats } from '../../../src/server/monitor/stats.ts';
import { rangeStreamService } from '../../../src/server/services/range-stream.ts';
import { answerRange } from '../../../src/store/apply/range.ts';
import type { Version } from '../../../src/store/versions.ts';
import { put } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { MemoryCore } from '../memory-core.ts';
import { OPEN_ACCESS } from '../open-access.ts';
import { MemoryStream } from './memory-stream.ts';

const PATH = '/etcdserverpb.KV/RangeStream';
const ALL = { key: text('k'), rangeEnd: text('l') };

/** Returns a core with 40 keys of 100 kB each. */
async function filledCore(): Promise<MemoryCore> {
  const core = new MemoryCore();
  for (let i = 0; i < 40; i++) await core.propose(put(`k${i}`, 'v'.repeat(100_000)));
  return core;
}

/** `onChunk` runs after each chunk, before the server may send the next one. */
async function stream(
  core: MemoryCore,
  request: MessageInit<RangeRequest>,
  { emulated = '3.7', onChunk }: { emulated?: Version; onChunk?: () => Promise<unknown> } = {},
): Promise<RangeResponse[]> {
  const call = new MemoryStream(PATH);
  call.windowBytes = 1;
  call.drained = async () => void (await onChunk?.());
  call.request(rangeRequest.encode(request));
  await rangeStreamService(core, { access: OPEN_ACCESS, emulated, stats: new RequestStats() }).stream![PATH]!(
    call,
  );
  return call.take().map((bytes) => rangeStreamResponse.decode(bytes).rangeResponse!);
}

const hexOf = (kvs: readonly Uint8Array[]): string[] => kvs.map((kv) => Buffer.from(kv).toString('hex'));

test('the merged chunks equal the answer to Range', async () => {
  const core = await filledCore();
  const variants: Array<MessageInit<RangeRequest>> = [
    {},
    { limit: 17n },
    { limit: 40n },
    { revision: 20n },
    { keysOnly: true },
    { countOnly: true },
    { sortTarget: SORT_TARGET.mod },
    { key: text('k7'), rangeEnd: text('') },
    { key: text('x'), rangeEnd: text('\0') },
  ];
  for (const variant of variants) {
    const request = { ...ALL, ...variant };
    const chunks = await stream(core, request);
    const expected = answerRange(core.keys, rangeRequest.decode(rangeRequest.encode(request)));
    const { header, more, count } = chunks.at(-1)!;
    assert.deepEqual(hexOf(chunks.flatMap(({ kvs }) => kvs)), hexOf(expected.kvs));
    assert.deepEqual([header?.revision, more, count], [core.keys.revision, expected.more, expected.count]);
    assert.ok(chunks.slice(0, -1).every((chunk) => !chunk.header && chunk.count === 0));
  }
});

test('ignores writes that happen between chunks', async () => {
  const core = await filledCore();
  const before = await stream(core, ALL);
  assert.ok(before.length > 2);
  assert.deepEqual(await stream(core, ALL, { onChunk: () => core.propose(put('k9', 'changed')) }), before);
});

test('fails if its revision is compacted between chunks', async () => {
  const core = await filledCore();
  const onChunk = async (): Promise<unknown> => {
    const { revision } = await core.propose(put('other'));
    return core.propose({ compaction: { revision: BigInt(revision) } });
  };
  await assert.rejects(stream(core, ALL, { onChunk }), /required revision has been compacted/);
});

test('rejects sort orders, revision filters, and calls to an emulated etcd 3.6', async () => {
  const core = new MemoryCore();
  const expected = { status: STATUS.unimplemented };
  await assert.rejects(stream(core, { ...ALL, sortOrder: SORT_ORDER.descend }), expected);
  await assert.rejects(stream(core, { ...ALL, minModRevision: 2n }), expected);
  await assert.rejects(stream(core, ALL, { emulated: '3.6' }), expected);
});

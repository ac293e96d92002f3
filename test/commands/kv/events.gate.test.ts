import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { event as eventMessage, type KeyValue } from '../../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../../src/context.ts';
import { type KvEventsOptions, type ShownEvent, kvEvents } from '../../../src/commands/kv/events.ts';
import { readEvents } from '../../../src/server/watch/events.ts';
import { TwinStore } from '../../store/twin-store.ts';
import * as fc from '../../support/fast-check.ts';
import { unpacked } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';
import { writeStore, formatKey } from './histories.ts';

const folder = scratch({ after });

const formatLine = ({ type, kv, previous }: ShownEvent): string =>
  `${type} ${formatKey(kv)}${previous ? ` before ${formatKey(previous)}` : ''}`;

async function told(
  path: string,
  options: Partial<KvEventsOptions> = {},
  wanted = Infinity,
): Promise<string[]> {
  const lines: string[] = [];
  const onFinding = ({ code, message }: Finding): void => assert.equal(code, 'log.replay', message);
  const onItem = (event: ShownEvent): boolean => lines.push(formatLine(event)) < wanted;
  await kvEvents(path, { ...options, onFinding, onItem }, plainContext());
  return lines;
}

/** Returns the events that the store sends to watchers. */
function askStore({ backend, keys }: TwinStore, from: number): string[] {
  const limits = { revisionsMax: 1e6, wantedBytesMax: 1e9, readBytesMax: 1e9, isWanted: () => true };
  const shown = ({ key, value, ...rest }: KeyValue): ShownEvent['kv'] => ({
    ...rest,
    key: Buffer.from(key).toString('latin1'),
    valueSize: value.length,
    value: [value],
  });
  return readEvents(backend, keys, { ...limits, from }).events.map(({ event }) => {
    const { type, kv, prevKv } = eventMessage.decode(event.encoded(true));
    return formatLine({
      type: type === 1 ? 'DELETE' : 'PUT',
      kv: shown(kv!),
      previous: prevKv && shown(prevKv),
    });
  });
}

test('lists the same events as a watch, even if a revision changes a key twice', async () => {
  const change = fc.record({
    key: fc.constantFrom('a', 'b', 'c'),
    isDelete: fc.boolean(),
    value: fc.constantFrom('', '1', '2'.repeat(70_000)),
  });
  const history = fc.array(fc.array(change, { minLength: 1, maxLength: 4 }), { maxLength: 15 });
  await fc.assert(
    fc.property(history, fc.nat(8), async (all, compacted) => {
      const twins = new TwinStore();
      for (const changes of all) twins.change(changes);
      if (compacted > 0 && compacted <= twins.keys.revision) twins.compact(compacted).finish();
      const path = writeStore(twins, folder);
      const first = Math.max(twins.keys.compactRevision, 1);
      assert.deepEqual(await told(path), askStore(twins, first));
      const from = Math.min(twins.keys.revision, first + 3);
      assert.deepEqual(await told(path, { fromRev: from }), askStore(twins, from));
    }),
    { numRuns: 40 },
  );
});

test('filters by key range and revision range', async () => {
  const twins = new TwinStore();
  for (const names of [['a'], ['b'], ['a', 'b'], ['b'], ['a']]) twins.put(...names);
  const path = writeStore(twins, folder);
  assert.deepEqual(await told(path, { key: 'b', rangeEnd: 'c', fromRev: 4, toRev: 4 }), [
    'PUT b=v 3/4/2 before b=v 3/3/1',
  ]);
  assert.equal((await told(path, {}, 2)).length, 2);
  await assert.rejects(told(path, { toRev: 7 }), { code: 'mvcc.future', hint: '--to-rev 6 or lower' });
  twins.compact(4).finish();
  const compacted = writeStore(twins, folder);
  await assert.rejects(told(compacted, { fromRev: 3 }), {
    code: 'mvcc.compacted',
    hint: /^--from-rev 4 or higher\n/,
  });
});

test('includes events that are only in the WAL, starting at the compaction', async () => {
  const directory = unpacked('tail/tail-before-3.6.tar.gz');
  const lines = await told(join(directory, readdirSync(directory)[0]!));
  const events = lines.map((line) => line.replaceAll(/ lease \d+/g, ''));
  assert.deepEqual(events.slice(0, 6), [
    'DELETE a4= 0/14/0',
    'DELETE a5= 0/14/0',
    'PUT l1=1 15/15/1',
    'PUT l2=2 16/16/1',
    'PUT l2=2b 16/17/2 before l2=2 16/16/1',
    'PUT m1=1 18/18/1',
  ]);
  assert.equal(events.at(-1), 'PUT last=1 25/25/1');
});

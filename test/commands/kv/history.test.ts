import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { type HistoryOptions, type HistoryEvent, readHistory } from '../../../src/commands/kv/history.ts';
import { buildDatabase, bump, compactedAt, deletion, put } from '../../store/database-builder.ts';
import { readFixture } from '../../support/fixtures.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';

const folder = scratch({ after });

async function eventsOf(path: string, options: Partial<HistoryOptions> = {}): Promise<HistoryEvent[]> {
  const events: HistoryEvent[] = [];
  const defaults: HistoryOptions = {
    range: {},
    revision: 0,
    from: 0,
    to: Infinity,
    hasDiff: false,
    walDir: undefined,
    report: ({ message }) => assert.fail(message),
  };
  const take = (event: HistoryEvent): boolean => events.push(event) > 0;
  const { eventCount } = await readHistory(path, { ...defaults, ...options }, plainContext(), take);
  assert.equal(eventCount, events.length);
  return events;
}

type Written = [revision: number, key: string, operation: string];

test('lists the writes of an API server and the versions that survived compaction', async () => {
  const { history, compactRevision } = JSON.parse(
    readFixture('kubernetes/k8s-small-after.expected.json').toString(),
  ) as { history: Written[]; compactRevision: number };
  const path = kubernetesDatabase('k8s-small-after');
  const events = await unchanged(path, () => eventsOf(path));

  const written = events.map(({ revision, key, operation }): Written => [revision, key, operation]);
  const isLater = ([revision]: Written): boolean => revision > compactRevision;
  const inOrder = (list: Written[]): string[] => list.map((each) => each.join(' ')).sort();
  assert.deepEqual(inOrder(written.filter(isLater)), inOrder(history.filter(isLater)));

  const held = new Map<string, Written>();
  for (const each of history.filter((each) => !isLater(each))) held.set(each[1], each);
  const living = [...held.values()].filter(([, , operation]) => operation !== 'delete');
  assert.deepEqual(inOrder(written.filter((each) => !isLater(each))), inOrder(living));
});

describe('a small history', () => {
  const path = join(folder, 'small.db');
  const records = [
    put(6, 'a', { createRevision: 2, version: 4, value: 'x: 1', lease: 5n }),
    put(8, 'a', { createRevision: 2, version: 5, value: 'x: 2' }),
    put(8, 'ab', { sub: 1 }),
    deletion(9, 'a'),
    put(10, 'a', { value: 'new' }),
    bump(11),
    put(12, 'a', { createRevision: 10, version: 2, value: 'newer' }),
  ];
  const marks = { scheduled: 7, finished: 7 };
  writeFileSync(path, buildDatabase({ records, buckets: { meta: compactedAt(marks) } }));
  const a = { range: { from: Buffer.from('a'), to: Buffer.from('a\0') } };

  test('lists the versions of one key and counts the compacted ones', async () => {
    assert.deepEqual(await eventsOf(path, a), [
      {
        key: 'a',
        revision: 6,
        sub: 0,
        operation: 'update',
        createRevision: 2,
        version: 4,
        size: 4,
        lease: 5n,
        compactedVersions: 3,
        values: undefined,
      },
      {
        key: 'a',
        revision: 8,
        sub: 0,
        operation: 'update',
        createRevision: 2,
        version: 5,
        size: 4,
        lease: 0n,
        compactedVersions: 0,
        values: undefined,
      },
      { key: 'a', revision: 9, sub: 0, operation: 'delete' },
      {
        key: 'a',
        revision: 10,
        sub: 0,
        operation: 'create',
        createRevision: 10,
        version: 1,
        size: 3,
        lease: 0n,
        compactedVersions: 0,
        values: undefined,
      },
      {
        key: 'a',
        revision: 12,
        sub: 0,
        operation: 'update',
        createRevision: 10,
        version: 2,
        size: 5,
        lease: 0n,
        compactedVersions: 0,
        values: undefined,
      },
    ]);
  });

  const revisionsOf = (events: readonly HistoryEvent[]): string[] =>
    events.map(({ revision, key }) => `${revision} ${key}`);

  test('filters by revision range and reads an earlier state', async () => {
    const all = ['6 a', '8 a', '8 ab', '9 a', '10 a', '12 a'];
    assert.deepEqual(revisionsOf(await eventsOf(path)), all);
    assert.deepEqual(revisionsOf(await eventsOf(path, { from: 8, to: 9 })), all.slice(1, 4));
    assert.deepEqual(revisionsOf(await eventsOf(path, { revision: 9 })), all.slice(0, 4));
    await assert.rejects(eventsOf(path, { revision: 13 }), { code: 'mvcc.future' });
  });

  test('diffs each version against the previous one, even outside the range', async () => {
    const changesOf = async (options: Partial<HistoryOptions>): Promise<unknown[]> =>
      (await eventsOf(path, { ...a, hasDiff: true, ...options })).map((event) =>
        event.operation === 'delete' ? 'deleted' : event.values,
      );
    const x = [{ path: 'x', before: 1, after: 2 }];
    const last = [{ path: '', before: 'new', after: 'newer' }];
    assert.deepEqual(await changesOf({}), [undefined, x, 'deleted', undefined, last]);
    assert.deepEqual(await changesOf({ from: 8 }), [x, 'deleted', undefined, last]);
    assert.deepEqual(await changesOf({ from: 12 }), [last]);
  });

  test('diffs large values', async () => {
    const long = join(folder, 'long.db');
    const valueOf = (number: number): string => JSON.stringify({ number, rest: 'x'.repeat(70_000) });
    const versions = [2, 3, 5].map((main, index) =>
      put(main, 'long', { createRevision: 2, version: index + 1, value: valueOf(main), lease: 9n }),
    );
    writeFileSync(long, buildDatabase({ records: [...versions, put(4, 'other', { value: valueOf(4) })] }));
    const events = await eventsOf(long, { hasDiff: true });
    assert.deepEqual(
      events.map((event) => event.operation !== 'delete' && event.values),
      [
        undefined,
        [{ path: 'number', before: 2, after: 3 }],
        undefined,
        [{ path: 'number', before: 3, after: 5 }],
      ],
    );
  });

  test('does not count the versions of an unfinished compaction', async () => {
    const unfinished = join(folder, 'unfinished.db');
    const meta = compactedAt({ scheduled: 9, finished: 5 });
    writeFileSync(unfinished, buildDatabase({ records, buckets: { meta } }));
    const [first] = await eventsOf(unfinished, a);
    assert.ok(first?.operation === 'update' && first.compactedVersions === 0);
  });

  test('stops reading when the callback returns false', async () => {
    const seen: number[] = [];
    const options = { range: {}, revision: 0, from: 0, to: Infinity, hasDiff: false };
    await readHistory(
      path,
      { ...options, walDir: undefined, report: () => {} },
      plainContext(),
      ({ revision }) => seen.push(revision) < 2,
    );
    assert.deepEqual(seen, [6, 8]);
  });
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { type HistoryEvent, kvHistory, type KvHistoryOptions } from '../../../src/commands/kv/history.ts';
import { buildDatabase, bump, compactedAt, deletion, put, sealed } from '../../store/database-builder.ts';
import { readFixture } from '../../support/fixtures.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';

const folder = scratch({ after });

type Selection = KvHistoryOptions & { key?: string };

async function listEvents(path: string, { key = '', ...options }: Selection = {}): Promise<HistoryEvent[]> {
  const events: HistoryEvent[] = [];
  const onItem = (event: HistoryEvent): boolean => events.push(event) > 0;
  const { eventCount } = await kvHistory(
    path,
    key,
    { prefix: key === '', ...options, onItem },
    plainContext(),
  );
  assert.equal(eventCount, events.length);
  return events;
}

type Written = [revision: number, key: string, operation: string];

test('lists the writes of an API server and the versions that survived compaction', async () => {
  const { history, compactRevision } = JSON.parse(
    readFixture('kubernetes/k8s-small-after.expected.json').toString(),
  ) as { history: Written[]; compactRevision: number };
  const path = kubernetesDatabase('k8s-small-after');
  const events = await unchanged(path, () => listEvents(path));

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
  writeFileSync(path, sealed(buildDatabase({ records, buckets: { meta: compactedAt(marks) } })));
  const a = { key: 'a' };

  test('lists the versions of one key and counts the compacted ones', async () => {
    const rows = (await listEvents(path, a)).map((event) => Object.values(event));
    // Key, its bytes, revision, sub, operation, create revision, version, size, lease and compacted versions.
    assert.deepEqual(rows, [
      ['a', 'YQ==', 6, 0, 'update', 2, 4, 4, '5', 3],
      ['a', 'YQ==', 8, 0, 'update', 2, 5, 4, null, 0],
      ['a', 'YQ==', 9, 0, 'delete', null, null, null, null, null],
      ['a', 'YQ==', 10, 0, 'create', 10, 1, 3, null, 0],
      ['a', 'YQ==', 12, 0, 'update', 10, 2, 5, null, 0],
    ]);
  });

  const formatRevisions = (events: readonly HistoryEvent[]): string[] =>
    events.map(({ revision, key }) => `${revision} ${key}`);

  test('filters by revision range and reads an earlier state', async () => {
    const all = ['6 a', '8 a', '8 ab', '9 a', '10 a', '12 a'];
    assert.deepEqual(formatRevisions(await listEvents(path)), all);
    assert.deepEqual(formatRevisions(await listEvents(path, { fromRev: 8, toRev: 9 })), all.slice(1, 4));
    assert.deepEqual(formatRevisions(await listEvents(path, { rev: 9 })), all.slice(0, 4));
    await assert.rejects(listEvents(path, { rev: 13 }), { code: 'mvcc.future' });
  });

  test('diffs each version against the previous one, even outside the range', async () => {
    const listChanges = async (options: Selection): Promise<unknown[]> =>
      (await listEvents(path, { ...a, diff: true, ...options })).map((event) =>
        event.operation === 'delete' ? 'deleted' : event.values,
      );
    const x = [{ path: 'x', before: 1, after: 2 }];
    const last = [{ path: '', before: 'new', after: 'newer' }];
    assert.deepEqual(await listChanges({}), [undefined, x, 'deleted', undefined, last]);
    assert.deepEqual(await listChanges({ fromRev: 8 }), [x, 'deleted', undefined, last]);
    assert.deepEqual(await listChanges({ fromRev: 12 }), [last]);
  });

  test('diffs large values', async () => {
    const long = join(folder, 'long.db');
    const buildValue = (number: number): string => JSON.stringify({ number, rest: 'x'.repeat(70_000) });
    const versions = [2, 3, 5].map((main, index) =>
      put(main, 'long', { createRevision: 2, version: index + 1, value: buildValue(main), lease: 9n }),
    );
    writeFileSync(
      long,
      sealed(buildDatabase({ records: [...versions, put(4, 'other', { value: buildValue(4) })] })),
    );
    const events = await listEvents(long, { diff: true });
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
    writeFileSync(unfinished, sealed(buildDatabase({ records, buckets: { meta } })));
    const [first] = await listEvents(unfinished, a);
    assert.ok(first?.operation === 'update' && first.compactedVersionCount === 0);
  });

  test('stops reading when the callback returns false', async () => {
    const seen: number[] = [];
    const onItem = ({ revision }: HistoryEvent): boolean => seen.push(revision) < 2;
    await kvHistory(path, '', { prefix: true, onItem }, plainContext());
    assert.deepEqual(seen, [6, 8]);
  });
});

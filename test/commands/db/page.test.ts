import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { type ShownPage, showPages } from '../../../src/commands/db/page.ts';
import { boltFile } from '../../support/bolt-spec.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

const noDamage = ({ message }: Finding): void => assert.fail(message);

async function shown(path: string, pageIds?: readonly number[]): Promise<string[]> {
  const lines: string[] = [];
  const options = {
    onFinding: noDamage,
    onItem: (page: ShownPage) =>
      lines.push(page.page ? `${page.id}` : `${page.id} ${page.kind} of ${page.head}`) > 0,
  };
  await showPages(path, pageIds?.map(String) ?? 'all', options, plainContext());
  return lines;
}

test('shows a page that reuses the overflow of a free page', async (t) => {
  const path = join(scratch(t), 'db');
  writeFileSync(
    path,
    boltFile({
      root: 2,
      pages: {
        2: { leaf: [{ bucket: 'b', root: 5 }] },
        // A free page with three overflow pages, the second of which was reused.
        3: { leaf: [['old', '1']], overflow: 3 },
        5: { leaf: [['k', 'v']] },
        7: { leaf: [['older', '1']] },
      },
    }),
  );
  assert.deepEqual(await shown(path), ['0', '1', '2', '3', '5', '6 free of 6', '7']);
});

test('identifies an overflow page and rejects a page out of range', async () => {
  assert.deepEqual(await shown(fixture('snap/snap-3.6.db'), [7, 3]), ['7 overflow of 5', '3']);
  await assert.rejects(shown(fixture('snap/snap-3.6.db'), [3, 11]), { code: 'bolt.not-found' });
});

test('finds the bucket that owns a page', async () => {
  const owners = async (path: string, pageIds: readonly number[]): Promise<string[]> => {
    const found: string[] = [];
    const options = {
      onFinding: noDamage,
      explain: true,
      onItem: ({ id, explained }: ShownPage) =>
        found.push(`${id} ${explained!.owner.kind} ${explained!.owner.bucketPath?.join('/') ?? '-'}`) > 0,
    };
    await showPages(path, pageIds.map(String), options, plainContext());
    return found;
  };
  assert.deepEqual(await owners(fixture('snap/snap-3.6.db'), [1, 8, 2, 5, 6, 9]), [
    '1 meta -',
    '8 leaf ',
    '2 branch key',
    '5 leaf key',
    '5 leaf key',
    '9 free -',
  ]);
  assert.deepEqual(await owners(fixture('bbolt/nested.db'), [8, 11, 6]), [
    '8 leaf outer/inner',
    '11 freelist -',
    '4 leaf big',
  ]);
});

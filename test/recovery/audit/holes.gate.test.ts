/** Zeroes one leaf of a member whose WAL lacks its first writes. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
import type { RevisionRange } from '../../../src/state/ranges.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { put, type Request } from '../../store/apply/state-machine.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';
import { contentOf, SimulatedMember } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

const PAGE_SIZE = 4096;
const fill = (prefix: string): Request[] =>
  Array.from({ length: 40 }, (_, i) => put(`${prefix}/${i}`, `${prefix}-${i}-`.padEnd(500, '.')));

/** Recovers a member in which the leaf with `text` is zeroed. `change` can add other damage. */
async function recovered(t: TestContext, text: string, change?: (database: Buffer) => void) {
  const member = await SimulatedMember.start(t);
  member.apply({ authRoleAdd: { name: 'r' } }, ...fill('old'), compact(41));
  const firstIndex = member.lastIndex + 1;
  member.apply(...fill('new'));
  await member.commit();
  member.apply(put('last'));
  const expected = await member.commit();
  const database = Buffer.from(expected);
  const { page } = mapDatabase(expected).records.find(({ valueStart }) =>
    expected.toString('latin1', valueStart, valueStart + 60).includes(text),
  )!;
  database.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  change?.(database);
  const output = join(scratch(t), 'out.db');
  const report = await recover(
    [await member.directory({ database, firstIndex })],
    { output },
    plainContext(),
  );
  return { ...report, contents: [readFileSync(output), expected].map(contentOf) };
}

test('is CONSISTENT if the WAL supplies every record of the page, and counts the values that it trusts', async (t) => {
  const { verdict, uncoveredCount, warnings, contents } = await recovered(t, 'new-20-');
  assert.deepEqual([verdict, uncoveredCount, contents[0]], ['CONSISTENT', 40, contents[1]]);
  assert.match(
    warnings.join('\n'),
    /the WAL has supplied every record of the damaged pages: revisions \d+ to \d+/,
  );
});

test('bounds the loss by the revisions of a page that the WAL lacks', async (t) => {
  const { losses, uncoveredCount } = await recovered(t, 'old-20-');
  assert.deepEqual(
    losses.map(({ kind }) => kind),
    ['lost-pages'],
  );
  const [{ first, last }] = losses[0]!.revisions as [RevisionRange];
  assert.ok(first <= 22 && last >= 22 && last - first < 8, losses[0]!.message);
  assert.equal(uncoveredCount, 81 - (last - first + 1));
});

test('doubts any key if the tree has other damage, which cannot be located', async (t) => {
  const swapRevisions = (database: Buffer): void => {
    const [a, b] = [5, 6].map((main) => database.indexOf(encodeRevision(main, 0)) + 7) as [number, number];
    [database[a], database[b]] = [6, 5];
  };
  const { losses } = await recovered(t, 'new-20-', swapRevisions);
  assert.ok(losses.some(({ message }) => message.startsWith('any key')));
});

test('bounds the loss of a truncated backup', async (t) => {
  const path = join(scratch(t), 'cut.db');
  writeFileSync(path, readFileSync(kubernetesDatabase('k8s-small')).subarray(0, 300_000));
  const kinds = (await recover([path], {}, plainContext())).losses.map(({ kind }) => kind);
  assert.ok(kinds.includes('lost-pages') && !kinds.includes('unproven'), kinds.join());
});

/** Zeroes one leaf of a member whose WAL lacks its first writes. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { latin1 } from '../../../src/base/bytes/order.ts';
import { plainContext } from '../../../src/context.ts';
import { describeVerdict, type RecoverReport } from '../../../src/recovery/recover-summary.ts';
import { recover } from '../../../src/recovery/recover.ts';
import type { RevisionRange } from '../../../src/recovery/evidence/ranges.ts';
import { encodeMark, SCHEDULED_KEY } from '../../../src/store/mvcc/marks.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { put, remove, type Request } from '../../store/apply/state-machine.ts';
import { sealed } from '../../store/database-builder.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';
import { contentOf, SimulatedMember } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

const PAGE_SIZE = 4096;
const fill = (prefix: string): Request[] =>
  Array.from({ length: 40 }, (_, i) => put(`${prefix}/${i}`, `${prefix}-${i}-`.padEnd(500, '.')));

/** Returns a copy of the database in which the leaf with `text` is zeroed, and the number of records of that leaf. */
function zeroLeaf(intact: Buffer, text: string): { database: Buffer; recordCount: number } {
  const { records } = mapDatabase(intact);
  const { page } = records.find(({ valueStart }) =>
    intact.toString('latin1', valueStart, valueStart + 60).includes(text),
  )!;
  const database = Buffer.from(intact).fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  return { database, recordCount: records.filter((record) => record.page === page).length };
}

function recoverFiles(t: TestContext, ...files: Uint8Array[]): Promise<RecoverReport> {
  const paths = files.map(() => join(scratch(t), 'db'));
  for (const [i, path] of paths.entries()) writeFileSync(path, files[i]!);
  return recover(paths, {}, plainContext());
}

const summaryOf = ({ losses, affected }: RecoverReport): string[] => [
  ...new Set(losses.map(({ kind }) => kind)),
  ...affected.map(({ doubt }) => doubt),
];

/** Recovers a member in which the leaf with `text` is zeroed. `change` can add other damage. */
async function recovered(t: TestContext, text: string, change?: (database: Buffer) => void) {
  const member = await SimulatedMember.start(t);
  member.apply({ authRoleAdd: { name: 'r' } }, ...fill('old'), compact(41));
  const firstIndex = member.lastIndex + 1;
  member.apply(...fill('new'));
  await member.commit();
  member.apply(put('last'));
  const expected = await member.commit();
  const { database } = zeroLeaf(expected, text);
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
    ['compacted-keys'],
  );
  const [{ first, last }] = losses[0]!.revisions as [RevisionRange];
  assert.ok(first <= 22 && last >= 22 && last - first < 8, losses[0]!.message);
  assert.equal(uncoveredCount, 81 - (last - first + 1));
});

for (const [text, kind] of Object.entries({ 'old-20-': 'compacted-keys', 'new-20-': 'lost-pages' }))
  test(`states ${kind} and names no key if the member has stopped during a compaction`, async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(...fill('old'), compact(41), ...fill('new'));
    member.backend.put('meta', Buffer.from(SCHEDULED_KEY), encodeMark(member.revision));
    const { database } = zeroLeaf(await member.commit(), text);
    assert.deepEqual(summaryOf(await recoverFiles(t, database)), [kind]);
  });

test('names the keys with which an older backup has filled a hole below the compaction', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...fill('old'));
  const backup = sealed(await member.commit());
  member.apply(remove('old/20'), ...fill('new'), compact(82));
  const report = await recoverFiles(t, zeroLeaf(await member.commit(), 'old-21-').database, backup);
  assert.deepEqual(summaryOf(report), ['lost-pages', 'may-be-deleted']);
  assert.ok(report.affected[0]!.examples.some(({ key }) => latin1(key) === 'old/20'));
});

test('counts the lost records of a leaf inside one transaction, and names no earlier key', async (t) => {
  const member = await SimulatedMember.start(t);
  const success = fill('batch').map((request) => ({ requestPut: request.put }));
  member.apply(...fill('old'), { txn: { success } }, ...fill('new'));
  const { database, recordCount } = zeroLeaf(await member.commit(), 'batch-20-');
  const verdict = describeVerdict(await recoverFiles(t, database));
  assert.equal(verdict, `PARTIAL up to revision 82 (up to ${recordCount} records lost)`);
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

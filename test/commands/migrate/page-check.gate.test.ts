import assert from 'node:assert/strict';
import { appendFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { FileSource } from '../../../src/base/fs/source.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { isWorthWorker } from '../../../src/base/work/worker-job.ts';
import { PageCheck } from '../../../src/commands/migrate/page-check.ts';
import { buildDatabase, type Pair, put } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';

const LARGE = 32 << 20;
const RECORDS = Array.from({ length: 400 }, (_, i) => put(i + 2, `k${i}`, { value: 'v'.repeat(1500) }));

/** Writes a database with preallocated space, so that a worker checks it. */
function writeLarge(t: TestContext, records: readonly Pair[], change = (bytes: Uint8Array) => bytes): string {
  const path = join(scratch(t), 'db');
  writeFileSync(path, change(buildDatabase({ records })));
  truncateSync(path, LARGE);
  return path;
}

async function check(path: string): Promise<void> {
  using pages = new PageCheck(path);
  await pages.assertIntact(new Pacer());
}

test(
  'leaves the walk of an intact file to the worker',
  { skip: !isWorthWorker(LARGE) && 'needs two cores' },
  async (t) => {
    const path = writeLarge(t, RECORDS);
    const reads = t.mock.method(FileSource.prototype, 'readInto');
    await check(path);
    const readBytes = reads.mock.calls.reduce((sum, call) => sum + call.arguments[1].length, 0);
    assert.ok(readBytes < 100_000, `${readBytes} bytes`);
  },
);

test('throws the damage of a large file', async (t) => {
  await assert.rejects(check(writeLarge(t, RECORDS.toSpliced(200, 1))), { code: 'mvcc.gap' });
  const zeroed = writeLarge(t, RECORDS, (bytes) => bytes.fill(0, 50 * 4096, 51 * 4096));
  await assert.rejects(check(zeroed), { code: 'bolt.page.id' });
  const sealed = writeLarge(t, RECORDS);
  appendFileSync(sealed, new Uint8Array(32).fill(1));
  await assert.rejects(check(sealed), { code: 'backup.digest' });
});

import assert from 'node:assert/strict';
import { copyFileSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { CorruptError, type Finding } from '../../../src/errors.ts';
import { encodeMetaPage, readMetas } from '../../../src/format/bolt/meta.ts';
import { plainContext } from '../../../src/context.ts';
import { readDatabase, type Reading } from '../../../src/inspect/pages/reading.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

const FINDING: Finding = { code: 'bolt.page.id', severity: 'lossy', where: {}, message: 'torn' };

/** Simulates a commit by a server. */
function commit(path: string): void {
  const { live } = readMetas(new MemorySource(readFileSync(path)));
  const next = { ...live, page: 1 - live.page, txid: live.txid + 1n };
  writeSync(openSync(path, 'r+'), encodeMetaPage(next), 0, live.pageSize, next.page * live.pageSize);
}

test('reports damage only if the file is unchanged', async (t) => {
  const path = join(scratch(t), 'db');
  copyFileSync(fixture('bbolt/nested.db'), path);
  const findings: Finding[] = [];
  const read = <T>(run: (reading: Reading) => T): Promise<T> =>
    readDatabase(path, { report: (finding) => findings.push(finding) }, plainContext(), run);

  assert.equal(await read(({ report }) => (report(FINDING), 'result')), 'result');
  assert.deepEqual(findings.splice(0), [FINDING]);

  const writing = read(({ report }) => {
    report(FINDING);
    commit(path);
  });
  await assert.rejects(writing, { code: 'backup.changing' });
  // A read error is also attributed to the writer.
  const failing = read(() => {
    commit(path);
    throw new CorruptError('bolt.page.id', 'torn');
  });
  await assert.rejects(failing, { code: 'backup.changing' });
  assert.deepEqual(findings, []);
});

test('flushes findings when the buffer is full', async () => {
  let count = 0;
  const options = { report: () => void count++ };
  await readDatabase(fixture('bbolt/nested.db'), options, plainContext(), ({ report }) => {
    for (let i = 0; i < 5000; i++) report(FINDING);
    assert.ok(count >= 4000);
  });
  assert.equal(count, 5000);
});

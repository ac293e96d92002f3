import assert from 'node:assert/strict';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Finding } from '../../src/errors.ts';
import { type Database, openDatabase } from '../../src/store/database.ts';
import { DigestCheck } from '../../src/store/digest-check.ts';
import { replacing } from '../support/promises.ts';
import { scratch } from '../support/scratch.ts';
import { buildDatabase, put, sealed } from './database-builder.ts';

const DATABASE = buildDatabase({ records: [put(2, 'iban', { value: 'DE-1000' })] });

function open(t: TestContext, bytes: Uint8Array): Database {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, bytes);
  return openDatabase(path);
}

async function listFindings(database: Database): Promise<Finding[]> {
  using digest = new DigestCheck(database);
  const findings: Finding[] = [];
  await digest.report((finding) => void findings.push(finding));
  return findings;
}

test('accepts an intact backup, and a database without a SHA-256', async (t) => {
  for (const bytes of [sealed(DATABASE), DATABASE]) {
    using database = open(t, bytes);
    assert.deepEqual(await listFindings(database), []);
  }
});

test('throws, returns or reports a changed value', async (t) => {
  using database = open(t, replacing('DE-1000', 'DE-9000')(Buffer.from(sealed(DATABASE))));
  using digest = new DigestCheck(database);
  await assert.rejects(digest.assertGood(), { code: 'backup.digest' });
  assert.equal(await digest.matches(), false);
  assert.equal((await listFindings(database))[0]?.code, 'backup.digest');
});

test('reports a backup that cannot be read to its end', async (t) => {
  using database = open(t, sealed(DATABASE));
  truncateSync(database.path, 8192);
  assert.equal((await listFindings(database))[0]?.severity, 'lossy');
});

test('keeps a result that was there before an abort', async (t) => {
  using database = open(t, sealed(DATABASE));
  using digest = new DigestCheck(database);
  await digest.assertGood();
  assert.equal(await digest.matches(AbortSignal.abort()), true);
});

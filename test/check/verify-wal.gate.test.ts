import assert from 'node:assert/strict';
import { appendFileSync, cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { verifyWal } from '../../src/check/verify-wal.ts';
import { verify } from '../../src/check/verify.ts';
import { scratch } from '../support/scratch.ts';
import { assertLog, logFindings, plant, SEGMENT_0, unchangedTree, WITH_SNAP } from './directories.ts';

test('reports the same WAL findings as a full check', async (t) => {
  const { directory, member } = plant(t, { ...WITH_SNAP, log: { commit: 30 } });
  writeFileSync(join(member, 'wal', 'readme.txt'), 'x');
  const whole = await verify(directory);
  const alone = await unchangedTree(directory, () => verifyWal(directory));
  assert.ok(logFindings(alone).length >= 2);
  assert.deepEqual(logFindings(alone), logFindings(whole));
  assert.deepEqual(
    alone.starts,
    whole.starts.filter(({ obstacle }) => obstacle !== undefined),
  );
  assert.equal(alone.facts['consistentIndex'], 20);
  assert.deepEqual(
    alone.layers.filter(({ status }) => status !== 'skipped').map(({ layer }) => layer),
    ['WAL'],
  );
});

test('does not report server starts for a bare WAL directory', async (t) => {
  const { member } = plant(t, { log: { cutAt: 12 } });
  const directory = join(scratch(t), 'segments');
  cpSync(join(member, 'wal'), directory, { recursive: true });
  const report = await verifyWal(directory);
  assert.deepEqual([report.kind, report.verdict, report.starts], ['log directory', 'GOOD', []]);
  assert.equal(report.facts['logLastIndex'], 20);
  rmSync(join(directory, SEGMENT_0));
  const rest = await verifyWal(directory);
  assert.equal(rest.facts['logFirstIndex'], 12);
});

test('reports an unreadable database, and still checks the WAL', async (t) => {
  const { directory, member } = plant(t);
  writeFileSync(join(member, 'snap', 'db'), 'no database at all');
  const report = await verifyWal(directory);
  assertLog(report, [/^fatal .*the WAL is checked without its database, which cannot be read/]);
  assert.equal(report.verdict, (await verify(directory)).verdict);
  rmSync(join(member, 'snap', 'db'));
  assert.equal((await verifyWal(directory)).verdict, (await verify(directory)).verdict);
});

test('reports UNCHECKED for a path without a WAL', async (t) => {
  assert.equal((await verifyWal(scratch(t))).verdict, 'UNCHECKED');
  assert.equal((await verifyWal('/nonexistent')).findings[0]!.code, 'io.not-found');
});

test('reports CHANGED WHILE READ if the WAL changes during every attempt', async (t) => {
  // The WAL is long enough for the check to yield to the writer.
  const { directory, member } = plant(t, { log: { lastIndex: 60_000 }, consistentIndex: 60_000 });
  const path = join(member, 'wal', SEGMENT_0);
  let writes = 0;
  const progress = (): void => {
    writes++;
    appendFileSync(path, 'half a record');
  };
  const report = await verifyWal(directory, { progress });
  assert.equal(report.verdict, 'CHANGED WHILE READ');
  assert.equal(report.damageCount, 0);
  assert.ok(writes >= 3, `only ${writes} writes`);
});

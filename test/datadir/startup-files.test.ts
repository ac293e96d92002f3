import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { MemberPaths } from '../../src/datadir/paths.ts';
import { type MemberFiles, readMemberFiles } from '../../src/datadir/startup-files.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { buildDatabase, type DatabaseSpec, metaRows, put } from '../store/database-builder.ts';
import { databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

const appliedUpTo = (index: number | undefined): DatabaseSpec => ({
  records: [put(2, 'a')],
  buckets: { meta: metaRows({ consistent_index: index === undefined ? undefined : encodeIndex(index) }) },
});

/** Reads a member whose WAL ends at entry 12. */
async function filesOf(
  t: TestContext,
  spec: DatabaseSpec,
  wal: Parameters<SimulatedMember['directory']>[0] = {},
): Promise<MemberFiles> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const dataDir = await member.directory({ database: buildDatabase(spec), ...wal });
  const paths = {
    database: databasePath(dataDir),
    walDir: walPath(dataDir),
    snapDir: join(dataDir, 'member', 'snap'),
  };
  return await readMemberFiles(paths as MemberPaths, new Pacer());
}

test('an entry of the WAL is committed if the WAL says so, or the database has applied it', async (t) => {
  for (const [applied, expected] of [
    [5, 8],
    [10, 10],
    [14, 12],
  ]) {
    const { committed, cut } = await filesOf(t, appliedUpTo(applied), { commit: 8 });
    assert.deepEqual([committed, cut], [expected, undefined]);
  }
});

test('starts from a snapshot that the database has reached, and refuses a WAL that begins later', async (t) => {
  const { snap, wal, last } = await filesOf(t, appliedUpTo(10), { firstIndex: 6, cuts: [9] });
  assert.deepEqual([snap?.index, wal.firstIndex, last.index], [6, 6, 9]);
  assert.equal((await filesOf(t, appliedUpTo(6), { firstIndex: 6 })).snap?.index, 6);
  await assert.rejects(filesOf(t, appliedUpTo(4), { firstIndex: 6 }), { code: 'log.start' });
});

test('refuses a database that has lost its keys or its consistent index', async (t) => {
  await assert.rejects(filesOf(t, { buckets: { key: undefined } }), { code: 'schema.bucket' });
  await assert.rejects(filesOf(t, appliedUpTo(undefined)), { code: 'schema.meta' });
});

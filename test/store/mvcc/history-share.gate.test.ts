/** Restores backups that are mostly history, and checks which records the result keeps. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { plainContext } from '../../../src/context.ts';
import type { RestoreRequest } from '../../../src/commands/restore/request.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { saveSnapshot } from '../../../src/commands/save/stopped-member.ts';
import { grant, put, remove, type Request } from '../apply/state-machine.ts';
import { sealed } from '../database-builder.ts';
import { identityOf, liveAt, versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, SimulatedMember } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

const round = (value: string, count = 40): Request[] =>
  Array.from({ length: count }, (_, i) => put(`key${i}`, value.padEnd(100, '.')));
const UPDATES = [
  grant(1n),
  ...['a', 'b', 'c', 'd'].flatMap((value) => round(value)),
  remove('key1'),
  put('key2', 'v', 1n),
];

async function backupOf(t: TestContext, writes: readonly Request[]): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(...writes);
  const path = join(scratch(t), 'b.db');
  writeFileSync(path, sealed(await member.commit()));
  return path;
}

/** Asserts that the result has the live records of the backup. Returns the number of records that were left out. */
async function omittedBy(
  t: TestContext,
  backup: string,
  options: Partial<RestoreRequest> = {},
): Promise<number> {
  const dataDir = join(scratch(t), 'data');
  const { omittedCount } = await restoreSnapshot(
    backup,
    { target: { dataDir }, bump: 1000, ...options },
    plainContext(),
  );
  const [before, after] = [backup, databasePath(dataDir)].map((path) =>
    versionsIn(readFileSync(path)).filter(({ key }) => key.length > 0),
  );
  const liveOf = (versions: typeof before): string[] =>
    [...liveAt(versions!).values()].map(identityOf).sort();
  assert.deepEqual(liveOf(after), liveOf(before));
  assert.equal(after!.length, before!.length - omittedCount);
  assert.equal((await verify(dataDir)).verdict, 'GOOD');
  return omittedCount;
}

test('writes only the newest record of each live key', async (t) => {
  assert.equal(await omittedBy(t, await backupOf(t, UPDATES)), 162 - 39);
});

test('keeps every record without a bump, for etcdutl, with the layout, and if little is history', async (t) => {
  const backup = await backupOf(t, UPDATES);
  for (const options of [{ bump: 0 }, { isCompatible: true }, { layout: 'preserved' }] as const)
    assert.equal(await omittedBy(t, backup, options), 0);
  for (const writes of [
    [...round('a'), ...round('b', 10)],
    [...UPDATES, compact(150)],
  ])
    assert.equal(await omittedBy(t, await backupOf(t, writes)), 0);
});

test('writes the same rows from a directory as from its backup, also after an earlier bump', async (t) => {
  const restore = async (path: string, bump: number): Promise<object> => {
    const dataDir = join(scratch(t), 'data');
    const options = { target: { dataDir }, bump, initialClusterToken: 'same' };
    const { hash, recordCount, omittedCount } = await restoreSnapshot(path, options, plainContext());
    return { hash, recordCount, omittedCount };
  };
  const member = await SimulatedMember.start(t);
  member.apply(...UPDATES);
  const bumped = join(scratch(t), 'bumped');
  const withHistory = { target: { dataDir: bumped }, bump: 1000, layout: 'preserved' } as const;
  await restoreSnapshot(await backupOf(t, UPDATES), withHistory, plainContext());
  for (const dataDir of [await member.directory(), bumped]) {
    const output = join(scratch(t), 'saved.db');
    await saveSnapshot({ dataDir, output }, plainContext());
    for (const bump of [0, 1000]) assert.deepEqual(await restore(dataDir, bump), await restore(output, bump));
  }
});

test('loses no key if all hashes collide', async (t) => {
  // Two keys of one transaction, whose versions look like those of one key after the compaction.
  const both: Request = { txn: { success: ['a', 'b'].map((key) => ({ requestPut: put(key).put })) } };
  const updates = Array.from({ length: 100 }, () => put('b', '.'.repeat(100)));
  const backups = [await backupOf(t, UPDATES), await backupOf(t, [both, put('b'), compact(3), ...updates])];
  for (const backup of backups) assert.ok((await omittedBy(t, backup)) > 0);
  t.mock.method(Math, 'imul', () => 0);
  for (const backup of backups) assert.equal(await omittedBy(t, backup), 0);
});

test('names an object that zeros have overwritten, with and without the history', async (t) => {
  const backup = await backupOf(t, [...UPDATES, put('/registry/pods/a/b', `{${'\0'.repeat(16)}`)]);
  for (const bump of [0, 1000]) {
    const { warnings } = await restoreSnapshot(
      backup,
      { target: { dataDir: join(scratch(t), 'data') }, bump },
      plainContext(),
    );
    assert.match(warnings.join(), /"\/registry\/pods\/a\/b" is partly overwritten with zeros/);
  }
});

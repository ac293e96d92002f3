import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { VerifyReport } from '../../src/check/report.ts';
import { receivedName } from '../../src/format/snap/file.ts';
import { Random } from '../support/mutate.ts';
import { databasePath, SimulatedMember } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';
import { assertLog, verifyDirectory } from './directories.ts';

/** Verifies a member whose database is at entry 12, beside a raft snapshot at entry 22 and a received database. */
async function verifyWith(
  t: TestContext,
  choose: (files: { older: Buffer; newer: Buffer }) => Uint8Array,
): Promise<VerifyReport> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const older = await member.commit();
  member.apply(...puts(10));
  const newer = await member.commit();
  const dataDir = await member.directory({ database: older, firstIndex: 22 });
  writeFileSync(join(dirname(databasePath(dataDir)), receivedName(22)), choose({ older, newer }));
  return verifyDirectory(dataDir);
}

test('accepts a received database that reaches its snapshot', async (t) => {
  const report = await verifyWith(t, ({ newer }) => newer);
  assert.equal(report.next.step?.kind, 'start');
  assert.equal(report.bytes.find(({ what }) => what === receivedName(22))?.status, 'checked');
});

test('database-copied-to-snap-db: rejects a copy of the older database', async (t) => {
  const report = await verifyWith(t, ({ older }) => older);
  assertLog(report, [/no server can start: \w+\.snap\.db only reaches entry 12, but the snapshot is at 22/]);
  assert.equal(report.verdict, 'DAMAGED');
});

test('rejects a received database that is random, empty or cut off', async (t) => {
  const contents = [
    () => new Random(1).bytes(20480),
    () => new Uint8Array(),
    ({ newer }: { newer: Buffer }) => newer.subarray(0, 8192),
  ];
  for (const content of contents) assertLog(await verifyWith(t, content), [/\.snap\.db is damaged: /]);
});

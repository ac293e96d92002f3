/** Saves the state of a simulated member, and compares it with a database. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { type SavedMember, saveSnapshot } from '../../src/commands/save/stopped-member.ts';
import { unchangedTree } from '../check/directories.ts';
import { contentOf, SimulatedMember } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

export const PAGE_SIZE = 4096;

/** Returns a member with two commits: the older one at entry 22, the newer one at entry 32. */
export async function twoCommits(
  t: TestContext,
): Promise<{ member: SimulatedMember; older: Buffer; newer: Buffer }> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(20));
  const older = await member.commit();
  member.apply(...puts(10));
  return { member, older, newer: await member.commit() };
}

export function save(dataDir: string, acceptLoss = false): Promise<SavedMember> {
  return unchangedTree(dataDir, () =>
    saveSnapshot({ dataDir, output: `${dataDir}.db`, acceptLoss }, plainContext()),
  );
}

export async function assertRecovers(
  dataDir: string,
  base: SavedMember['replay']['baseKind'],
  expected: Buffer,
): Promise<void> {
  const report = await save(dataDir);
  assert.equal(report.replay.baseKind, base);
  assert.equal(report.warnings.length, base === 'received database' ? 0 : 1, report.warnings.join('\n'));
  assert.deepEqual(contentOf(readFileSync(report.output)), contentOf(expected));
}

export const zeroPage = (file: Buffer, id: number): Buffer =>
  Buffer.from(file).fill(0, id * PAGE_SIZE, (id + 1) * PAGE_SIZE);

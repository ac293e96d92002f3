/** A client can store a value that looks like pages of the database, and can guess their ids. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { MemorySource } from '../../../../src/base/fs/source.ts';
import { BoltFile } from '../../../../src/format/bolt/file.ts';
import { plainContext } from '../../../../src/context.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { BoltView } from '../../../../src/store/backend/bolt-view.ts';
import { put } from '../../../store/apply/state-machine.ts';
import { text } from '../../../store/database-builder.ts';
import { liveAt, versionsIn } from '../../../support/recovery-truth.ts';
import { scratch } from '../../../support/scratch.ts';
import { SimulatedMember, UNSYNCED_DISK } from '../../../support/simulated-member.ts';
import { puts } from '../../../support/workloads.ts';

const PAGE_SIZE = 4096;
const FILLER = '#';

const pageOf = (file: Buffer, id: number): Buffer => file.subarray(id * PAGE_SIZE, (id + 1) * PAGE_SIZE);
const idOf = (file: Buffer, content: string): number => Math.floor(file.indexOf(content) / PAGE_SIZE);
const boltOf = (file: Buffer): BoltFile => new BoltFile(new MemorySource(file));

/** Returns a database with a value that holds a leaf and the root page of a later state. */
async function forgedDatabase(t: TestContext): Promise<Buffer> {
  const other = await SimulatedMember.start(t);
  other.apply(...puts(400), put('admin'), { authUserAdd: { name: 'intruder', hashedPassword: 'eA==' } });
  const template = await other.commit();

  const member = await SimulatedMember.start(t);
  member.apply(...puts(150), { put: { key: text('guest'), value: text(FILLER.repeat(5 * PAGE_SIZE)) } });
  member.apply(...puts(150));
  const file = await member.commit();
  const first = idOf(file, FILLER.repeat(PAGE_SIZE)) + 1;
  for (const [i, id] of [idOf(template, 'admin'), boltOf(template).live.root].entries()) {
    pageOf(template, id).copy(pageOf(file, first + i));
    pageOf(file, first + i).writeBigUInt64LE(BigInt(first + i));
  }
  return file;
}

const LOST_PAGES: Record<string, (bolt: BoltFile) => number[]> = {
  'both meta pages': () => [0, 1],
  'the root page': ({ live }) => [live.root],
  'the branch of the records': (bolt) => [bolt.bucket('key')!.root],
};

describe('takes no record and no user from a value', () => {
  for (const [name, idsOf] of Object.entries(LOST_PAGES))
    test(`after the loss of ${name}`, async (t) => {
      const file = await forgedDatabase(t);
      for (const id of idsOf(boltOf(file))) pageOf(file, id).fill(0);
      const [input, output] = [join(scratch(t), 'db'), join(scratch(t), 'rescued.db')];
      writeFileSync(input, file);
      await recover([input], { output }, plainContext({ disk: UNSYNCED_DISK }));
      const result = readFileSync(output);
      const keys = liveAt(versionsIn(result));
      assert.deepEqual([keys.has('admin'), keys.has('guest'), keys.size], [false, true, 151]);
      assert.deepEqual([...new BoltView(new MemorySource(result)).scan('authUsers')], []);
    });
});

import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { put } from '../../store/apply/state-machine.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

describe('for a wrong version of a key below the compaction, beside a purged WAL', () => {
  async function directories(t: TestContext): Promise<Record<'unlinked' | 'linked' | 'damaged', string>> {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(5));
    const database = await member.commit();
    member.apply(...puts(20));
    const firstIndex = member.lastIndex - 5;
    const linked = await member.directory({ firstIndex });
    const unlinked = await member.directory({ firstIndex, database });
    member.apply(put('k0', 'again'));
    const position = encodeRevision(member.revision, 0);
    member.apply(put('other'), compact(member.revision + 1), put('last'));
    const record = keyValue.decode(member.backend.get('key', position)!);
    member.backend.put('key', position, keyValue.encode({ ...record, version: record.version + 4 }));
    await member.commit();
    member.apply(put('one more', 'commit'));
    return { unlinked, linked, damaged: await member.directory({ firstIndex }) };
  }

  for (const hasOlderCopy of [false, true]) {
    test(`names the key with an earlier copy${hasOlderCopy ? ', and one that the WAL does not reach' : ''}`, async (t) => {
      const { unlinked, linked, damaged } = await directories(t);
      const inputs = [damaged, linked, ...(hasOlderCopy ? [unlinked] : [])];
      const { verdict, losses } = await recover(inputs, {}, plainContext());
      assert.equal(verdict, 'PARTIAL');
      assert.match(losses.map(({ message }) => message).join(), /leads to other records of 1 key/);
    });
  }
});

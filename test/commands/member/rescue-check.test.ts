import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareOldData } from '../../../src/commands/member/rescue-check.ts';
import { plainContext } from '../../../src/context.ts';
import { put } from '../../store/apply/state-machine.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { peerUrlOf, startMember } from './three-hosts.ts';

const SOURCE = { clusterId: 'c2', members: [], term: 2, index: 3, revision: 2, hostname: 'h2', paths: [] };

test('names the members of an input that shares no peer URL with the old data', async (t) => {
  const dataDir = await (await startMember(t, 1)).directory();
  const compare = async (peerUrl: string): Promise<string> => {
    const source = { ...SOURCE, isRescue: false, members: [{ id: '9', name: 'b', peerUrls: [peerUrl] }] };
    return (
      await compareOldData({ dataDir }, { source, refusal: { start: '', override: '' } }, plainContext())
    ).join();
  };
  assert.match(
    await compare(peerUrlOf(9)),
    /whose input has only members at other URLs \(b\); they are given up/,
  );
  assert.match(await compare(peerUrlOf(2)), /than the restore; they are given up/);
});

test('keys of another history refuse a rescue, and give a warning for a backup', async (t) => {
  const member = await SimulatedMember.start(t);
  const compare = async (isRescue: boolean): Promise<string[]> =>
    compareOldData(
      { dataDir: await member.directory() },
      { source: { ...SOURCE, isRescue }, refusal: { start: '', override: '' } },
      plainContext(),
    );
  assert.deepEqual(await compare(true), []);
  member.apply(put('a'));
  await assert.rejects(compare(true), { code: 'member.refused' });
  assert.match((await compare(false)).join(), /another history .* they are given up/);
});

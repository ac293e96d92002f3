import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import {
  findLastWrite,
  type LastWrite,
  placeLastWrite,
  type WritePlace,
} from '../../src/check/last-write.ts';
import { examineWal } from '../../src/check/later-writes.ts';
import type { EffectiveWal } from '../../src/datadir/effective-wal.ts';
import { put } from '../store/apply/state-machine.ts';
import { SimulatedMember, walPath } from '../support/simulated-member.ts';
import { compact, puts } from '../support/workloads.ts';

async function walOf(
  member: SimulatedMember,
  options: Parameters<SimulatedMember['directory']>[0] = {},
): Promise<EffectiveWal> {
  return (await examineWal(walPath(await member.directory(options)), new Pacer()))!.wal;
}

test('finds the last write, and the last committed request only before an uncommitted write', async (t) => {
  const member = await SimulatedMember.start(t);
  assert.equal(findLastWrite(await walOf(member), 0)?.index, 2);
  member.apply(...puts(3), compact(2));
  member.append(new Uint8Array());
  for (const [commit, appliedIndex, expected] of [
    [5, 0, undefined],
    [3, 5, undefined],
    [4, 3, 4],
    [3, 4, 4],
  ] as const) {
    const { index, committed } = findLastWrite(await walOf(member, { commit }), appliedIndex)!;
    assert.deepEqual([index, committed?.index], [5, expected]);
  }
});

test('a write is kept only if the state has it, or a later leader has overwritten it', async (t) => {
  const member = await SimulatedMember.start(t);
  const applyWrite = async (key: string): Promise<LastWrite> => {
    member.apply(put(key));
    return findLastWrite(await walOf(member), 0)!;
  };
  const [third, fourth, fifth] = [await applyWrite('a'), await applyWrite('b'), await applyWrite('c')];
  const wal = await walOf(member, { firstIndex: 4 });
  const other = { ...fifth, digest: fifth.digest + 1 };
  const rows: Array<[string, LastWrite, [term: number | undefined, index: number], WritePlace]> = [
    ['the last entry', fifth, [2, 5], 'kept'],
    ['an earlier entry', fourth, [2, 5], 'kept'],
    ['the next entry', fifth, [2, 4], 'ahead'],
    ['the next entry of a state without a term', fifth, [undefined, 4], 'ahead'],
    ['a later term', { ...fourth, term: 3 }, [2, 5], 'ahead'],
    ['a purged entry', third, [2, 5], 'unknown'],
    ['another request', other, [2, 5], 'foreign'],
    ['an uncommitted request of the same term', { ...other, committed: fourth }, [2, 5], 'foreign'],
    ['an overwritten request', { ...other, committed: fourth }, [3, 5], 'kept'],
    ['an overwritten request of another history', { ...other, committed: other }, [3, 5], 'foreign'],
    ['an overwritten request after a purged one', { ...other, committed: third }, [3, 5], 'unknown'],
    ['a committed request beyond a later term', fifth, [3, 4], 'foreign'],
  ];
  for (const [what, write, [term, index], expected] of rows)
    assert.equal(placeLastWrite(write, { term, index }, wal), expected, what);
  assert.equal(placeLastWrite(fifth, { term: 2, index: 5 }, undefined), 'unknown');
});

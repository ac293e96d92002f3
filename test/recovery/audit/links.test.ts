import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { put } from '../../store/apply/state-machine.ts';
import { appendTo, endOf } from '../../support/member-copy.ts';
import { SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

const empty = (term: number) => ({ term, type: ENTRY_TYPE.normal, data: new Uint8Array() });
const write = (term: number) => ({
  ...empty(term),
  data: internalRaftRequest.encode(put(`of term ${term}`)),
});
const forced = (nodeId: bigint) => ({
  term: 2,
  type: ENTRY_TYPE.confChange,
  data: confChange.encode({ type: CONF_CHANGE_TYPE.removeNode, nodeId }),
});

/** The entries that replace a tail of term 2. The first one is lost. */
const REPLACEMENTS = {
  'a new leader': [empty(3), write(3)],
  'two leaders': [empty(3), empty(4), write(4)],
  '--force-new-cluster': [forced(7n), forced(8n), empty(3), write(3)],
};
const DAMAGE: Record<string, (bytes: Buffer, start: number) => unknown> = {
  'a flipped bit': (bytes, start) => (bytes[start + 11]! ^= 1),
  'a zeroed length': (bytes, start) => bytes.fill(0, start, start + 8),
};

describe('does not apply a replaced entry with exit code 0', () => {
  for (const [cause, entries] of Object.entries(REPLACEMENTS))
    for (const [name, damage] of Object.entries(DAMAGE))
      for (const tailCount of [1, 3])
        test(`after ${cause} has replaced ${tailCount}, with ${name}`, async (t) => {
          const member = await SimulatedMember.start(t);
          member.apply(...puts(3));
          const [dataDir, commit] = [await member.directory(), member.lastIndex];
          for (let i = 1; i <= tailCount; i++)
            appendTo(dataDir, (writer) => writer.entry({ ...write(2), index: commit + i }));
          const { file, offset } = endOf(walPath(dataDir));
          appendTo(dataDir, (writer) => {
            for (const [i, entry] of entries.entries()) writer.entry({ ...entry, index: commit + 1 + i });
            writer.state({ term: entries.at(-1)!.term, vote: 0n, commit: commit + entries.length });
          });
          const bytes = readFileSync(file);
          damage(bytes, offset);
          writeFileSync(file, bytes);
          for (const keepTail of [false, true])
            assert.equal((await recover([dataDir], { keepTail }, plainContext())).verdict, 'PARTIAL');
        });
});

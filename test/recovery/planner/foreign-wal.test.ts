import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import type { ReadableInputs } from '../../../src/recovery/planner/bases.ts';
import { findForeignWal } from '../../../src/recovery/planner/foreign-wal.ts';
import { CONF_CHANGE_TYPE } from '../../../src/format/proto/raftpb.ts';
import { changeAt, literalMember, memberWithId } from '../../datadir/literal-member.ts';

interface Tree {
  memberId: bigint;
  revision: number;
  /** Whether the file lies in the directory of the WAL. */
  isOwn?: boolean;
  voters?: bigint[];
}

/** Returns whether databases at entry 20 are refused beside a WAL of member 1. */
async function isRefused(trees: Tree[], over: object): Promise<boolean> {
  const reader = { metadata: { nodeId: 1n, clusterId: 5n } };
  const input = {
    path: 'wal',
    wal: {
      reader,
      cluster: { events: [] },
      records: [],
      termAt: () => undefined,
      segments: [{ path: 'wal/0' }],
      ...over,
    },
  };
  const databases = trees.map(({ memberId, revision, isOwn, voters = [memberId] }) => {
    const { schema } = literalMember({ schema: { members: [memberWithId(memberId)] } });
    const live = {
      schema: { ...schema, confState: { voters } },
      index: 20,
      revision,
      isOpenEnded: false,
      damaged: new Set(),
    };
    return { name: 'db', live, member: isOwn ? { wal: input } : undefined };
  });
  const inputs = { databases, wals: [input], pacer: new Pacer() } as unknown as ReadableInputs;
  return (await findForeignWal(inputs))?.code === 'agreement.cluster';
}

test('refuses a database that does not list the member of the WAL, unless it can precede that member', async () => {
  const foreign = { memberId: 2n, revision: 5 };
  const own = { memberId: 1n, revision: 5, isOwn: true };
  const purged = { whyIncomplete: 'purged' };
  const restored = { whyIncomplete: 'restored', isRestored: true };
  const joinedAt = (index: number): object => ({
    cluster: { events: [changeAt(index, CONF_CHANGE_TYPE.addNode, 1n)] },
  });
  const votersAt = (index: number): object => ({
    records: [{ index, term: 2, confState: { voters: [1n, 2n] } }],
  });
  const rows: Array<[string, Tree[], object, boolean]> = [
    ['its own database', [own], {}, false],
    ['a foreign database in its place', [{ ...foreign, isOwn: true }], purged, true],
    ['stale member rows', [{ ...foreign, isOwn: true, voters: [1n] }], purged, false],
    ['a backup beside a purged WAL', [foreign], purged, true],
    ['a backup beside a restored WAL', [foreign], restored, false],
    ['a backup before the addition', [foreign], joinedAt(21), false],
    ['a backup after the addition', [foreign], joinedAt(20), true],
    ['a backup of a later peer', [foreign], votersAt(21), false],
    ['a backup before the own database', [own, foreign], purged, false],
    ['the same beside a complete WAL', [own, foreign], {}, true],
    ['a backup after the own database', [own, { ...foreign, revision: 6 }], purged, true],
    ['a backup before one of the member', [{ ...own, isOwn: false }, foreign], purged, false],
    [
      'a backup after one of the member',
      [
        { ...own, isOwn: false },
        { ...foreign, revision: 6 },
      ],
      purged,
      true,
    ],
  ];
  for (const [what, trees, wal, expected] of rows) assert.equal(await isRefused(trees, wal), expected, what);
});

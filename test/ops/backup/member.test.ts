import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/input/context.ts';
import { chooseMembers } from '../../../src/ops/backup/member.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { type BackupSource, startBackupSource } from '../../support/backup-source.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { HANG_MS } from '../../support/tier.ts';

/** The ids of the members that were chosen, and of those that have sent a hash. */
interface Outcome {
  chosen: bigint[];
  hashed: bigint[];
  isDisputed: boolean;
}

async function choose(t: TestContext, states: Array<Partial<BackupSource>>): Promise<Outcome> {
  const hashed: bigint[] = [];
  const others: BackupSource[] = [];
  for (const state of states) {
    const memberId = BigInt(others.length + 1);
    others.push(
      await startBackupSource(t, { memberId, others, beforeHashing: () => hashed.push(memberId), ...state }),
    );
  }
  const server = { endpoint: others[0]!.endpoint, dialTimeoutMs: HANG_MS };
  const { members, dispute } = await chooseMembers(server, plainContext({ disk: hastyDisk() }));
  return { chosen: members.map(({ memberId }) => memberId), hashed, isDisputed: dispute !== undefined };
}

function timeOut(): never {
  throw new RpcError(STATUS.deadlineExceeded, 'context deadline exceeded');
}

const CASES: Array<[string, Array<Partial<BackupSource>>, Partial<Outcome>]> = [
  ['asks for the hashes if a member is spare', [{}, {}, {}], { chosen: [1n, 2n, 3n], hashed: [1n, 2n, 3n] }],
  ['compares backups if a member is down', [{}, {}, { leader: 0n }], {}],
  ['compares backups in a cluster of two', [{}, {}], {}],
  ['finds other data in those backups', [{}, { firstKey: 'c' }], { isDisputed: true }],
  [
    'asks for no hash after one has timed out',
    [{}, { beforeHashing: timeOut }, {}],
    { chosen: [1n, 3n], hashed: [1n] },
  ],
  ['takes the peers of a member without a leader', [{ leader: 0n }, {}, {}], { chosen: [2n, 3n] }],
];
for (const [title, states, outcome] of CASES)
  test(title, async (t) => {
    assert.deepEqual(await choose(t, states), {
      chosen: [1n, 2n],
      hashed: [],
      isDisputed: false,
      ...outcome,
    });
  });

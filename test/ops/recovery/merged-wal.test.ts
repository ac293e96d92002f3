/** The rules that decide whether a recovery applies an entry above the commit index of every WAL. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { formatSegmentName } from '../../../src/format/wal/name.ts';
import { SegmentWriter } from '../../../src/format/wal/writer.ts';
import { plainContext, recover } from '../../../src/index.ts';
import { runProgram } from '../../cli/program.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MEMBER } from '../../store/database-builder.ts';
import { liveAt, versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, UNSYNCED_DISK } from '../../support/simulated-member.ts';

/** Member ids start at 1, and the learners follow the voters. */
interface Cluster {
  voterCount: number;
  learnerCount?: number;
}

const TERM = 2;
const REQUESTS: Request[] = [
  { clusterVersionSet: { ver: '3.6.0' } },
  put('committed', 'v'),
  put('tail', 'v'),
];
const APPLIED = { keys: ['committed', 'tail'], losses: [] };
const SKIPPED = { keys: ['committed'], losses: ['uncommitted'] };

/** Writes the WAL of a member and returns its directory. Only the last entry is above the commit index. */
function writeWal(t: TestContext, { voterCount, learnerCount = 0 }: Cluster, memberId: number): string {
  const additions = Array.from({ length: voterCount + learnerCount }, (_, i) => {
    const id = BigInt(i + 1);
    const isLearner = id > voterCount;
    const member = { ...MEMBER, id, isLearner, name: `m${id}`, peerUrls: [`http://10.0.0.${id}:2380`] };
    const type = isLearner ? CONF_CHANGE_TYPE.addLearnerNode : CONF_CHANGE_TYPE.addNode;
    const data = confChange.encode({ type, nodeId: id, context: encodeMember(member) });
    return { type: ENTRY_TYPE.confChange, data };
  });
  const requests = REQUESTS.map((request) => ({
    type: ENTRY_TYPE.normal,
    data: internalRaftRequest.encode({ header: { id: 1n }, ...request }),
  }));
  const entries = [...additions, ...requests];

  const walDir = join(scratch(t), 'wal');
  mkdirSync(walDir);
  const path = join(walDir, formatSegmentName({ sequence: 0, index: 0 }));
  const writer = SegmentWriter.create(UNSYNCED_DISK, path, {
    zeros: 'write',
    preallocateBytes: 1 << 16,
    crc: 0,
  });
  writer.metadata({ nodeId: BigInt(memberId), clusterId: 99n });
  writer.snapshot({ index: 0, term: 0 });
  for (const [i, entry] of entries.entries()) writer.entry({ ...entry, index: i + 1, term: TERM });
  writer.state({ term: TERM, vote: 1n, commit: entries.length - 1 });
  writer.close();
  return walDir;
}

const keysIn = (backup: string): string[] => [...liveAt(versionsIn(readFileSync(backup))).keys()];

/** Recovers from the WALs of the given members. Returns the keys of the backup and the kinds of the losses. */
async function recoverFrom(
  t: TestContext,
  cluster: Cluster,
  memberIds: number[],
): Promise<{ keys: string[]; losses: string[] }> {
  const inputs = memberIds.map((id) => writeWal(t, cluster, id));
  const output = join(scratch(t), 'rescued.db');
  const { losses } = await recover(inputs, { output }, plainContext({ disk: UNSYNCED_DISK }));
  return { keys: keysIn(output), losses: losses.map(({ kind }) => kind) };
}

test('applies an uncommitted entry only with --keep-tail', (t) => {
  const walDir = writeWal(t, { voterCount: 3 }, 1);
  const folder = scratch(t);

  const plain = runProgram(['recover', walDir, '-o', join(folder, 'plain.db')]);
  assert.deepEqual([plain.exitCode, keysIn(join(folder, 'plain.db'))], [3, SKIPPED.keys]);
  assert.match(plain.stdout, /--keep-tail/);

  const kept = runProgram(['recover', walDir, '-o', join(folder, 'kept.db'), '--keep-tail']);
  assert.deepEqual([kept.exitCode, keysIn(join(folder, 'kept.db'))], [0, APPLIED.keys]);
});

test('applies an entry that more than half of the voters hold', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 1 }, [1]), APPLIED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 3 }, [1, 3]), APPLIED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 4 }, [1, 2, 4]), APPLIED);
});

test('skips an entry that at most half of the voters hold', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 2 }, [1]), SKIPPED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 3 }, [1]), SKIPPED);
  assert.deepEqual(await recoverFrom(t, { voterCount: 4 }, [1, 2]), SKIPPED);
});

test('counts two copies of one WAL as one voter', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 3 }, [1, 1]), SKIPPED);
});

test('does not count learners towards a majority', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 2, learnerCount: 1 }, [1, 3]), SKIPPED);
});

test('does not need learners for a majority', async (t) => {
  assert.deepEqual(await recoverFrom(t, { voterCount: 3, learnerCount: 1 }, [1, 2]), APPLIED);
});

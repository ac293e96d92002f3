// Runs `compare` on members of a real cluster that stopped at different times, then with one member modified.
// @needs etcd
import assert from 'node:assert/strict';
import { closeSync, cpSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openFile } from '../../src/base/fs/source.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { plainContext } from '../../src/context.ts';
import { compareMembers } from '../../src/commands/compare/compare.ts';
import type { CompareReport } from '../../src/commands/compare/result.ts';
import { RecordView } from '../../src/store/mvcc/record.ts';
import { latin1 } from '../support/bolt-spec.ts';
import { scratch } from '../support/scratch.ts';
import { ask, compactPhysically, hashKv, runLoad, skipReason, startCluster } from './etcd.ts';

const order = ({ ranking }: CompareReport): string[] => ranking.map(({ member }) => member.name);

/** Returns the file offset of the value that `key` had at `revision`. */
function placeOf(path: string, key: string, revision: number): number {
  const source = openFile(path);
  try {
    const bolt = new BoltFile(source);
    const leaves = bolt.leaves(bolt.bucket('key')!);
    const record = new RecordView();
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      for (let i = 0; i < leaf.count; i++) {
        const start = leaf.keyStart(i) + leaf.keySize(i);
        record.decodeRevision(leaf.bytes, leaf.keyStart(i), leaf.keySize(i));
        record.decodeValue(leaf.bytes, start, start + leaf.valueSize(i));
        const found = latin1(leaf.bytes.subarray(record.keyStart, record.keyEnd));
        if (record.main === revision && found === key) return leaf.fileOffset(record.valueStart);
      }
    }
  } finally {
    source.close();
  }
  return assert.fail(`${key} was not written at ${revision}`);
}

function overwrite(path: string, offset: number, text: string): void {
  const fd = openSync(path, 'r+');
  writeSync(fd, text, offset);
  closeSync(fd);
}

test('compares three members of a cluster', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  const names = ['a', 'b', 'c'];
  const dirs = names.map((name) => join(folder, name));
  const servers = await startCluster(
    '3.6',
    names.map((name, i) => ({ name, dataDir: dirs[i]!, unsafeNoFsync: true })),
  );
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  const [a, b, c] = servers as [(typeof servers)[0], (typeof servers)[0], (typeof servers)[0]];

  await runLoad(a, { kind: 'mixed', operations: 300, seed: 3, compact: true, users: false });
  await ask(a, ['put', 'changed/later', 'the value that all have']);
  // A member hashes only applied entries. After it serves a read, it has applied all of them.
  await ask(c, ['get', 'changed/later']);
  const { header } = await hashKv(c);
  await c.stop();
  // Only two members receive these writes and the compaction.
  await runLoad(b, {
    kind: 'mixed',
    operations: 100,
    seed: 4,
    prefix: 'more/',
    compact: false,
    users: false,
  });
  await compactPhysically(a, header.revision - 5);
  const served = await hashKv(a, header.revision);
  await b.stop();
  await a.kill();

  const report = await compareMembers(dirs, plainContext());
  assert.deepEqual(
    report.members.map(({ damage }) => damage),
    [undefined, undefined, undefined],
  );
  const { agreement, completeness } = report;
  assert.equal(agreement?.groups.length, 1);
  assert.equal(agreement.groups[0]!.members.length, 3);
  assert.equal(agreement.revision, header.revision);
  assert.equal(agreement.isAsServed, false, 'one of them was never told of the compaction');
  assert.equal(agreement.groups[0]!.hash, served.hash);
  assert.equal(order(report)[2], 'c');
  assert.equal(completeness?.isComplete, true);

  // No checksum covers a value, so only the comparison with other members detects this change.
  const changed = join(folder, 'changed');
  cpSync(dirs[1]!, changed, { recursive: true });
  const database = join(changed, 'member', 'snap', 'db');
  overwrite(database, placeOf(database, 'changed/later', header.revision), 'T');
  const found = await compareMembers([changed, dirs[0]!, dirs[2]!], plainContext());
  assert.deepEqual(order(found), ['a', 'c', 'b']);
  const [{ member, divergence }] = found.divergences as [CompareReport['divergences'][0]];
  assert.equal(member.path, changed);
  assert.equal(divergence.revision, header.revision);
  assert.deepEqual(
    divergence.keys.map(({ key }) => key),
    ['changed/later'],
  );

  const damaged = join(folder, 'damaged');
  cpSync(dirs[0]!, damaged, { recursive: true });
  const broken = join(damaged, 'member', 'snap', 'db');
  const source = openFile(broken);
  const { root, pageSize } = new BoltFile(source).live;
  source.close();
  overwrite(broken, root * pageSize + 8, '\xff');
  const last = await compareMembers([damaged, dirs[1]!, dirs[2]!], plainContext());
  assert.equal(last.ranking[2]!.member.path, damaged);
  assert.equal(last.completeness?.isComplete, true, 'two of three voters are sound');
});

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { formatSnapName, receivedName } from '../../src/format/snap/file.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import { snapFile } from '../check/directories.ts';
import { put } from '../store/apply/state-machine.ts';
import { MEMBER } from '../store/database-builder.ts';
import { runCommand } from '../support/command.ts';
import { appendTo } from '../support/member-copy.ts';
import { contentOf, databasePath, walPath } from '../support/simulated-member.ts';
import { assertRecovers, save, twoCommits, zeroPage } from './saved-members.ts';

test('unwritten-root-page: uses the older meta page, also beside a purged WAL', async (t) => {
  const { member, newer } = await twoCommits(t);
  const database = zeroPage(newer, new BoltFile(new MemorySource(newer)).live.root);
  await assertRecovers(await member.directory({ database }), 'older meta page', newer);
  await assertRecovers(await member.directory({ database, firstIndex: 20 }), 'older meta page', newer);
  await assert.rejects(save(await member.directory({ database, firstIndex: 25 })), { code: 'bolt.page.id' });
});

test('uses a received database that has not replaced the old one yet', async (t) => {
  const { member, older, newer } = await twoCommits(t);
  member.apply(put('after'));
  const dataDir = await member.directory({ database: older, firstIndex: 33 });
  writeFileSync(join(dirname(databasePath(dataDir)), receivedName(32)), newer);
  await assertRecovers(dataDir, 'received database', await member.commit());
});

test('skips a damaged entry only if the database has applied it', async (t) => {
  const { member, older, newer } = await twoCommits(t);
  const damagedUpTo = async (cut: number, value: string): Promise<string> => {
    const dataDir = await member.directory({ database: older, cuts: [cut] });
    const { path } = listSegments(walPath(dataDir)).segments[0]!;
    const segment = readFileSync(path);
    segment[segment.lastIndexOf(value)]! ^= 1;
    writeFileSync(path, segment);
    return dataDir;
  };
  await assertRecovers(await damagedUpTo(23, 'v5'), 'database', newer);
  const { output } = await save(await damagedUpTo(24, 'v5'));
  assert.deepEqual(contentOf(readFileSync(output)), contentOf(newer));
  // Entry 23 writes `v0` again.
  await assert.rejects(save(await damagedUpTo(24, 'v0')), { code: 'wal.record.crc' });
});

test('does not replace a database with the state of a shorter WAL', async (t) => {
  const { member } = await twoCommits(t);
  const dataDir = await member.directory({ lastIndex: 25 });
  await assert.rejects(save(dataDir), { code: 'log.tail' });
  const { verdict, revision } = await recover([dataDir], {}, plainContext());
  assert.deepEqual([verdict, revision], ['PARTIAL', 31]);
});

/** Ways to record in a data directory that an entry was committed. */
const COMMIT_PROOFS: Record<string, (dataDir: string, index: number) => void> = {
  'its commit index': (dataDir, commit) =>
    appendTo(dataDir, (writer) => writer.state({ term: 2, vote: MEMBER.id, commit })),
  'a raft snapshot'(dataDir, index) {
    const snapshot = { index, term: 2 };
    writeFileSync(join(dataDir, 'member', 'snap', formatSnapName(snapshot)), snapFile(snapshot));
  },
};

for (const [proof, recordCommit] of Object.entries(COMMIT_PROOFS)) {
  test(`does not rebuild a database from a WAL that ends before ${proof}`, async (t) => {
    const { member, newer } = await twoCommits(t);
    const committedUpTo = async (index: number): Promise<string> => {
      const dataDir = await member.directory({ database: Buffer.alloc(newer.length) });
      recordCommit(dataDir, index);
      return dataDir;
    };
    await assertRecovers(await committedUpTo(member.lastIndex), 'empty database', newer);
    const incomplete = await committedUpTo(member.lastIndex + 1);
    await assert.rejects(save(incomplete), { code: 'recover.loss' });
    rmSync(databasePath(incomplete));
    const { exitCode, stderr } = await runCommand(['kv', 'ls', incomplete]);
    assert.equal(exitCode, 3);
    assert.match(stderr, /entry 33 is missing/);
  });
}

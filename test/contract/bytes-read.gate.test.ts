/**
 * Bounds the bytes that each command reads from a member, as multiples of its database and of its WAL. Unlike time, they do
 * not depend on the load. The member is written as Kubernetes writes, and its WAL holds only the later entries.
 */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { FileSource, MemorySource } from '../../src/base/fs/source.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { grant } from '../store/apply/state-machine.ts';
import { runCommand } from '../support/command.ts';
import { useOneCore } from '../support/cores.ts';
import { NEEDS_LOCKS } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, type Scope, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { compact, swap } from '../support/workloads.ts';

const [KEY_COUNT, UPDATE_COUNT, VALUE_BYTES] = [8000, 2000, 2500];
const [FIRST_INDEX, COMPACT_REVISION] = [6000, 8500];
/** Revisions in the pages that are zeroed. */
const HOLES = { before: 3000, inside: 9500 };

type Name = 'healthy' | 'peer' | 'otherPeer' | keyof typeof HOLES;

/**
 * The command, its exit code, and the most passes over the databases and over the WALs that it names. One more pass exceeds
 * each limit.
 */
const LIMITS: Array<[command: string, exitCode: number, databasePasses: number, walPasses: number]> = [
  ['verify healthy', 0, 2, 2.5],
  ['verify before', 3, 1.5, 1.5],
  ['verify inside', 3, 1.5, 1.5],
  ['report before -o OUT', 3, 4.5, 1.5],
  ['recover healthy -o OUT', 0, 3.5, 3.5],
  ['recover before -o OUT', 3, 6.5, 2.5],
  ['recover inside -o OUT', 0, 5.5, 3.5],
  ['recover inside peer otherPeer -o OUT', 0, 9.5, 4.5],
  ['restore BACKUP --all-members OUT --old-data-dir before', 0, 0.5, 2.5],
  ['save healthy -o OUT', 0, 3.5, 3.5],
  ['edit healthy --compact -o OUT', 0, 4.5, 3.5],
  ['kv get healthy /registry/pods/7000', 0, 1.5, 2.5],
  ['kv get healthy /registry/pods/1999', 0, 1.5, 2],
  ['hashkv healthy', 0, 3, 2.5],
  ['member ls healthy', 0, 0.5, 1.5],
  ['save before -o OUT', 3, 3.5, 1.5],
  ['restore healthy --all-members OUT', 0, 3.5, 4.5],
  ['migrate --data-dir otherPeer --target-version 3.7', 0, 1.5, 1.5],
];

function withZeroedLeaf(database: Buffer, revision: number): Buffer {
  const bolt = new BoltFile(new MemorySource(database));
  const leaves = bolt.leaves(bolt.bucket('key')!);
  let leaf = leaves.next()!;
  while (Buffer.from(leaf.key(0)).readBigUInt64BE() < revision) leaf = leaves.next()!;
  const { pageSize } = bolt.live;
  return Buffer.from(database).fill(0, leaf.id * pageSize, (leaf.id + 1) * pageSize);
}

async function writeMembers(scope: Scope): Promise<Record<Name, string>> {
  const member = await SimulatedMember.start(scope);
  // etcd writes this row at its first start.
  member.backend.put('auth', Buffer.from('authRevision'), encodeIndex(1));
  const write = (number: number, modRevision: number): void =>
    member.apply(
      swap(`/registry/pods/${number}`, `${member.revision} `.padEnd(VALUE_BYTES, 'v'), modRevision),
    );
  for (let number = 0; number < KEY_COUNT; number++) write(number, 0);
  member.apply(grant(1n));
  // Each peer has applied one entry less, so that its file is no copy.
  const earlier: Buffer[] = [];
  for (let number = 0; number < UPDATE_COUNT; number++) {
    if (number === UPDATE_COUNT / 2) member.apply(compact(COMPACT_REVISION));
    if (number >= UPDATE_COUNT - 2) earlier.push(await member.commit());
    write(number, number + 2);
  }
  const current = await member.commit();
  const directoryOf = (database: Buffer): Promise<string> =>
    member.directory({ database, firstIndex: FIRST_INDEX });
  return {
    healthy: await directoryOf(current),
    peer: await directoryOf(earlier[0]!),
    otherPeer: await directoryOf(earlier[1]!),
    before: await directoryOf(withZeroedLeaf(current, HOLES.before)),
    inside: await directoryOf(withZeroedLeaf(current, HOLES.inside)),
  };
}

const listSegments = (dataDir: string): string[] =>
  readdirSync(walPath(dataDir)).map((name) => join(walPath(dataDir), name));

describe('the bytes that a command reads', NEEDS_LOCKS, () => {
  const cleanups: Array<() => unknown> = [];
  const scope: Scope = { after: (cleanup) => void cleanups.unshift(cleanup) };
  let paths: Record<string, string>;

  before(async () => {
    paths = { ...(await writeMembers(scope)), BACKUP: join(scratch(scope), 'backup.db') };
    assert.equal((await runCommand(['save', paths['healthy']!, '-o', paths['BACKUP']!])).exitCode, 0);
  });
  after(async () => {
    for (const cleanup of cleanups) await cleanup();
  });

  for (const [command, exitCode, databasePasses, walPasses] of LIMITS)
    test(`${command} reads at most ${databasePasses} times its database and ${walPasses} times its WAL`, async (t) => {
      const known = { ...paths, OUT: join(scratch(t), 'out') } as Record<string, string>;
      const words = command.split(' ').map((word) => known[word] ?? word);
      const dataDirs = words.filter((word) => word.includes('/data-'));
      // The reads of a worker could not be counted.
      using _ = useOneCore();
      const reads = t.mock.method(FileSource.prototype, 'readInto');
      const { exitCode: code, stderr } = await runCommand(words);
      assert.equal(code, exitCode, stderr);
      const passesOver = (files: readonly string[]): number => {
        const calls = reads.mock.calls.filter((call) => files.includes((call.this as FileSource).name));
        const readBytes = calls.reduce((sum, call) => sum + call.arguments[1].length, 0);
        return readBytes / files.reduce((sum, file) => sum + statSync(file).size, 0);
      };
      const passes = [dataDirs.map(databasePath), dataDirs.flatMap(listSegments)].map(passesOver);
      const message = `it has read ${passes.map((count) => count.toFixed(1)).join(' and ')} times`;
      t.diagnostic(message);
      assert.ok(passes[1]! > 0 && passes[0]! <= databasePasses && passes[1]! <= walPasses, message);
    });
});

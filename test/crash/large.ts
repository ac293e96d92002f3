/**
 * Cases that run long enough to be interrupted. Each run generates a database of about 30 MB from a fixture and many
 * added keys.
 */
import { mkdtempSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { TRAILER_SIZE } from '../../src/format/backup/trailer.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../src/context.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { newestRevision } from '../../src/store/mvcc/newest-revision.ts';
import { encodeRevision } from '../../src/store/mvcc/record.ts';
import type { Version } from '../../src/store/versions.ts';
import { sealed } from '../store/database-builder.ts';
import { readFixture } from '../support/fixtures.ts';
import { Random } from '../support/mutate.ts';
import { rewriteDatabase } from '../support/rewrite-database.ts';
import { backup, type Case, DATA_DATABASE, TIMEOUT_MS, treeOfMember } from './case.ts';
import { DOWN_TO_36 } from './migrate-cases.ts';
import { contentOf, plantTree, type Tree } from './tree.ts';

const RECORD_COUNT = 27_000;
const VALUE_SIZE = 1000;
/** Unused space at the end of a server's database. */
const SPARE_SIZE = 8 << 20;

/** Returns the database with many added keys, each put once. */
async function enlarged(database: Uint8Array): Promise<Uint8Array> {
  const bolt = new BoltFile(new MemorySource(database));
  const rows = recordsAfter(newestRevision(bolt));
  const chunks: Array<{ bytes: Uint8Array; position: number }> = [];
  const output = {
    write: (bytes: Uint8Array, position: number) => void chunks.push({ bytes: bytes.slice(), position }),
  };
  const edits = new Map([['key', { rows }]]);
  const { sizeBytes } = await rewriteDatabase(new BoltFile(bolt.source), output, {
    edits,
    pacer: new Pacer(),
  });
  const large = new Uint8Array(sizeBytes);
  for (const { bytes, position } of chunks) large.set(bytes, position);
  return large;
}

function recordsAfter(revision: number): Map<string, Uint8Array> {
  const noise = new Random(1).bytes(VALUE_SIZE);
  const rows = new Map<string, Uint8Array>();
  for (let main = revision + 1; main <= revision + RECORD_COUNT; main++) {
    const key = Buffer.from(`/registry/large/${main}`);
    const value = keyValue.encode({
      key,
      createRevision: main,
      modRevision: main,
      version: 1,
      value: noise,
      lease: 0n,
    });
    rows.set(Buffer.from(encodeRevision(main, 0)).toString('latin1'), value);
  }
  return rows;
}

/** Returns a world with a large backup of the given etcd version. */
async function largeBackup(version: Version): Promise<Tree> {
  const tree = backup(version)();
  const database = await enlarged(readFixture(`snap/snap-${version}.db`).subarray(0, -TRAILER_SIZE));
  return tree.set('backup.db', { ...tree.get('backup.db')!, content: contentOf(sealed(database)) });
}

/** Returns a world with a large member. It is a restored one, so that its WAL need not explain the added keys. */
async function largeMember(version: Version): Promise<Tree> {
  const root = mkdtempSync(join(tmpdir(), 'etcdkit-crash-'));
  try {
    plantTree(root, await largeBackup(version));
    const dataDir = join(root, 'data');
    await restoreSnapshot(
      join(root, 'backup.db'),
      { initialClusterToken: 'large', bump: 0, target: { dataDir } },
      plainContext(),
    );
    const database = join(root, DATA_DATABASE);
    truncateSync(database, statSync(database).size + SPARE_SIZE);
    return treeOfMember(dataDir);
  } finally {
    rmSync(root, { recursive: true });
  }
}

function once(make: () => Promise<Tree>): () => Promise<Tree> {
  let made: Promise<Tree> | undefined;
  return () => (made ??= make());
}

export const LARGE_CASES: readonly Case[] = [
  {
    name: 'defrag, large',
    before: once(() => largeMember('3.6')),
    args: (root) => ['defrag', '--data-dir', join(root, 'data')],
    run: (root, context) => defrag(join(root, 'data'), { timeout: TIMEOUT_MS }, context),
    checked: [{ path: 'data' }],
    swapped: DATA_DATABASE,
  },
  {
    name: 'restore, large',
    before: once(() => largeBackup('3.6')),
    args: (root) => [
      'snapshot',
      'restore',
      join(root, 'backup.db'),
      '--data-dir',
      join(root, 'here/data'),
      '--initial-cluster-token=large',
      '--bump-revision=0',
    ],
    run: (root, context) =>
      restoreSnapshot(
        join(root, 'backup.db'),
        { initialClusterToken: 'large', bump: 0, target: { dataDir: join(root, 'here/data') } },
        context,
      ),
    checked: [{ path: 'here/data' }],
    isRefusedOnceDone: true,
  },
  {
    ...DOWN_TO_36,
    name: 'migrate, large',
    before: once(() => largeMember('3.7')),
    args: (root) => [
      'migrate',
      '--data-dir',
      join(root, 'data'),
      '--target-version',
      '3.6',
      '--fix-cluster-version',
    ],
  },
];

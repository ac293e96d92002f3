/** Inputs of the `recover` jobs. */
import {
  closeSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { FileSource } from '../../src/base/fs/source.ts';
import { parseSegmentName } from '../../src/format/wal/name.ts';
import { placeState } from '../../src/recovery/evidence/comparison.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { openDatabase } from '../../src/store/database.ts';
import { makeBenchMembers } from '../oracle/bench-database.ts';
import { cacheFolder } from '../oracle/cache.ts';
import { runLoad } from '../oracle/etcd.ts';
import { databaseIn, serve } from '../oracle/healthy.ts';

/** A `--snapshot-count` that prevents raft snapshots, so that etcd can start from the first entry. */
export const NO_SNAPSHOTS = 10_000_000;

/** Returns a data directory with a WAL of 100,000 writes and no database. Real etcd creates it once in the cache. */
export async function unappliedDirectory(): Promise<string> {
  const path = join(cacheFolder(), 'bench-unapplied');
  if (existsSync(path)) return path;
  const dataDir = `${path}.${process.pid}`;
  await serve('3.6', { dataDir, snapshotCount: NO_SNAPSHOTS }, (server) =>
    runLoad(server, { kind: 'bench', revisions: 100_000, keys: 20_000 }),
  );
  rmSync(databaseIn(dataDir));
  renameSync(dataDir, path);
  return path;
}

/** The damaged copies of `a.etcd`. Each has one zeroed leaf. */
export const HOLES = [
  { name: 'before.etcd', description: 'hole before the WAL', isLossy: true },
  { name: 'inside.etcd', description: 'hole inside the WAL', isLossy: false },
];

/** Returns a folder with `a.etcd`, `b.etcd`, `c.etcd`, `earlier.db`, `latest.db` and the `HOLES`. Real etcd creates it once in the cache. */
export async function kubernetesMembers(megabytes: number, isEncrypted: boolean): Promise<string> {
  const path = join(cacheFolder(), `bench-members-${megabytes}${isEncrypted ? '-encrypted' : ''}`);
  if (existsSync(path)) return path;
  const folder = `${path}.${process.pid}`;
  mkdirSync(folder);
  try {
    await makeBenchMembers(folder, { sizeBytes: megabytes * 1e6, isEncrypted });
    const healthy = join(folder, 'a.etcd');
    const { before, inside } = revisionsOfHoles(healthy);
    for (const { name, isLossy } of HOLES) {
      const dataDir = join(folder, name);
      cpSync(healthy, dataDir, { recursive: true });
      zeroLeaves(databaseIn(dataDir), (leaves) => [
        leaves.find(({ revision }) => revision >= (isLossy ? before : inside))!,
      ]);
    }
    renameSync(folder, path);
    return path;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the revision halfway between a backup and the member's last compaction. */
export function compactedRevision(dataDir: string, backup: string): number {
  using file = new FileSource(databaseIn(dataDir));
  using earlier = new FileSource(backup);
  const { compactRevision } = placeState(new BoltView(file), dataDir);
  return Math.floor((placeState(new BoltView(earlier), backup).revision + compactRevision) / 2);
}

/** Returns a revision below the WAL and the compaction, and one above both. Throws if the WAL has all writes. */
function revisionsOfHoles(dataDir: string): { before: number; inside: number } {
  using file = new FileSource(databaseIn(dataDir));
  const { revision, compactRevision, index } = placeState(new BoltView(file), dataDir);
  const segments = readdirSync(join(dataDir, 'member', 'wal')).flatMap(
    (name) => parseSegmentName(name) ?? [],
  );
  // Almost every entry adds one revision.
  const walStart = revision - (index - Math.min(...segments.map((segment) => segment.index)));
  if (walStart < 2) throw new TypeError('the WAL has all writes of so small a member; raise --size');
  return {
    before: Math.min(walStart, compactRevision) / 2,
    inside: (Math.max(walStart, compactRevision) + revision) / 2,
  };
}

/** Copies a database, and zeroes `count` leaves of bucket `key` at even distances. The last one is three quarters through it. */
export function copyWithZeroedLeaves(path: string, copy: string, count: number): void {
  copyFileSync(path, copy);
  zeroLeaves(copy, (leaves) =>
    Array.from({ length: count }, (_, i) => leaves[Math.floor((leaves.length * 0.75 * (i + 1)) / count)]!),
  );
}

/** A leaf of bucket `key`, with the revision of its first record. */
interface Leaf {
  offset: number;
  revision: number;
}

function zeroLeaves(path: string, choose: (leaves: readonly Leaf[]) => Leaf[]): void {
  const database = openDatabase(path);
  const { bolt } = database;
  const { pageSize } = bolt.live;
  const found: Leaf[] = [];
  const leaves = bolt.leaves(bolt.bucket('key')!);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next())
    found.push({ offset: leaf.offset, revision: Number(Buffer.from(leaf.key(0)).readBigUInt64BE()) });
  database.close();
  const fd = openSync(path, 'r+');
  for (const { offset } of choose(found)) writeSync(fd, Buffer.alloc(pageSize), 0, pageSize, offset);
  closeSync(fd);
}

/** Inputs of the `recover` jobs. */
import { closeSync, copyFileSync, existsSync, openSync, renameSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { openDatabase } from '../../src/store/database.ts';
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

/** Copies a database, and zeroes `count` leaves of bucket `key` at even distances. The last one is three quarters through it. */
export function copyWithZeroedLeaves(path: string, copy: string, count: number): void {
  const database = openDatabase(path);
  const { bolt } = database;
  const { pageSize } = bolt.live;
  const offsets: number[] = [];
  const leaves = bolt.leaves(bolt.bucket('key')!);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) offsets.push(leaf.offset);
  database.close();
  copyFileSync(path, copy);
  const fd = openSync(copy, 'r+');
  for (let i = 1; i <= count; i++)
    writeSync(
      fd,
      Buffer.alloc(pageSize),
      0,
      pageSize,
      offsets[Math.floor((offsets.length * 0.75 * i) / count)],
    );
  closeSync(fd);
}

/** `hashkv`: computes the key-value hash that etcd members use to compare their data. The input is not modified. */
import { isThere } from '../../base/fs/directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, throwDamage } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { checkMetas } from '../../format/bolt/meta.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { openBase } from '../../replay/base.ts';
import { GatheredLeaves } from '../../store/backend/gathered-leaves.ts';
import { assertUnchanged, checkLostBuckets, openDatabase } from '../../store/database.ts';
import { hashKv, type RevisionHash } from '../../store/mvcc/hash.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import { readRows } from '../../store/schema/rows.ts';

/** The result of `hashkv`. */
export type HashKVReport = RevisionHash;

export interface HashKVOptions {
  /** Revision to hash, or 0 for the newest. */
  revision: number;
}

/**
 * Returns the hash of a backup, database or directory at one revision. For a stopped member, the hash includes the
 * entries in its WAL.
 */
export async function hashKV(path: string, options: HashKVOptions, context: Context): Promise<HashKVReport> {
  using input = await openInput(path, {}, context);
  return await input.withDisplayPaths(hashOpened(input, options));
}

/** Like `hashKV`, for an input that is already open. */
export async function hashOpened(input: OpenedInput, options: HashKVOptions): Promise<HashKVReport> {
  input.assertSound();
  const { walDir } = input.files;
  if (walDir !== undefined && !isThere(walDir))
    input.context.notice?.(`${input.name} has no WAL, so its last writes may be missing`);
  const hasStoppedWal = walDir !== undefined && isThere(walDir) && !input.isLocked();
  return (hasStoppedWal ? hashMember : hashDatabase)(input, options);
}

async function hashMember(input: OpenedInput, { revision }: HashKVOptions): Promise<HashKVReport> {
  const { name: path, context } = input;
  // The replay module is imported here, because it is not needed to hash a single file.
  const { describeReplay, isUpToDate, replayMember } = await import('../../replay/member-replay.ts');
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('hashing') });
  using base = await openBase(input.files, { pacer });
  // The hash of a rebuilt state would hide that etcd serves other data.
  if (base.damage) throw base.damage;
  if (base.loss) throw new CorruptError('log.tail', base.loss);
  const state = isUpToDate(base) ? undefined : await replayMember(base, { pacer });
  for (const line of state ? describeReplay(state.replay) : []) context.notice?.(`${path}: ${line}`);
  const leaves = state
    ? new GatheredLeaves(state.rows, { name: path, buckets: BUCKETS })
    : base.database.bolt;
  const report = await hashKv(leaves, { revision, pacer });
  base.assertUnchanged();
  return report;
}

async function hashDatabase(input: OpenedInput, options: HashKVOptions): Promise<HashKVReport> {
  const { context } = input;
  using database = openDatabase(input.database);
  try {
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('hashing') });
    checkMetas(database.source, database.bolt.metas, throwDamage);
    // The hash depends on the compaction, which a damaged bucket `meta` would hide.
    const checked = new BoltFile(database.source);
    if (checked.bucket('key')) checkLostBuckets(checked, throwDamage);
    readRows(checked, 'meta');
    const report = await hashKv(database.bolt, { revision: options.revision, pacer });
    assertUnchanged(database);
    return report;
  } catch (error) {
    assertUnchanged(database);
    throw error;
  }
}

/**
 * `check v2store`: reports whether a stopped member still has v2 API data, which prevents etcd 3.6 from starting.
 * Reads the .snap file that 3.5 starts from and the WAL entries after it.
 */
import { join } from 'node:path';
import { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { chooseSegments } from '../../format/wal/name.ts';
import { listSegments } from '../../format/wal/reader.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { assertStopped } from '../../datadir/assert-stopped.ts';
import { memberDatabaseOf } from '../../datadir/paths.ts';
import { readSegments } from '../../datadir/reader.ts';
import { findV2Data } from '../../datadir/v2-data.ts';

export interface V2StoreOptions {
  dataDir: string;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
}

/** The result of `check v2store`. */
export interface V2StoreReport {
  /** Name of the .snap file that was read, if any. */
  snap: string | undefined;
  /** The first few paths of v2 data in the .snap file. */
  storePaths: string[];
  /** Number of requests in the WAL that 3.6 cannot read. */
  requestCount: number;
  /** Description of the first request that etcd 3.6 cannot read. */
  firstRequest: string | undefined;
}

/** Reports the v2 data of a member. Throws if it is running, or if the WAL or the .snap file cannot be read. */
export async function checkV2Store(options: V2StoreOptions, context: Context): Promise<V2StoreReport> {
  using input = await openInput(options.dataDir, options, context);
  input.assertSound();
  return await input.withDisplayPaths(checkOpened(input));
}

async function checkOpened(input: OpenedInput): Promise<V2StoreReport> {
  const { context } = input;
  const memberDir = join(input.path, MEMBER_DIRECTORY);
  const walDir = input.walDir ?? join(memberDir, WAL_DIRECTORY);
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading the log') });
  const { segments } = listSegments(walDir);
  if (segments.length === 0) {
    throw new ToolError('wal.sequence', `there are no segments in ${walDir}`, {
      where: { file: walDir },
      hint: 'use --wal-dir if the WAL is elsewhere',
    });
  }
  assertStopped(memberDatabaseOf(memberDir));
  const wal = await readSegments(segments, pacer);
  const { snap, ...report } = findV2Data(join(memberDir, SNAP_DIRECTORY), wal, context.log);
  // Check that the WAL reaches back to the snapshot. Without a snapshot, all entries in the WAL are examined.
  if (snap) chooseSegments(segments, snap.index, walDir);
  return { snap: snap?.name, ...report };
}

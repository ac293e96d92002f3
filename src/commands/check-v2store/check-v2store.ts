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
import { openInput } from '../../input/input.ts';
import { assertStopped } from '../../datadir/assert-stopped.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { findV2Data } from '../../datadir/v2-data.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { readWal } from '../../datadir/wal-reading.ts';

/** The options of `checkV2store`. */
export interface CheckV2storeOptions extends RunOptions {
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
}

/** The result of `checkV2store`. */
export interface CheckV2storeResult extends Warned {
  /** The input, as it was given. */
  path: string;
  /** `ready`: there is no v2 data. `not-ready`: v2 data prevents etcd 3.6 from starting. */
  verdict: 'ready' | 'not-ready';
  /** Name of the .snap file that was read. */
  snap: string | null;
  /** The first few paths of v2 data in the .snap file. */
  storePaths: string[];
  /** Number of requests in the WAL that etcd 3.6 cannot read. */
  requestCount: number;
  /** Description of the first of those requests. */
  firstRequest: string | null;
}

/** Reports the v2 data of a member. Throws if it is running, or if the WAL or the .snap file cannot be read. */
export async function checkV2store(
  path: string,
  options: CheckV2storeOptions,
  context: Context,
): Promise<CheckV2storeResult> {
  using input = await openInput(path, options, context);
  input.assertSound();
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
  assertStopped(memberDatabasePath(memberDir));
  const { wal } = await readWal(segments, 'strict', pacer);
  const {
    snap,
    storePaths,
    requestCount,
    firstRequest = null,
  } = findV2Data(join(memberDir, SNAP_DIRECTORY), wal, context.log);
  // Check that the WAL reaches back to the snapshot. Without a snapshot, all entries in the WAL are examined.
  if (snap) chooseSegments(segments, snap.index, walDir);
  const verdict = storePaths.length > 0 || requestCount > 0 ? 'not-ready' : 'ready';
  return { path, verdict, snap: snap?.name ?? null, storePaths, requestCount, firstRequest, warnings: [] };
}

/**
 * `defrag`: rewrites a database without its free pages. The input is checked while it is copied. The result is
 * verified and then replaces the old database atomically.
 */
import { dirname, join } from 'node:path';
import { isFile } from '../../base/fs/directory.ts';
import { freeSpace } from '../../base/fs/staging.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { runningMember } from '../../datadir/assert-stopped.ts';
import { UsageError } from '../../errors.ts';
import { type OpenedInput, openInput, recordInput } from '../../input/input.ts';
import { requireLocalPath } from '../../input/operand.ts';
import { assertAbsent, assertOutside } from '../../output/path.ts';
import { assertDatabase, lockDatabase } from '../../output/rewrite/exclusive.ts';
import { engineAt } from '../../store/backend/engine-name.ts';
import { contradiction, flagText } from '../../ui/flags.ts';
import type { Filled, RunOptions, Warned } from '../../ui/options.ts';
import { step } from '../../base/text/step.ts';
import { defragmentFile } from './bolt.ts';
import { defragmentLevel } from './level.ts';

/** The options of `defrag`. */
export interface DefragOptions extends RunOptions {
  /** Path of the result, which must not exist. The input then stays as it is. */
  output?: string | undefined;
  /** Replaces a file after the result has been verified. A data directory is replaced by default. */
  inPlace?: boolean | undefined;
  /** Runs all checks and reports the result without writing it. */
  dryRun?: boolean | undefined;
  /** Continues if this host has no file locks. */
  noLock?: boolean | undefined;
}

/** The result of `defrag`. */
export interface DefragResult extends Warned {
  /** The input, as it was given. */
  path: string;
  /** The database in the input. */
  database: string;
  /** The new database. It equals `database` after a run in place. */
  output: string;
  /** Whether nothing was written. */
  dryRun: boolean;
  /** Size of the old database. */
  sizeBeforeBytes: number;
  /** Size of the new database, which is also the disk space that the run needs. */
  sizeBytes: number;
  /** Free space beside the output, before the run. */
  diskFreeBytes: number;
  /** Space that a compaction would free in addition. Only a dry run on a bbolt file measures it. */
  historyBytes: number | null;
  /** Number of records, which includes old versions and deletions. */
  recordCount: number;
  /** CRC-32C over all buckets, the same before and after. */
  hash: number;
  /** Duration of the work. */
  tookMs: number;
}

/** Defragments a database. Returns after the result is verified and committed. */
export async function defrag(
  path: string,
  options: Filled<DefragOptions, 'timeout'>,
  context: Context,
): Promise<DefragResult> {
  recordInput(path, {}, context);
  assertTarget(path, options);
  const { dryRun = false, noLock, timeout } = options;
  const isInPlace = options.output === undefined;
  const source = isInPlace && !dryRun ? requireLocalPath(path, 'defrag') : path;
  using input = await openInput(source, { skipsLevelCopy: true, isInPlace }, context);
  input.assertSound();

  const began = performance.now();
  const database = findDatabase(input, options);
  const { output = database } = options;
  if (isInPlace) assertDatabase(database);
  else assertCopyable(input, { path, output });
  const lockOptions = { timeoutMs: timeout, noLock };
  using _lock = isInPlace && !dryRun ? await lockDatabase(database, lockOptions, context) : undefined;
  const diskFreeBytes = freeSpace(dirname(isInPlace ? (input.archivePath ?? output) : output));

  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('defragmenting') });
  const defragment = engineAt(database) === 'level' ? defragmentLevel : defragmentFile;
  const done = await defragment({ path: database, output, isDryRun: dryRun }, pacer, context);
  return {
    path,
    database,
    output,
    dryRun,
    sizeBeforeBytes: done.sizeBeforeBytes,
    sizeBytes: done.sizeAfterBytes,
    diskFreeBytes,
    historyBytes: done.historyBytes ?? null,
    recordCount: done.recordCount,
    hash: done.hash,
    tookMs: Math.round(performance.now() - began),
    warnings: [],
  };
}

const isAsEtcdutl = ({ output, inPlace, dryRun }: DefragOptions): boolean =>
  output === undefined && !inPlace && !dryRun;

/** Throws `usage` unless the options say where the result goes. As in etcdutl, a data directory needs no option. */
function assertTarget(path: string, options: DefragOptions): void {
  if (options.output !== undefined && options.inPlace) throw contradiction('output', 'in-place');
  if (!isAsEtcdutl(options) || !isFile(path)) return;
  const message = `defrag of a file needs ${flagText('output')} or ${flagText('in-place')}`;
  throw new UsageError('io.not-a-directory', message, {
    hint: step('to write a new file', sh`etcdkit defrag ${argument(path)} -o small.db`),
    upstream: `stat ${join(path, 'member', 'snap', 'db')}: not a directory`,
  });
}

/** Returns the path of the database. Without an option, only the layout of a data directory is accepted. */
function findDatabase(input: OpenedInput, options: DefragOptions): string {
  if (!isAsEtcdutl(options)) return input.database;
  return input.databaseCopy ?? join(input.path, 'member', 'snap', 'db');
}

function assertCopyable(input: OpenedInput, { path, output }: { path: string; output: string }): void {
  assertAbsent(output);
  assertOutside(output, path);
  // The copy would lack the later writes, and is made to replace the file.
  if (input.isFile && input.kind !== 'backup' && input.isLocked()) throw runningMember(input.database);
  input.noteWalIgnored();
}

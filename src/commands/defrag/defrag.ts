/**
 * `defrag`: rewrites a database without its free pages. The input is checked while it is copied. The result is
 * verified and then replaces the old database atomically.
 */
import { dirname, join } from 'node:path';
import { freeSpace } from '../../base/fs/staging.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { type OpenedInput, openInput } from '../../input/input.ts';
import { inPlacePathOf } from '../../input/operand.ts';
import { runningMember } from '../../datadir/assert-stopped.ts';
import { assertAbsent, assertOutside } from '../../output/path.ts';
import { engineAt } from '../../store/backend/engine-name.ts';
import { defragmentFile } from './bolt.ts';
import { type Defragmented, defragmentLevel } from './level.ts';
import { assertDatabase, lockDatabase } from '../../output/rewrite/exclusive.ts';

/** Input and target of a defragmentation. */
export type DefragTarget =
  | { dataDir: string }
  /** Writes to a new file. */
  | { file: string; output: string }
  | { file: string; inPlace: true };

export interface DefragOptions {
  /** Timeout for the database lock. 0 waits forever. */
  timeoutMs: number;
  /** Reports the result without writing it. */
  isDryRun?: boolean;
  /** Continues if this host does not support locking. */
  noLock?: boolean;
}

/** The result of `defrag`. Sizes are in bytes, and times are in milliseconds. */
export interface DefragReport extends Defragmented {
  path: string;
  output: string;
  freeBytes: number;
  isDryRun: boolean;
  tookMs: number;
}

/** Returns the paths of the database and the output. They are equal for an in-place run. */
function planOf(input: OpenedInput, target: DefragTarget): { path: string; output: string } {
  if ('dataDir' in target) {
    const path = input.databaseCopy ?? join(input.path, 'member', 'snap', 'db');
    return { path, output: path };
  }
  const path = input.database;
  if ('inPlace' in target) return { path, output: path };
  assertAbsent(target.output);
  assertOutside(target.output, target.file);
  // The copy would lack the later writes, and is made to replace the file.
  if (input.isFile && input.kind !== 'backup' && input.isLocked()) throw runningMember(path);
  input.noteWalIgnored();
  return { path, output: target.output };
}

/** Defragments a database. Returns after the result is verified and committed. */
export async function defragment(
  target: DefragTarget,
  options: DefragOptions,
  context: Context,
): Promise<DefragReport> {
  const operand = 'dataDir' in target ? target.dataDir : target.file;
  const isInPlace = !('output' in target);
  const path = !isInPlace || options.isDryRun ? operand : inPlacePathOf(operand, 'defrag');
  using input = await openInput(path, { skipsLevelCopy: true, isInPlace }, context);
  input.assertSound();
  return await input.withDisplayPaths(defragmentOpened(input, target, options));
}

async function defragmentOpened(
  input: OpenedInput,
  target: DefragTarget,
  options: DefragOptions,
): Promise<DefragReport> {
  const { context } = input;
  const began = performance.now();
  const { isDryRun = false } = options;
  const { path, output } = planOf(input, target);
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('defragmenting') });
  const isInPlace = path === output;
  if (isInPlace) assertDatabase(path);
  using _lock = isInPlace && !isDryRun ? await lockDatabase(path, options, context) : undefined;
  const freeBytes = freeSpace(dirname(isInPlace ? (input.archivePath ?? output) : output));
  const defragmentWith = engineAt(path) === 'level' ? defragmentLevel : defragmentFile;
  const result = await defragmentWith({ path, output, isDryRun }, pacer, context);
  return { path, output, ...result, freeBytes, isDryRun, tookMs: performance.now() - began };
}

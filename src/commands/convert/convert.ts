/**
 * `convert`: copies a database or a stopped member to the other engine. The input is only read. The target is staged,
 * verified and then renamed.
 */
import { basename, join } from 'node:path';
import { closing } from '../../base/closing.ts';
import { ownedDisk, ownerOf, inheritedOwner } from '../../base/fs/ownership.ts';
import { commit, stagedList, type StagedDirectory, stageWithin } from '../../base/fs/staging.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, UsageError } from '../../errors.ts';
import {
  type DataDir,
  DATABASE_NAME,
  listDataDir,
  MEMBER_DIRECTORY,
  SNAP_DIRECTORY,
  WAL_DIRECTORY,
} from '../../format/datadir.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { assertStopped } from '../../datadir/assert-stopped.ts';
import { fingerprintOf } from '../../datadir/fingerprint.ts';
import type { EngineName } from '../../store/backend/engine-name.ts';
import { changedWhileRead } from '../../store/database.ts';
import { type RevisionHash } from '../../store/mvcc/hash.ts';
import { type Converted, rewrite } from '../../store/rewrite.ts';
import { assertAbsent, assertOutside } from '../../output/path.ts';
import { copyFile } from '../restore/database.ts';
import { assertFree } from '../restore/target.ts';
import {
  type DatabaseTarget,
  engineOf,
  ENGINES,
  type MaintenanceEngine,
} from '../../output/rewrite/engines.ts';
import { assertNothingReceived } from '../../output/rewrite/exclusive.ts';

export interface ConvertOptions {
  /** A backup, a database of either engine, or the data directory of a stopped member. */
  path: string;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /**
   * Path to create. It is a data directory if the input is a data directory. Otherwise it is a file for the engine
   * `bolt` and a directory for the engine `level`.
   */
  output: string;
  to: EngineName;
}

/** The result of `convert`. Sizes are in bytes, and times are in milliseconds. */
export interface ConvertReport extends Converted {
  path: string;
  output: string;
  from: EngineName;
  to: EngineName;
  sizeBeforeBytes: number;
  /** KV hash, which is the same on both engines. */
  hashKv: RevisionHash;
  tookMs: number;
}

interface InputPaths {
  isUnpacked: boolean;
  engine: MaintenanceEngine;
  database: string;
  /** Files of the data directory. Undefined if the input is a single database. */
  member: DataDir | undefined;
}

/** Converts the input. Returns after the output is verified and committed. */
export async function convert(options: ConvertOptions, context: Context): Promise<ConvertReport> {
  using input = await openInput(options.path, { walDir: options.walDir, skipsLevelCopy: true }, context);
  input.assertSound();
  return await input.withDisplayPaths(convertOpened(input, options));
}

async function convertOpened(opened: OpenedInput, options: ConvertOptions): Promise<ConvertReport> {
  const { context } = opened;
  // A LevelDB inside an archive has already been copied to a bbolt file, so remember its original engine.
  const packedEngine = opened.level && 'level';
  const began = performance.now();
  const { path, walDir = path, output, to } = options;
  assertOutside(output, path, walDir);
  const input = inputOf(opened);
  if (input.engine.name === to && packedEngine === undefined)
    throw new UsageError('usage', `${path} already uses the ${to} engine`, {
      hint: `to rewrite it: ${sh`etcdkit defrag ${argument(path)} -o ${argument(output)}`}`,
    });
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('converting') });
  const result = input.member
    ? await convertMember({ ...input, member: input.member }, options, context, pacer)
    : await convertFile(input, options, context, pacer);
  return {
    path,
    output,
    from: packedEngine ?? input.engine.name,
    to,
    ...result,
    tookMs: performance.now() - began,
  };
}

function inputOf({ path, walDir, database, isUnpacked }: OpenedInput): InputPaths {
  return {
    isUnpacked,
    engine: engineOf(database),
    database,
    member: database !== path ? listDataDir(path, walDir === undefined ? {} : { walDir }) : undefined,
  };
}

type Result = Omit<ConvertReport, 'path' | 'output' | 'from' | 'to' | 'tookMs'>;

async function convertFile(
  input: InputPaths,
  { output, to }: ConvertOptions,
  context: Context,
  pacer: Pacer,
): Promise<Result> {
  assertAbsent(output);
  const { staged, target } = ENGINES[to].stageTarget(context.disk, output, ownerOf(output));
  using _ = stagedList(staged);
  const result = await convertDatabase(input, { path: staged.temporary, target }, pacer);
  pacer.check();
  assertAbsent(output);
  staged.commit();
  return result;
}

async function convertMember(
  input: InputPaths & { member: DataDir },
  options: ConvertOptions,
  context: Context,
  pacer: Pacer,
): Promise<Result> {
  const { member } = input;
  const target = { dataDir: options.output, walDir: undefined };
  assertFree(target);
  const files = member.entries.filter(({ kind }) => ['segment', 'broken-segment', 'snapshot'].includes(kind));
  if (!files.some(({ kind }) => kind === 'segment')) throw missingLog(member);
  for (const path of [input.database, ...files.map((file) => file.path)]) assertStopped(path);
  assertNothingReceived(join(member.memberPath, SNAP_DIRECTORY));
  const around = { memberDir: member.memberPath, walDir: member.walPath };
  const fingerprint = fingerprintOf(around);
  using staged = stagedList<StagedDirectory>();
  const owner = inheritedOwner(input.isUnpacked ? undefined : member.memberPath, options.output);
  const disk = ownedDisk(context.disk, owner);
  const memberDir = join(options.output, MEMBER_DIRECTORY);
  // Commit the WAL before the database, because a directory that has a database looks complete.
  const walDir = stageWithin(context.disk, staged, join(memberDir, WAL_DIRECTORY), owner);
  const snapDir = stageWithin(context.disk, staged, join(memberDir, SNAP_DIRECTORY), owner);
  for (const { path, kind } of files)
    await copyFile(disk, path, join(kind === 'snapshot' ? snapDir : walDir, basename(path)), pacer);
  const path = join(snapDir, DATABASE_NAME);
  const result = await ENGINES[options.to].create(disk, path, (target) =>
    convertDatabase(input, { path, target }, pacer),
  );
  if (fingerprintOf(around) !== fingerprint) throw changedWhileRead({ source: { name: options.path } });
  pacer.check();
  await commit(staged);
  return result;
}

/** Returns the error for a missing WAL. etcd would treat such a member as a new one. */
function missingLog({ walPath }: DataDir): CorruptError {
  return new CorruptError('wal.sequence', `there are no segments in ${walPath}`, {
    where: { file: walPath },
    hint: 'use --wal-dir if the WAL is elsewhere, or pass member/snap/db to convert only the database',
  });
}

async function convertDatabase(
  { engine, database }: InputPaths,
  { path, target }: { path: string; target: DatabaseTarget },
  pacer: Pacer,
): Promise<Result> {
  using opened = closing(engine.open(database));
  const { sha256, ...written } = await rewrite(opened.source, undefined, target, pacer);
  return {
    ...written,
    sizeBytes: written.sizeBytes + (sha256?.length ?? 0),
    sizeBeforeBytes: opened.sizeBytes,
    hashKv: await opened.hashKv(path, pacer),
  };
}

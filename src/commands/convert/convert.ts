/**
 * `convert`: copies a database or a stopped member to the other engine. The input is only read. The target is staged,
 * verified and then renamed.
 */
import { basename, join } from 'node:path';
import { closing } from '../../base/closing.ts';
import { ownedDisk, readOwner, inheritedOwner } from '../../base/fs/ownership.ts';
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
import { readMemberFingerprint } from '../../datadir/fingerprint.ts';
import type { EngineName } from '../../store/backend/engine-name.ts';
import { changedWhileRead } from '../../store/database.ts';
import { copyFile } from '../../store/new-file.ts';
import { rewrite } from '../../store/rewrite.ts';
import { assertAbsent, assertOutside } from '../../output/path.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { assertFree } from '../../output/member-target.ts';
import {
  type DatabaseTarget,
  detectEngine,
  ENGINES,
  type MaintenanceEngine,
} from '../../output/rewrite/engines.ts';
import { assertNothingReceived } from '../../output/rewrite/exclusive.ts';
import { step } from '../../base/text/step.ts';

/** The options of `convert`. */
export interface ConvertOptions extends RunOptions {
  /** The storage engine of the result. */
  to: EngineName;
  /**
   * Path to create. It is a data directory if the input is a data directory. Otherwise it is a file for the engine
   * `bolt` and a directory for the engine `level`.
   */
  output: string;
  /** WAL directory of the input, if it is outside its data directory. */
  walDir?: string | undefined;
}

/** The result of `convert`. */
export interface ConvertResult extends Warned {
  /** The input, as it was given. */
  path: string;
  /** The new database or data directory. */
  output: string;
  /** The storage engine of the input. */
  from: EngineName;
  /** The storage engine of the result. */
  to: EngineName;
  /** Size of the old database. */
  sizeBeforeBytes: number;
  /** Size of the new database. */
  sizeBytes: number;
  /** Number of records, which includes old versions and deletions. */
  recordCount: number;
  /** CRC-32C over all buckets, the same before and after. */
  hash: number;
  /** Hash of the keys as `hashkv` computes it, the same before and after. */
  hashKv: number;
  /** Revision up to which `hashKv` covers the keys. */
  revision: number;
  /** Revision of the last compaction, or -1. */
  compactRevision: number;
  /** Duration of the work. */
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
export async function convert(
  path: string,
  options: ConvertOptions,
  context: Context,
): Promise<ConvertResult> {
  using opened = await openInput(path, { walDir: options.walDir, skipsLevelCopy: true }, context);
  opened.assertSound();
  // A LevelDB inside an archive has already been copied to a bbolt file, so remember its original engine.
  const packedEngine = opened.level && 'level';
  const began = performance.now();
  const { walDir = path, output, to } = options;
  assertOutside(output, path, walDir);
  const input = locateFiles(opened);
  if (input.engine.name === to && packedEngine === undefined)
    throw new UsageError('usage', `${path} already uses the ${to} engine`, {
      hint: step('to rewrite it', sh`etcdkit defrag ${argument(path)} -o ${argument(output)}`),
    });
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('converting') });
  const result = input.member
    ? await convertMember({ ...input, path, member: input.member }, options, context, pacer)
    : await convertFile(input, options, context, pacer);
  return {
    path,
    output,
    from: packedEngine ?? input.engine.name,
    to,
    ...result,
    tookMs: Math.round(performance.now() - began),
  };
}

function locateFiles({ path, walDir, database, isUnpacked }: OpenedInput): InputPaths {
  return {
    isUnpacked,
    engine: detectEngine(database),
    database,
    member: database !== path ? listDataDir(path, walDir === undefined ? {} : { walDir }) : undefined,
  };
}

type Result = Omit<ConvertResult, 'path' | 'output' | 'from' | 'to' | 'tookMs'>;

async function convertFile(
  input: InputPaths,
  { output, to }: ConvertOptions,
  context: Context,
  pacer: Pacer,
): Promise<Result> {
  assertAbsent(output);
  const { staged, target } = ENGINES[to].stageTarget(context.disk, output, readOwner(output));
  using _ = stagedList(staged);
  const result = await convertDatabase(input, { path: staged.temporary, target }, pacer);
  pacer.check();
  assertAbsent(output);
  staged.commit();
  return result;
}

async function convertMember(
  input: InputPaths & { path: string; member: DataDir },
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
  const fingerprint = readMemberFingerprint(around);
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
  if (readMemberFingerprint(around) !== fingerprint) throw changedWhileRead({ source: { name: input.path } });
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
  const { sizeBytes, sha256, recordCount, hash } = await rewrite(opened.source, undefined, target, pacer);
  const { hash: hashKv, hashRevision: revision, compactRevision } = await opened.hashKv(path, pacer);
  return {
    sizeBeforeBytes: opened.sizeBytes,
    sizeBytes: sizeBytes + (sha256?.length ?? 0),
    recordCount,
    hash,
    hashKv,
    revision,
    compactRevision,
    warnings: [],
  };
}

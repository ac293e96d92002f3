/**
 * `snapshot save` from the directory of a stopped member: writes a backup of the database with the WAL applied. A
 * plain copy of `member/snap/db` loses the last acknowledged writes.
 */
import { Pacer } from '../../base/work/pacer.ts';
import type { ToolError } from '../../errors.ts';
import { RefusedError, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { type OpenedInput, openInput } from '../../input/input.ts';
import { runningMember } from '../../datadir/assert-stopped.ts';
import { describePeers } from '../../datadir/membership.ts';
import type { Replay } from '../../datadir/replay.ts';
import type { Audit } from '../../recovery/audit/audit.ts';
import type { RecoveryBaseKind } from '../../recovery/bases.ts';
import { isDataError, openBase } from '../../replay/base.ts';
import { DISPUTED_REMEDY } from '../../replay/member-replay.ts';
import type { Version } from '../../store/versions.ts';
import { OutputFile } from '../../output/file.ts';
import {
  describeFirstLoss,
  describeLosses,
  type KnownLosses,
  describeVerdict,
  lacksOnlyTail,
} from '../../recovery/recover-summary.ts';
import { openRecovery } from '../../recovery/recover.ts';
import type { WrittenBackup } from '../../output/write-backup.ts';

export interface SaveOptions {
  /** The data directory or the member directory. */
  dataDir: string;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Path of the backup to create. It must not exist. `-` is stdout, and `.gz` is gzip. */
  output: string;
  /** The etcd version whose rules are used to apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
  /** Accepts a WAL even if it belongs to a different cluster than the database. */
  ignoreClusterId?: boolean | undefined;
  /** Also applies the entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** Saves what is left, even if data is lost or may be lost. */
  acceptsLoss?: boolean | undefined;
}

/** The result of `save` from a stopped member. Times are in milliseconds. */
export interface SaveReport
  extends Replay, WrittenBackup, Pick<Audit, 'verdict' | 'walEnds' | 'limits' | 'doubt' | 'uncoveredCount'> {
  base: RecoveryBaseKind;
  warnings: string[];
  /** The verdict as a sentence. */
  summary: string;
  path: string;
  output: string;
  tookMs: number;
}

/**
 * Saves a backup. Returns after it is verified and committed. The directory is not changed. Throws `recover.loss` as
 * soon as the verdict is certain to be PARTIAL, unless `acceptsLoss` is set.
 */
export async function saveSnapshot(options: SaveOptions, context: Context): Promise<SaveReport> {
  context.expectPhases?.(3);
  using input = await openInput(options.dataDir, options, context);
  input.assertSound();
  return await input.withDisplayPaths(saveOpened(input, options));
}

async function saveOpened(input: OpenedInput, options: Omit<SaveOptions, 'dataDir'>): Promise<SaveReport> {
  const began = performance.now();
  const { name: dataDir, files, context } = input;
  const { output } = options;
  if (files.walDir === undefined) {
    throw new UsageError('kind.unknown', `${dataDir} is a file, not the data directory of a member`, {
      hint: 'pass the directory that contains member/',
    });
  }
  const file = new OutputFile(output, { inputs: [dataDir, files.walDir] }, context);
  if (input.isLocked()) throw runningMember(files.database);
  const refusal = options.acceptsLoss ? undefined : (known: KnownLosses) => lossError(known, dataDir);
  using recovery = await openRecovery([input], { ...options, refusal }, context).catch(
    async (error: unknown) => {
      if (!isDamage(error) || options.acceptsLoss) throw error;
      const damage = await findDamage(input, options);
      // A missing file alone does not tell the operator that anything can be saved.
      const isLessUseful = error.code === 'recover.loss' && damage?.code === 'io.not-found';
      throw damage && !isLessUseful ? damage : error;
    },
  );
  const { report } = recovery;
  const written = await file.write(async (staged) => {
    // An exact result is like the backup of a running member, and needs no origin record.
    const backup = await recovery.write(staged, recovery.isExact ? undefined : 'save');
    recovery.assertUnchanged();
    return backup;
  });
  const { base, verdict, walEnds, limits, doubt, uncoveredCount, revision } = report;
  const { index = 0 } = base;
  const replay = report.replay ?? {
    from: index,
    to: index,
    counts: new Map(),
    rejected: [],
    ambiguous: [],
    disputed: [],
  };
  return {
    ...replay,
    ...written,
    base: base.kind,
    lastIndex: recovery.lastIndex,
    revisionBefore: base.revision,
    revision,
    verdict,
    walEnds,
    limits,
    doubt,
    uncoveredCount,
    summary: describeVerdict(report),
    warnings: [...report.warnings, ...describeLosses(report), ...describePeers(recovery.memberCount)],
    path: dataDir,
    output,
    tookMs: performance.now() - began,
  };
}

/** Returns whether the files themselves prevent the replay. */
function isDamage(error: unknown): error is ToolError {
  return isDataError(error) && error.code !== 'agreement.cluster' && error.code !== 'backup.changing';
}

/** Returns the error that any other command reports for the directory, so that damage has one code and exit status. */
async function findDamage(
  { files, context }: OpenedInput,
  { ignoreClusterId }: Pick<SaveOptions, 'ignoreClusterId'>,
): Promise<ToolError | undefined> {
  try {
    (await openBase(files, { ignoreClusterId, pacer: new Pacer({ signal: context.signal }) })).close();
    return undefined;
  } catch (error) {
    if (!isDamage(error)) throw error;
    return error;
  }
}

function lossError(judged: KnownLosses, dataDir: string): RefusedError {
  const isGuessed = judged.base.kind === 'database' && judged.losses.some(({ kind }) => kind === 'entries');
  const remedy = isGuessed ? `${DISPUTED_REMEDY}, or pass --accept-loss` : '--accept-loss saves what is left';
  return new RefusedError('recover.loss', `saving ${dataDir} can lose data: ${describeFirstLoss(judged)}`, {
    hint: lacksOnlyTail(judged) ? 'pass --keep-tail' : remedy,
  });
}

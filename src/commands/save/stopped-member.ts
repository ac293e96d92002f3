/**
 * `snapshot save` from the directory of a member: writes a backup of the database with the WAL applied. A
 * plain copy of `member/snap/db` loses the last acknowledged writes.
 */
import { RefusedError, type ToolError, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openInput } from '../../input/input.ts';
import { describePeers } from '../../datadir/membership.ts';
import { DISPUTED_REMEDY } from '../../state/uncertain-requests.ts';
import { openRunningSource } from '../../output/capture/running-copy.ts';
import { OutputFile } from '../../output/file.ts';
import {
  describeFirstLoss,
  describeLosses,
  type KnownLosses,
  describeVerdict,
  lacksOnlyTail,
} from '../../recovery/recover-summary.ts';
import { writeBackup } from '../../output/write-backup.ts';
import { openRecovery } from '../../recovery/recover-opening.ts';
import type { SaveOptions, SaveReplay, SaveResult } from './types.ts';

/** The result of `save` for a stopped member. */
export type SavedMember = SaveResult & { replay: SaveReplay };

/**
 * Saves a backup. Returns after it is verified and committed. The directory is not changed. Throws `recover.loss` as
 * soon as the verdict is certain to be PARTIAL, unless `acceptLoss` is set.
 */
export async function saveSnapshot(
  options: SaveOptions & { dataDir: string },
  context: Context,
): Promise<SavedMember> {
  context.expectPhases?.(3);
  using input = await openInput(options.dataDir, options, context);
  input.assertSound();
  const began = performance.now();
  const { name: dataDir, files } = input;
  const { output } = options;
  if (files.walDir === undefined) {
    throw new UsageError('kind.unknown', `${dataDir} is a file, not the data directory of a member`, {
      hint: 'pass the directory that contains member/',
    });
  }
  const file = new OutputFile(output, { inputs: [dataDir, files.walDir] }, context);
  using copy = input.isLocked() ? await openRunningSource(input) : undefined;
  const refusal = (known: KnownLosses, obstacle: ToolError | undefined): ToolError =>
    obstacle ?? lossError(known, dataDir);
  using recovery = await openRecovery(
    [copy ?? input],
    { ...options, refusal: options.acceptLoss ? undefined : refusal },
    context,
  );
  const { report } = recovery;
  const written = await file.write(async (staged) => {
    const backup = await writeBackup(recovery.toBackup('save'), staged, context);
    recovery.assertUnchanged();
    return backup;
  });
  return {
    path: dataDir,
    endpoint: null,
    output,
    verdict: report.verdict === 'CONSISTENT' ? 'consistent' : 'partial',
    revision: report.revision,
    keyCount: null,
    storageVersion: null,
    sizeBytes: written.sizeBytes,
    hash: written.hash,
    sha256: written.sha256.toHex(),
    replay: summarizeReplay(recovery),
    warnings: [...report.warnings, ...describeLosses(report), ...describePeers(recovery.memberCount)],
    tookMs: Math.round(performance.now() - began),
  };
}

function summarizeReplay({ report, lastIndex }: Awaited<ReturnType<typeof openRecovery>>): SaveReplay {
  const { base, replay, walEnds } = report;
  return {
    summary: describeVerdict(report),
    baseKind: base.kind,
    baseIndex: replay?.from ?? base.index ?? 0,
    baseRevision: base.revision,
    appliedIndex: replay?.to ?? base.index ?? 0,
    lastIndex,
    requests: [...(replay?.counts ?? [])].map(([kind, entryCount]) => ({ kind, entryCount })),
    rejected: (replay?.rejected ?? []).map(({ index, what, reason }) => ({ index, kind: what, reason })),
    walEnds: walEnds
      ? {
          endedCount: walEnds.endedCount,
          voterCount: walEnds.voterCount,
          commitIndex: walEnds.committedIndex ?? null,
        }
      : null,
    limits: [...report.limits],
    unconfirmedValueCount: report.uncoveredCount ?? null,
  };
}

function lossError(judged: KnownLosses, dataDir: string): RefusedError {
  const isGuessed = judged.base.kind === 'database' && judged.losses.some(({ kind }) => kind === 'entries');
  const remedy = isGuessed ? `${DISPUTED_REMEDY}, or pass --accept-loss` : '--accept-loss saves what is left';
  return new RefusedError('recover.loss', `saving ${dataDir} can lose data: ${describeFirstLoss(judged)}`, {
    hint: lacksOnlyTail(judged) ? 'pass --keep-tail' : remedy,
  });
}

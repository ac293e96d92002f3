/**
 * `snapshot save` from the directory of a stopped member: writes a backup of the database with the WAL applied. A
 * plain copy of `member/snap/db` loses the last acknowledged writes.
 */
import { Pacer } from '../../bytes/work/pacer.ts';
import { RefusedError, ToolError, UsageError } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import type { Context } from '../../input/context.ts';
import { type OpenedInput, openInput } from '../../input/input.ts';
import { runningMember } from '../../member/assert-stopped.ts';
import { describePeers } from '../../member/membership.ts';
import type { Replay } from '../../member/replay.ts';
import { schemaOfView } from '../../member/schema-reader.ts';
import { type Audit, auditResult } from '../../recovery/audit/audit.ts';
import type { RecoveryBaseKind } from '../../recovery/bases.ts';
import { claimedSource } from '../../recovery/claim.ts';
import { isDataError, openBase } from '../../state/base.ts';
import { groupByUncertainty } from '../../state/losses.ts';
import { DISPUTED_REMEDY, replayMember } from '../../state/member-replay.ts';
import { boltSource } from '../../store/rewrite.ts';
import { encodeOrigin, ORIGIN_KEY } from '../../store/schema/origin.ts';
import type { Version } from '../../store/versions.ts';
import { OutputFile } from '../output-file.ts';
import { describeLosses, describeVerdict, lacksOnlyTail, originOfResult } from '../recover-summary.ts';
import { writeBackup, type WrittenBackup } from '../write-backup.ts';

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
  isClusterIdIgnored?: boolean | undefined;
  /** Also applies the entries that are not known to be committed. */
  keepsTail?: boolean | undefined;
  /** Saves what is left, even if data is lost or may be lost. */
  acceptsLoss?: boolean | undefined;
}

/** The result of `save` from a stopped member. Times are in milliseconds. */
export interface SaveReport
  extends Replay, WrittenBackup, Pick<Audit, 'verdict' | 'limits' | 'doubt' | 'uncoveredCount'> {
  base: RecoveryBaseKind;
  warnings: string[];
  /** The verdict as a sentence. */
  summary: string;
  path: string;
  output: string;
  tookMs: number;
}

/**
 * Saves a backup. Returns after it is verified and committed. The directory is not changed. Throws `recover.loss` if
 * the verdict of the audit is PARTIAL, unless `acceptsLoss` is set.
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
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('saving') });
  let damage: unknown;
  using base = await openBase(files, { isClusterIdIgnored: options.isClusterIdIgnored, pacer }).catch(
    (error: unknown) => {
      if (!isDamage(error)) throw error;
      damage = error;
      return undefined;
    },
  );
  if (!base)
    return {
      ...(await saveRecovered(input, file, options, damage)),
      path: dataDir,
      output,
      tookMs: performance.now() - began,
    };
  const { rows, replay } = await replayMember(base, { ...options, pacer });
  const { source } = base.database;
  const { keepsTail, targetVersion } = options;
  const claim = { rows, source: claimedSource(base.kind, source.name), keepsTail, targetVersion };
  const audit = await auditResult(claim, [input], { pacer, disk: context.disk });
  const judged = { ...audit, revision: replay.revision, affected: groupByUncertainty(audit.keys) };
  if (audit.verdict === 'PARTIAL' && !options.acceptsLoss)
    throw lossError(judged, dataDir, { canStart: true });
  const schema = schemaOfView(rows, source.name);
  // An exact result is like the backup of a running member, and needs no origin record.
  if (!audit.isExact || audit.doubt !== undefined) {
    const origin = originOfResult(judged, audit, { command: 'save' });
    rows.put('meta', Buffer.from(ORIGIN_KEY), encodeOrigin(origin, { ...schema, revision: replay.revision }));
  }
  // A BoltFile that reads a page for the second time reports a duplicate reference.
  const content = {
    open: () => boltSource(new BoltFile(source)),
    edits: rows.edits(),
    inputBytes: source.size,
  };
  const written = await file.write(async (staged) => {
    const backup = await writeBackup(content, staged, context);
    base.assertUnchanged();
    return backup;
  });
  const warnings = [...base.warnings, ...describeLosses(judged), ...describePeers(schema.members.length)];
  const { verdict, limits, doubt, uncoveredCount } = audit;
  return {
    ...replay,
    ...written,
    verdict,
    limits,
    doubt,
    uncoveredCount,
    summary: describeVerdict(judged),
    warnings,
    path: dataDir,
    output,
    tookMs: performance.now() - began,
  };
}

/** Returns whether the files themselves prevent the replay. */
function isDamage(error: unknown): boolean {
  return isDataError(error) && error.code !== 'agreement.cluster' && error.code !== 'backup.changing';
}

/** Saves what `recover` finds in a directory that has no undamaged base. Throws `damage` for a loss that is not accepted. */
async function saveRecovered(
  input: OpenedInput,
  file: OutputFile,
  options: Omit<SaveOptions, 'dataDir'>,
  damage: unknown,
): Promise<Omit<SaveReport, 'path' | 'output' | 'tookMs'>> {
  const { openRecovery } = await import('../recover.ts');
  using recovery = await openRecovery([input], options, input.context).catch((error: unknown) => {
    throw isDamage(error) && !options.acceptsLoss ? damage : error;
  });
  const { report } = recovery;
  // A missing file alone does not tell the operator that anything can be saved.
  if (report.verdict === 'PARTIAL' && !options.acceptsLoss)
    throw damage instanceof ToolError && damage.code === 'io.not-found'
      ? lossError(report, input.name, { canStart: false })
      : damage;
  const written = await file.write(async (staged) => {
    const backup = await recovery.write(staged, 'save');
    recovery.assertUnchanged();
    return backup;
  });
  const { base, verdict, limits, uncoveredCount, revision } = report;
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
    lastIndex: replay.to,
    revisionBefore: base.revision,
    revision,
    verdict,
    limits,
    uncoveredCount,
    summary: describeVerdict(report),
    warnings: [...report.warnings, ...describeLosses(report)],
  };
}

function lossError(
  judged: Parameters<typeof describeLosses>[0],
  dataDir: string,
  { canStart }: { canStart: boolean },
): RefusedError {
  const [first, ...more] = describeLosses(judged);
  const rest = more.length > 0 ? ` (and ${more.length} more)` : '';
  const isGuessed = canStart && judged.losses.some(({ kind }) => kind === 'entries');
  const remedy = isGuessed ? `${DISPUTED_REMEDY}, or pass --accept-loss` : '--accept-loss saves what is left';
  return new RefusedError('recover.loss', `saving ${dataDir} can lose data: ${first}${rest}`, {
    hint: lacksOnlyTail(judged) ? 'pass --keep-tail' : remedy,
  });
}

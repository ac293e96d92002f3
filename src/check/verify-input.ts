/** Verifies one input. The report of an unpacked one has temporary paths until it is rendered. */
import { join, resolve } from 'node:path';
import { listNames } from '../base/fs/directory.ts';
import { Pacer } from '../base/work/pacer.ts';
import { worstOutcome } from './outcome.ts';
import { type ClusterMatch, isWalOnly, type Layer, type VerifyReport } from './report.ts';
import { verify, type CheckOptions } from './verify.ts';
import { type Finding, ToolError } from '../errors.ts';
import { MEMBER_DIRECTORY } from '../format/datadir.ts';
import type { Context } from '../context.ts';
import { assertBinaryCopy } from '../input/file-cause.ts';
import { inputDisplayName, type InputOptions, type OpenedInput, openInput } from '../input/input.ts';
import { isBackupOfZip, isNamedAsBackup } from '../backups/layouts.ts';
import { isSeparateWal } from '../datadir/paths.ts';
import { assertNotV2Backup } from '../datadir/v2-backup.ts';
import {
  type LayerFindingSink,
  reportForEngine,
  unreadableReport,
  withRecoverCommand,
  withRepairAdvice,
} from './repair-advice.ts';

export interface VerifySnapshotOptions
  extends
    Pick<CheckOptions, 'follower' | 'isStrict' | 'keyring' | 'keyringLabel'>,
    Omit<InputOptions, 'skipsLevelCopy' | 'appliesWalToFile' | 'isInPlace'> {
  layers?: readonly Layer[] | undefined;
  isQuick?: boolean | undefined;
  /** Compares an input with a cluster. Returns undefined if damage prevents that. Errors of the server are thrown. */
  compare?: (input: OpenedInput, state: { isSound: boolean }) => Promise<ClusterMatch | undefined>;
  /** Receives each finding before the report is returned. */
  onFinding?: (path: string, finding: Finding & { layer: Layer }) => void;
}

/** Checks one backup, database, directory, archive or stream. Damage is returned in the report, not thrown. */
export async function verifySnapshot(
  path: string,
  asked: VerifySnapshotOptions,
  context: Context,
): Promise<VerifyReport> {
  const options: VerifySnapshotOptions = isWholeWal(path, asked) ? { ...asked, layers: ['WAL'] } : asked;
  const onFinding: LayerFindingSink = (finding) => options.onFinding?.(path, finding);
  try {
    using input = await openInput(path, options, context);
    const checked = await verifyOpened(input, {
      ...options,
      ...(await loadIncludedKeys(input, options)),
      onFinding: (_name, finding) => onFinding(finding),
    });
    if (isWalOnly(options)) return { ...withRecoverCommand(checked, options), path };
    const report = { ...withRepairAdvice(checked, input, options.walDir), path };
    const isSound = worstOutcome([report]) === 'good';
    const cluster = await options.compare?.(input, { isSound });
    if (cluster?.isSame !== false) return { ...report, ...(cluster && { cluster }) };
    const next = { step: { kind: input.isFile ? 'other-cluster' : 'replace-member' } } as const;
    return { ...report, cluster, next, verdict: isSound ? 'FOREIGN' : report.verdict };
  } catch (error) {
    if (error instanceof ToolError && error.code === 'rpc.status') throw error;
    const report = unreadableReport(path, error, onFinding);
    return withRecoverCommand(report, { path: inputDisplayName(path), walDir: options.walDir });
  }
}

/** Returns the keys that a bundle includes, unless the caller has given others. */
async function loadIncludedKeys(
  { includedFiles }: OpenedInput,
  { keyring }: VerifySnapshotOptions,
): Promise<Pick<CheckOptions, 'keyring' | 'keyringLabel'> | undefined> {
  if (keyring || includedFiles.size === 0) return undefined;
  const keys = (await import('./keyring-file.ts')).findIncludedKeys(includedFiles);
  return keys && { keyring: keys.keyring, keyringLabel: keys.label };
}

/** Returns whether all layers are asked for, and the input has only that of the WAL. */
export function isWholeWal(path: string, { layers, isQuick }: VerifySnapshotOptions): boolean {
  return layers === undefined && !isQuick && isSeparateWal(path);
}

/** Like `verifySnapshot`, for an input that is already open. */
export function verifyOpened(input: OpenedInput, options: VerifySnapshotOptions = {}): Promise<VerifyReport> {
  const onFinding: LayerFindingSink = (finding) => options.onFinding?.(input.name, finding);
  const checking = isWalOnly(options)
    ? checkWalOnly(input, options, onFinding)
    : check(input, options, onFinding);
  return checking.catch((error: unknown) => unreadableReport(input.name, error, onFinding));
}

async function check(
  input: OpenedInput,
  options: VerifySnapshotOptions,
  onFinding: LayerFindingSink,
): Promise<VerifyReport> {
  const { name, path, walDir, databaseCopy, level } = input;
  const { signal, progress } = input.context;
  const { layers, isQuick = false } = options;
  const hasPages = !isQuick && (layers === undefined || layers.includes('pages'));
  if (input.isFile) await assertBinaryCopy(input, new Pacer({ signal }));
  else assertNotV2Backup(input.files.database, name);
  const report = await verify(path, {
    layers,
    isQuick,
    walDir,
    databaseCopy,
    needsDigest: input.isFile && ([name, path].some(isNamedAsBackup) || isBackupOfZip(name, path)),
    damage: hasPages ? input.ownDamage : input.damage,
    level,
    signal,
    progress: progress?.(`verifying ${name}`),
    onFinding,
    follower: options.follower,
    keyring: options.keyring,
    keyringLabel: options.keyringLabel,
    isStrict: options.isStrict ?? true,
    checkFacts: await loadFactCheck(input, options),
  });
  if (report.kind === 'data directory') await noteOtherData(input);
  const includedNames = [...input.includedFiles.keys()];
  return reportForEngine(includedNames.length > 0 ? { ...report, includedNames } : report, input);
}

/** Names the backups and copies beside `member`, which the verdict does not cover. */
async function noteOtherData({ path, walDir, context }: OpenedInput): Promise<void> {
  const others = listNames(path).filter((name) => name !== MEMBER_DIRECTORY);
  if (others.length === 0) return;
  const { mayHoldData } = await import('../input/member-files.ts');
  for (const other of others.map((name) => join(path, name)))
    if (resolve(other) !== resolve(walDir ?? path) && mayHoldData(other))
      context.notice?.(`${other} is not a part of the member, so the member's verdict does not cover it`);
}

/** Returns the comparison with the manifest of a bundle. The manifest does not describe a WAL from `walDir`. */
async function loadFactCheck(
  input: OpenedInput,
  { layers, isQuick, walDir }: VerifySnapshotOptions,
): Promise<CheckOptions['checkFacts']> {
  const { manifest } = input;
  if (!manifest || isQuick || walDir !== undefined) return undefined;
  const { checkFacts, hashFacts } = await import('./manifest-facts.ts');
  const hasContent = layers?.includes('history') ?? true;
  return async (facts, sink) =>
    checkFacts(manifest, { ...facts, ...(hasContent && (await hashFacts(input))) }, sink);
}

async function checkWalOnly(
  input: OpenedInput,
  options: VerifySnapshotOptions,
  onFinding: LayerFindingSink,
): Promise<VerifyReport> {
  const { verifyWal } = await import('./verify-wal.ts');
  const { name, path, walDir, databaseCopy, damage } = input;
  const { signal, progress } = input.context;
  const report = await verifyWal(path, {
    walDir,
    databaseCopy,
    damage,
    signal,
    progress: progress?.(`verifying the WAL of ${name}`),
    onFinding,
    checkFacts: await loadFactCheck(input, options),
  });
  return reportForEngine(report, input);
}

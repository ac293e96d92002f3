/** `verify`: expands folders of backups, verifies each input, and judges them together. */
import { basename } from 'node:path';
import { catalog, type Series } from '../../backups/catalog.ts';
import { parseBackupName } from '../../backups/name.ts';
import { chooseNewest } from '../../backups/newest.ts';
import { PIECES_FOLDER } from '../../backups/piece-name.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import { sh } from '../../base/text/shell.ts';
import { step } from '../../base/text/step.ts';
import { isWalOnly, type Layer, LAYERS, type VerifyReport } from '../../check/report.ts';
import { type Context, plainContext } from '../../context.ts';
import { type ErrorCode, type ToolError, UsageError } from '../../errors.ts';
import {
  type BackupList,
  listBackups,
  type ListedBackup,
  listInputs,
  type ListOptions,
  noBackupError,
} from '../../input/backup-list.ts';
import { childPath } from '../../input/folder-entry.ts';
import { type ConnectionOptions, readConnection } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import type { RunOptions } from '../../ui/options.ts';
import {
  type BackupSummary,
  type CheckedBackup,
  checkedBackup,
  listWarnings,
  summarizeBackups,
} from './backup-summary.ts';
import type { FleetOptions } from './fleet.ts';
import type { PieceCheck } from './piece-check.ts';
import type { VerifiedPieces } from './verified-pieces.ts';
import { summarizeWarnings, toVerifiedInput, type VerifiedInput, type VerifyResult } from './result.ts';
import { unreadableReport } from '../../check/repair-advice.ts';
import { isWholeWal, verifySnapshot, type VerifySnapshotOptions } from '../../check/verify-input.ts';

/** The options of `verify`. With `endpoints`, each input is also compared with that cluster. */
export interface VerifyOptions extends RunOptions, ConnectionOptions, FleetOptions {
  /**
   * Treats each directory as a folder of backups, even if it has a WAL or a stray `member`, and passes notices to the log.
   * `maxAge` and `newest` also imply the former.
   */
  summary?: boolean | undefined;
  /** Maximum age of the newest backup, in milliseconds. */
  maxAge?: number | undefined;
  /** Globs of the files in a folder to skip. */
  exclude?: readonly string[] | undefined;
  /** Number of backups to read from each folder and from each series in it, the newest. Defaults to all. */
  newest?: number | undefined;
  /** Checks only the SHA-256 and the meta pages. */
  quick?: boolean | undefined;
  /** Layers to check: `SHA-256`, `pages`, `history`, `schema` or `WAL`. Defaults to all. */
  layers?: readonly string[] | undefined;
  /** WAL directory, if it is outside the data directory. Defaults to that of this host's etcd, if it uses the input. */
  walDir?: string | undefined;
  /** The API server's EncryptionConfiguration file. An input is `unchecked` unless it decrypts every live object. */
  encryptionConfig?: string | undefined;
  /** Maximum size of an unpacked archive in bytes. Defaults to 256 GiB. */
  maxSize?: number | undefined;
  /** Maximum compression ratio of an archive beyond its first GiB. Defaults to 250. */
  maxRatio?: number | undefined;
  /** Maximum number of entries in an archive. Defaults to 20,000. */
  maxEntries?: number | undefined;
  /** Receives the given paths after the folders are listed, before any input is checked. */
  onListed?: ((operands: readonly ListedOperand[]) => void) | undefined;
  /** Receives each input as soon as it is checked. */
  onInput?: ((input: VerifiedInput) => void | Promise<void>) | undefined;
}

/** A given path. */
export interface ListedOperand {
  /** The path, as it was given. */
  path: string;
  /** Whether it is a folder of backups. */
  isFolder: boolean;
}

const SIGNS_OF_REMOVAL: readonly ErrorCode[] = ['io.not-found', 's3.changed'];

interface SeriesOptions
  extends Pick<VerifyOptions, 'exclude' | 'maxAge' | 'onInput'>, Pick<ListOptions, 'isNightly'> {
  checks?: VerifySnapshotOptions;
  verify(backup: ListedBackup, context: Context): Promise<VerifyReport>;
}

/** A summary, with the result of each input in the order of the check. */
export type VerifiedBackups = BackupSummary & { inputs: VerifiedInput[]; pieces: VerifiedPieces[] };

/** Verifies the inputs in order. Damage is part of the result. */
export async function verifyInputs(
  inputs: string | readonly string[],
  options: VerifyOptions,
  outer: Context,
): Promise<VerifyResult> {
  const { recursive = false, maxAge, exclude, newest } = options;
  const summary = options.summary || recursive;
  const checks = readChecks(options);
  const verifyInput = await loadVerifier(options, outer);
  const isNightly = summary || maxAge !== undefined || newest !== undefined;
  // A summary has one line per backup, so notices about unpacking go to the log.
  const context = summary ? { ...outer, notice: (line: string) => outer.log.info({}, line) } : outer;
  let hasMember: Promise<boolean> | undefined;
  const verifyListed = async ({ path }: ListedBackup, inner: Context): Promise<VerifyReport> => {
    const walDir = options.walDir ?? (await findHostWal(path, outer));
    const report = await verifyInput(path, { ...checks, walDir }, inner);
    const canRestoreMember =
      report.next.step?.kind === 'restore' && (await (hasMember ??= findMember(outer)));
    return { ...report, next: { ...report.next, inputFlags: context.inputFlags ?? sh``, canRestoreMember } };
  };
  const verifyLists = async (lists: readonly BackupList[]): Promise<VerifyResult> =>
    toResult(
      lists,
      await verifySeries(lists, { ...options, isNightly, checks, verify: verifyListed }, context),
    );
  const paths = [inputs].flat();
  if (recursive || options.shard !== undefined) {
    options.onListed?.(paths.map((path) => ({ path, isFolder: true })));
    const { verifyFleet } = await import('./fleet.ts');
    return await verifyFleet(paths, { ...options, verify: (list) => verifyLists([list]) }, context);
  }
  const lists = await listSeries(paths, { ...checks, exclude, newest, isNightly }, outer);
  options.onListed?.(lists.map(({ path, isFolder }) => ({ path, isFolder })));
  return await verifyLists(lists);
}

/** Returns the result of a run that an error has prevented. */
export async function failAll(paths: readonly string[], error: ToolError): Promise<VerifyResult> {
  const lists = paths.map((path) => ({ path, isFolder: false, backups: [], skipped: [], error }));
  return toResult(lists, await verifySeries(lists, { verify: () => Promise.reject(error) }, plainContext()));
}

/** Returns the options of the check of each input. Throws `usage` for an unknown layer. */
export function readChecks({
  quick,
  layers = [],
  maxSize,
  maxRatio,
  maxEntries,
}: VerifyOptions): VerifySnapshotOptions {
  const limits = {
    ...(maxSize !== undefined && { sizeBytesMax: maxSize }),
    ...(maxRatio !== undefined && { ratioMax: maxRatio }),
    ...(maxEntries !== undefined && { entriesMax: maxEntries }),
  };
  return { layers: layers.length === 0 ? undefined : layers.map(readLayer), isQuick: quick, limits };
}

/** Ignores letter case. Throws `usage` for an unknown name. */
function readLayer(name: string): Layer {
  const layer = LAYERS.find((known) => known.toLowerCase() === name.toLowerCase());
  if (layer) return layer;
  throw new UsageError(
    'usage',
    `${flagText('layers')} takes ${LAYERS.join(', ')}, not ${JSON.stringify(name)}`,
  );
}

/** Returns the check of one input. Loads the client only if there is a server to compare with. */
async function loadVerifier(
  options: VerifyOptions,
  { environment }: Context,
): Promise<typeof verifySnapshot> {
  const keyring = await loadKeyring(options);
  // ETCDCTL_ENDPOINTS alone does not ask for the comparison, so that a check stays offline by default.
  const server = options.endpoints?.length ? readConnection(options, environment) : undefined;
  if (!server) return (path, checks, context) => verifySnapshot(path, { ...checks, keyring }, context);
  const { verifyAgainstCluster } = await import('./cluster-match.ts');
  return (path, checks, context) => verifyAgainstCluster(path, { ...checks, keyring, server }, context);
}

/** Throws `usage` if the check would not read the objects. */
async function loadKeyring(options: VerifyOptions): Promise<VerifySnapshotOptions['keyring']> {
  if (options.encryptionConfig === undefined) return undefined;
  const { isQuick, layers } = readChecks(options);
  if (isQuick || layers?.includes('history') === false)
    throw new UsageError('usage', `${flagText('encryption-config')} needs the layer history`);
  return (await import('../../check/keyring-file.ts')).readKeyring(options.encryptionConfig);
}

/** Returns the `wal-dir` of this host's etcd, if that etcd uses the data directory and it has no WAL of its own. */
async function findHostWal(path: string, { environment, notice }: Context): Promise<string | undefined> {
  if (!isDirectory(`${path}/member`) || isDirectory(`${path}/member/wal`)) return undefined;
  const { hostUsing } = await import('../../host/find.ts');
  const { settingPath } = await import('../../host/host.ts');
  const { Root } = await import('../../host/root.ts');
  const host = hostUsing(path, new Root(environment['ETCDKIT_ROOT'] || undefined));
  const walDir = host && settingPath(host, 'wal-dir');
  if (walDir !== undefined) notice?.(`using the WAL in ${walDir}, from ${host!.source}`, 'routine');
  return walDir;
}

async function findMember({ environment }: Context): Promise<boolean> {
  const { canRestoreMember } = await import('../../host/find.ts');
  return canRestoreMember(environment['ETCDKIT_ROOT'] || undefined);
}

/** Expands the operands, unless they are WALs. */
async function listSeries(
  paths: readonly string[],
  options: VerifySnapshotOptions & ListOptions,
  context: Context,
): Promise<BackupList[]> {
  // A nightly check must not take a WAL for a backup.
  const areWals = !options.isNightly && paths.every((path) => isWholeWal(path, options));
  if (!areWals && !isWalOnly(options)) return await listInputs(paths, options, context);
  return paths.map((path) => ({ path, isFolder: false, backups: [{ path }], skipped: [] }));
}

function toResult(lists: readonly BackupList[], series: VerifiedBackups): VerifyResult {
  const { verdict, inputs } = series;
  const isOnlyChanged = verdict === 'unchecked' && inputs.every((input) => input.verdict !== 'unchecked');
  return {
    verdict: isOnlyChanged ? 'changed' : verdict,
    checkedAt: new Date(series.checkedMs).toISOString(),
    inputs,
    pieceFolders: series.pieces,
    folders: lists.flatMap(({ path, isFolder }) => (isFolder ? path : [])),
    skipped: series.skipped.map(({ path, reason }) => ({ path, reason })),
    newest: series.newest?.path ?? null,
    newestGood: series.newestGood?.path ?? null,
    advanced: series.hasAdvanced ?? null,
    maxAgeMs: series.maxAgeMs ?? null,
    tooOld: series.isTooOld,
    warnings: [...listWarnings(series), ...summarizeWarnings(inputs)],
    fleet: null,
  };
}

/** Verifies the inputs in order. A folder without a backup gets a failed report of its own. */
export async function verifySeries(
  lists: readonly BackupList[],
  options: SeriesOptions,
  context: Context,
): Promise<VerifiedBackups> {
  const checked: CheckedBackup[] = [];
  const inputs: VerifiedInput[] = [];
  const pieces: VerifiedPieces[] = [];
  const skipped = lists.flatMap((list) => list.skipped);
  const listed = lists.flatMap(({ backups, older = [] }) => [...older, ...backups]);
  const series = catalog(listed);
  const add = async (report: VerifyReport, file?: ListedBackup): Promise<void> => {
    const backup = checkedBackup(report, file);
    const input = toVerifiedInput(withoutDoubtfulRestore(report, series), backup);
    checked.push(backup);
    inputs.push(input);
    await options.onInput?.(input);
  };
  context.expectPhases?.(lists.flatMap(({ backups }) => backups).length);
  for (const list of lists) {
    const countBefore = checked.length;
    await using pieceCheck = await openPieceCheck(list, options, context);
    for (const backup of list.backups) {
      const verify = (inner: Context): Promise<VerifyReport> => options.verify(backup, inner);
      const report = await (pieceCheck?.add(backup.path, verify) ?? verify(context));
      const isMissing = report.findings.some(({ code }) => SIGNS_OF_REMOVAL.includes(code));
      if (list.isFolder && isMissing && !(await isStillListed(backup, list, options, context)))
        skipped.push({ path: backup.path, reason: 'removed during the check' });
      else await add(report, backup);
    }
    if (checked.length === countBefore)
      await add(unreadableReport(list.path, list.error ?? noBackupError(list)));
    const finished = await pieceCheck?.finish();
    if (finished) pieces.push(finished.pieces);
    if (finished?.report) await add(finished.report);
  }
  const doubts = lists.flatMap((list) => [...listDoubts(list), ...warnOfNoPieces(list, pieces)]);
  return {
    ...summarizeBackups(checked, { nowMs: Date.now(), maxAgeMs: options.maxAge, skipped, series, doubts }),
    inputs,
    pieces,
  };
}

/** The pieces belong to the layer `WAL`. */
async function openPieceCheck(
  list: BackupList,
  { checks = {} }: SeriesOptions,
  context: Context,
): Promise<PieceCheck | undefined> {
  if (!list.hasPieces || checks.layers?.includes('WAL') === false) return undefined;
  return await (await import('./piece-check.ts')).PieceCheck.open(list, checks, context);
}

/** This is no damage, because a job can withhold its pieces, and a copy can leave them out. */
function warnOfNoPieces(list: BackupList, checked: readonly VerifiedPieces[]): string[] {
  const path = childPath(list.path, PIECES_FOLDER);
  const isFollowed = parseBackupName(basename(list.backups.at(-1)?.path ?? ''))?.index !== undefined;
  const own = checked.find((pieces) => pieces.path === path);
  const isEmpty = own?.verdict === 'good' && own.pieceCount === 0 && !list.older;
  const isAbsent = !list.hasPieces && !list.skipped.some((skipped) => skipped.path === path);
  if (!list.isFolder || !isFollowed || !(isEmpty || isAbsent)) return [];
  return [`${list.path} has no pieces, so only its backups can be restored`];
}

/** Replaces the advice to restore a backup from after an open fall. */
function withoutDoubtfulRestore(report: VerifyReport, all: readonly Series[]): VerifyReport {
  const series = all.find(({ backups }) => backups.some(({ path }) => path === report.path));
  const { openFall } = series ?? {};
  if (!openFall || report.next.step?.kind !== 'restore') return report;
  if (parseBackupName(basename(report.path))!.timeMs < openFall.after.timeMs) return report;
  const hint = [
    step(`it is from after a loss of data; the last backup before that is ${openFall.before.path}`),
  ];
  return { ...report, next: { ...report.next, step: { kind: 'hint', hint } } };
}

/** Returns the reasons why the newest file of a folder may be the wrong one, except those that the summary has. */
function listDoubts({ isFolder, backups, older = [] }: BackupList): string[] {
  const doubts = isFolder ? (chooseNewest([...older, ...backups], Date.now())?.doubts ?? []) : [];
  return doubts.flatMap(({ kind, text }) => (kind === 'new-id' || kind === 'suspect' ? text : []));
}

/** Lists the folder again. A retention job removes a backup with its companions, whereas a lost one is still expected. */
async function isStillListed(
  backup: ListedBackup,
  list: BackupList,
  { exclude, isNightly }: SeriesOptions,
  context: Context,
): Promise<boolean> {
  const { backups, isFolder, error } = await listBackups(list.path, { exclude, isNightly }, context);
  return error !== undefined || !isFolder || backups.some(({ path }) => path === backup.path);
}

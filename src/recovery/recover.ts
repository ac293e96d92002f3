/** `recover`: writes a verified backup from damaged databases, data directories, backups and WALs. */
import { realpathSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { disposableList } from '../base/closing.ts';
import { render } from '../base/text/render.ts';
import { isThere, nearestExisting } from '../base/fs/directory.ts';
import { rollBack, type StagedFile, stageFile } from '../base/fs/staging.ts';
import { Pacer } from '../base/work/pacer.ts';
import { affectedBy, CorruptError, ToolError, UnsupportedError, UsageError } from '../errors.ts';
import {
  type BackupList,
  backupsBesideWal,
  listInputs,
  type ListOptions,
  looksLikeBackup,
  noBackupError,
  type SkippedFile,
} from '../input/backup-list.ts';
import { assertChosen, chooseInList } from '../input/newest-backup.ts';
import type { Context } from '../context.ts';
import { openDamagedInput } from '../input/damaged-input.ts';
import { hasDatabaseRemains } from '../input/file-cause.ts';
import type { OpenedInput } from '../input/input.ts';
import { isNamedAsText } from '../backups/layouts.ts';
import { listMemberFiles, mayHoldData } from '../input/member-files.ts';
import { type JoinedPieces, joinPiecesSince, readDestination } from '../input/pieces.ts';
import { isS3Url } from '../input/s3/url.ts';
import { OutputFile } from '../output/file.ts';
import { writeBackup } from '../output/write-backup.ts';
import { openFollowed } from './followed.ts';
import { openRecovery, type Recovery } from './recover-opening.ts';
import type { RecoveryOptions } from './planner/plan.ts';
import type { AffectedKey, Loss } from './evidence/losses.ts';
import { assertAbsent, assertOutside } from '../output/path.ts';
import { affectedJson, type RecoverReport } from './recover-summary.ts';
import { openRunningCopy, openRunningSource } from '../output/capture/running-copy.ts';

/** A smaller file, such as the token of k3s, cannot hold a page of keys. */
const STRAY_BYTES_MAX = 4096;

export interface RecoveryRequest extends RecoveryOptions, ListOptions {
  /** Path of the backup to create. It must not exist. If it is omitted, only the plan is made. */
  output?: string | undefined;
  /** Path of a new file that lists every loss and every affected key, one JSON object per line. */
  lost?: string | undefined;
  /** WAL directory of the only data directory among the inputs, if it is outside of it. */
  walDir?: string | undefined;
}

const FILE_MODE = 0o600;
const LOST_CHUNK_SIZE = 1 << 16;

/**
 * Recovers the newest state that the inputs allow. A loss is returned in the report, not thrown. The inputs are not
 * changed. Throws `recover.nothing` if they hold no data, and `lock.held` if etcd runs on one and `until` is not set.
 */
export async function recover(
  paths: readonly string[],
  options: RecoveryRequest,
  context: Context,
): Promise<RecoverReport> {
  context.expectPhases?.(options.output === undefined ? 1 : 3);
  assertOutputs(paths, options);
  using inputs = disposableList<OpenedInput>();
  const unreadable = new Map<string, ToolError>();
  const began = performance.now();
  const lists = (await listInputs(paths, options, context)).map(withInputs);
  const destinations = await Promise.all(lists.map((list) => readDestination(list, context)));
  const [destination] = paths.length === 1 && options.walDir === undefined ? destinations : [];
  using followed =
    destination &&
    (await openFollowed({ ...options, folder: paths[0]!, destination, use: 'recover' }, context));
  if (followed) return await writeRecovery(followed, { ...options, began }, context);
  for (const list of lists) {
    const doubts = chooseInList(list)?.doubts ?? [];
    // A second input, or a point, decides the history.
    if (lists.length === 1 && options.until === undefined) assertChosen(list.path, doubts, 'recover');
    for (const { text } of doubts) context.notice?.(`Warning: ${text}`);
  }
  const listed = new Map(lists.flatMap((list) => list.backups).map((backup) => [backup.path, backup]));
  for (const { path, sizeBytes = Infinity } of listed.values()) {
    try {
      const isSmallFile =
        !paths.includes(path) && !isS3Url(path) && sizeBytes > 0 && sizeBytes < STRAY_BYTES_MAX;
      if (isSmallFile) await assertOfEtcd(path, context);
      inputs.push(await openWithFiles(path, options, context));
    } catch (error) {
      const isListed =
        error instanceof ToolError &&
        ['io.not-found', 'io.not-a-file', 'kind.several'].includes(error.code) &&
        !paths.includes(path);
      if (!isListed && !isUnreadable(error)) throw error;
      unreadable.set(path, error);
    }
  }
  if (inputs.length === 0) throw [...unreadable.values()][0]!;
  const unlisted = lists
    .flatMap((list) => list.skipped)
    .filter(({ path, isKnown }) => isKnown || !paths.some((input) => resolve(input) === resolve(path)));
  const withData: SkippedFile[] = [];
  for (const entry of unlisted)
    if (!entry.isKnown && (await mayBeInput(entry.path, context))) withData.push(entry);
  const skipped = unlisted
    .filter((entry) => !withData.includes(entry))
    .map(({ path, reason }) =>
      lists.some((list) => list.path === path)
        ? `skipped in ${path}: ${reason}`
        : `${path} is skipped: ${reason}`,
    );
  const reasons = Array.from(
    unreadable,
    ([path, { code, message, hint }]) =>
      `${path} is unreadable: ${message}${code === 'bundle.identity' ? `; ${hint}` : ''}`,
  );
  reasons.push(...inputs.flatMap(({ laterDeltas }) => laterDeltas ?? []));
  for (const { path } of withData)
    reasons.push(`${path} may hold data of etcd, so pass it on its own or leave it out with --exclude`);
  if (options.walDir !== undefined && inputs.every((input) => input.isFile))
    inputs.push(await openDamagedInput(options.walDir, {}, context));
  using pieces = disposableList<JoinedPieces>();
  for (const files of destinations) {
    const joined = await joinPiecesSince(files, options.until, context);
    if (joined) pieces.push(joined);
    reasons.push(...(joined?.unread ?? []).map(({ message }) => message));
  }
  const all = [...inputs, ...pieces.flatMap(({ wals }) => wals)];
  using recovery = await openRecovery(all, { ...options, unreadable: reasons, skipped }, context);
  return await writeRecovery(recovery, { ...options, began }, context);
}

/** Throws unless the outputs are new files outside of the inputs. */
function assertOutputs(paths: readonly string[], { output, lost, walDir }: RecoveryRequest): void {
  for (const path of [output, lost].filter((given) => given !== undefined)) {
    assertAbsent(path);
    assertOutside(path, ...paths, ...(walDir === undefined ? [] : [walDir]));
  }
  if (lost !== undefined && output !== undefined && isSamePath(lost, output))
    throw new UsageError('usage', `the backup and the list of losses cannot both be written to ${lost}`);
}

async function mayBeInput(path: string, context: Context): Promise<boolean> {
  if (!isS3Url(path)) return mayHoldData(path);
  const { mayHoldRemoteData } = await import('../input/s3/stray-data.ts');
  return !isNamedAsText(basename(path)) && (await mayHoldRemoteData(path, context));
}

/** Throws `kind.unknown` for a file in a folder that is neither an archive nor what is left of a database. */
async function assertOfEtcd(path: string, { signal }: Context): Promise<void> {
  if (looksLikeBackup({ path }) || (await hasDatabaseRemains(path, new Pacer({ signal })))) return;
  throw new ToolError('kind.unknown', 'it is not data of etcd; if it never was, leave it out with --exclude');
}

/** Throws if the input does not exist, or is a directory without a file of etcd. */
async function openWithFiles(
  path: string,
  { walDir, until }: RecoveryRequest,
  context: Context,
): Promise<OpenedInput> {
  const input = await openDamagedInput(path, { walDir, appliesWalToFile: true }, context);
  try {
    const { snapDir, databases } = listMemberFiles(input);
    if (snapDir === undefined || databases.length === 0 || !input.isLocked()) return input;
    // An earlier point does not depend on the last writes.
    const copy = await (until ? openRunningCopy(input, { hasDatabase: true }) : openRunningSource(input));
    input[Symbol.dispose]();
    return copy;
  } catch (error) {
    using _ = input;
    throw error;
  }
}

/** Returns the list with the inputs to open. Throws if it could not be made. */
function withInputs(list: BackupList): BackupList {
  const { path, isFolder, backups, skipped, error } = list;
  if (error) throw error;
  if (isFolder && backups.length > 0) return list;
  if (isFolder && skipped.some(({ isKnown }) => isKnown)) throw noBackupError(list);
  return {
    ...list,
    backups: [path, ...backupsBesideWal(path)].map((backup) => ({ path: backup })),
    skipped: isFolder ? [] : skipped,
  };
}

/** Returns whether the content of an input is the problem, and not its path or the machine. */
function isUnreadable(error: unknown): error is ToolError {
  if (error instanceof ToolError && error.code === 'kind.unknown') return !(error instanceof UsageError);
  return error instanceof UnsupportedError || (error instanceof CorruptError && affectedBy(error) !== 'path');
}

/** Writes the files that the options name. `began` is the start time of the recovery. */
async function writeRecovery(
  recovery: Recovery,
  { lost, output, began }: RecoveryRequest & { began: number },
  context: Context,
): Promise<RecoverReport> {
  const { report } = recovery;
  using list = lost === undefined ? undefined : stageFile(context.disk, lost, { mode: FILE_MODE });
  if (list) writeLost(render(report.losses, context), recovery.affectedKeys(), list);
  recovery.releaseKeys();
  const commitList = (): void => {
    recovery.assertUnchanged();
    list?.commitNew();
  };
  let backup: StagedFile | undefined;
  try {
    if (output === undefined) commitList();
    else
      await new OutputFile(output, {}, context).write(async (staged) => {
        backup = staged;
        const { sizeBytes, sha256 } = await writeBackup(recovery.toBackup('recover'), staged, context);
        report.backup = { path: output, sizeBytes, sha256 };
        // The backup is committed last, so it never exists without its list of losses.
        commitList();
      });
  } catch (error) {
    if (backup) rollBack([backup]);
    const isForeign =
      error instanceof ToolError && ['io.exists', 'restore.target-exists'].includes(error.code);
    if (list && (output === undefined || isForeign || !isThere(output))) rollBack([list]);
    throw error;
  }
  return { ...report, tookMs: performance.now() - began };
}

function isSamePath(a: string, b: string): boolean {
  const resolveFolder = (path: string): string => realpathSync(nearestExisting(dirname(resolve(path))));
  return basename(a) === basename(b) && resolveFolder(a) === resolveFolder(b);
}

function writeLost(losses: readonly Loss[], keys: Iterable<AffectedKey>, staged: StagedFile): void {
  let [text, position] = ['', 0];
  const flush = (): void => {
    const bytes = Buffer.from(text);
    staged.write(bytes, position);
    [text, position] = ['', position + bytes.length];
  };
  const add = (line: object): void => {
    text += `${JSON.stringify(line)}\n`;
    if (text.length >= LOST_CHUNK_SIZE) flush();
  };
  for (const { kind, message, revisions, entries } of losses) {
    if (!revisions) add({ loss: kind, message, entries });
    for (const range of revisions ?? []) add({ loss: kind, ...range });
  }
  for (const key of keys) add(affectedJson(key));
  flush();
}

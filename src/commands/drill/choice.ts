/** Chooses the backup of a drill, and judges its age. */
import { basename } from 'node:path';
import { type AgeLimit, findBackupTimeMs, findDataTimeMs, isTooOld } from '../../backups/age.ts';
import { catalog, CLOCK_SKEW_MS, nameSeries } from '../../backups/catalog.ts';
import { isNamedAsText } from '../../backups/layouts.ts';
import { chooseNewest } from '../../backups/newest.ts';
import { findWay } from '../../backups/route.ts';
import type { FollowedFiles } from '../../backups/streams.ts';
import { describeShortfall } from '../../backups/warnings.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import type { Context } from '../../context.ts';
import { ToolError, UsageError } from '../../errors.ts';
import {
  type BackupList,
  EXCLUDED,
  listBackups,
  type ListedBackup,
  noBackupError,
} from '../../input/backup-list.ts';
import { assertChosen } from '../../input/newest-backup.ts';
import { mayHavePieces, statInput } from '../../input/operand.ts';
import { readDestination } from '../../input/pieces.ts';
import type { Until } from '../../recovery/evidence/until.ts';
import { flagText } from '../../ui/flags.ts';

/** The options of `drill` for a folder of backups. */
export interface DrillChoiceOptions {
  /** Globs of the files to skip in a folder of backups. */
  exclude?: readonly string[] | undefined;
  /** Use only the series of this source in a folder of backups. */
  source?: string | undefined;
}

/** Returns the newest backup of a folder, because a restore would use that one. Throws `backup.choice`. */
export async function chooseBackup(
  operand: string,
  { exclude, source }: DrillChoiceOptions,
  context: Context,
): Promise<ListedBackup> {
  const listed = await listBackups(operand, { exclude }, context);
  if (listed.error) throw listed.error;
  const list = source === undefined ? listed : selectSource(listed, source);
  const choice = chooseNewest(list.backups, Date.now());
  if (!choice) throw noBackupError(list);
  const { newest, doubts } = list.isFolder ? choice : { ...choice, doubts: [] };
  const canSelect = source === undefined && doubts[0]?.kind === 'several';
  assertChosen(operand, doubts, 'drill', canSelect ? `, or select a series with ${flagText('source')}` : '');
  if (list.backups.length > 1)
    context.notice?.(
      `${operand}: using the newest of ${list.backups.length} backups, ${newest.path}`,
      'routine',
    );
  for (const { path, reason, isKnown } of list.skipped)
    if (reason === EXCLUDED || (!isKnown && !isNamedAsText(basename(path))))
      context.notice?.(`${path} is skipped: ${reason}`);
  for (const warning of [...doubts.map(({ text }) => text), ...describeShortfall(newest.path)])
    context.notice?.(`Warning: ${warning}`);
  return newest;
}

/** Returns the selected files of a destination of `backup --follow`, if its pieces count for the point. */
export async function chooseDestination(
  operand: string,
  { exclude, source, until }: DrillChoiceOptions & { until: Until | undefined },
  context: Context,
): Promise<FollowedFiles | undefined> {
  if (!mayHavePieces(operand)) return undefined;
  const listed = await listBackups(operand, { exclude }, context);
  if (!listed.hasPieces) return undefined;
  const all = await readDestination(source === undefined ? listed : selectSource(listed, source), context);
  const streams = all!.streams.filter(([first]) => (source ?? first!.source) === first!.source);
  const destination = { ...all!, streams };
  return findWay(destination, until) && destination;
}

function selectSource(list: BackupList, source: string): BackupList {
  if (!list.isFolder) throw new UsageError('usage', `${flagText('source')} needs a folder of backups`);
  const series = catalog(list.backups).filter((candidate) => nameSeries(candidate) === source);
  const paths = new Set(series.flatMap(({ backups }) => backups.map(({ path }) => path)));
  if (paths.size === 0)
    throw new ToolError('io.not-found', `${list.path} has no backup from source ${source}`);
  return { ...list, backups: list.backups.filter(({ path }) => paths.has(path)) };
}

/** Returns the time of the data. A time that is unknown or in the future is null, and exceeds any maximum age. */
export function judgeAge(
  { path, modifiedMs = statInput(path)?.mtimeMs }: ListedBackup,
  { maxAgeMs, kubernetes }: Pick<AgeLimit, 'maxAgeMs'> & { kubernetes: KubeNeeds | null },
): { backupAt: string | null; isTooOld: boolean } {
  const nowMs = Date.now();
  const timeMs = findDataTimeMs(findBackupTimeMs({ path, modifiedMs }, nowMs) ?? Infinity, kubernetes);
  return {
    backupAt: timeMs > nowMs + CLOCK_SKEW_MS ? null : new Date(timeMs).toISOString(),
    isTooOld: isTooOld(timeMs, { nowMs, maxAgeMs }),
  };
}

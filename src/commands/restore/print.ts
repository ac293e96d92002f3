/** Formats the report of `snapshot restore`. */
import { join } from 'node:path';
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { formatId } from '../../format/ids.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { RestoreReport } from './restore.ts';
import { describeOrigin } from '../../store/schema/origin.ts';
import { dataLine, labeledLine as line, tookLine, wrapped } from '../../ui/print/text.ts';

/** Returns the text report. */
export function restoreText(report: RestoreReport, { isVerbose }: { isVerbose: boolean }): string {
  const { members, isDryRun, backup } = report;
  const [planned, done] = backup ? ['would prepare', 'prepared'] : ['would restore', 'restored'];
  let text = `${isDryRun ? planned : done} ${escapeControls(report.path)} for etcd ${report.targetVersion}\n`;
  text += backup
    ? line('output', `${backup}; the cluster is unchanged until the reset`)
    : line(
        'cluster',
        `${formatId(report.clusterId)}, ${plural(members.length, 'member')}, token ${report.token}`,
      );
  for (const { id, name, peerUrls, isLearner, dataDir } of members) {
    const parts = [formatId(id), name, peerUrls.join(','), ...(isLearner ? ['learner'] : [])];
    text += dataLine('', `${parts.join('  ')}${dataDir === undefined ? '' : ` → ${dataDir}`}`);
  }
  for (const { dataDir, walDir } of members) {
    if (dataDir === undefined || walDir === undefined || walDir === join(dataDir, 'member', 'wal')) continue;
    text += line('WAL', walDir);
  }
  text += line('backup', describeSnapshot(report));
  for (const change of report.origin ? describeOrigin(report.origin) : []) text += line('origin', change);
  if (isVerbose || isDryRun) text += line('database', describeDatabase(report));
  const isMigrated =
    report.snapshotVersion !== report.targetVersion || report.clusterVersionBefore !== report.clusterVersion;
  if (isVerbose || isMigrated) text += line('versions', describeVersions(report));
  if (report.bump)
    text += line(
      'revision',
      `${report.bump.revision} + ${report.bump.amount} = ${report.bump.newRevision}, marked compacted`,
    );
  if (report.omittedCount > 0)
    text += line(
      'history',
      `${plural(report.omittedCount, 'compacted record')} left out, so the database has ${humanizeBytes(report.databaseBytes)}`,
    );
  if (isVerbose) text += line('trimmed', describeTrimmed(report));
  for (const { path, neededBytes, freeBytes } of report.space) {
    text += line(
      'space',
      `${humanizeBytes(neededBytes)} needed in ${path}, of ${humanizeBytes(freeBytes)} free`,
    );
  }
  for (const note of report.notes) text += line('note', note);
  for (const warning of report.warnings) text += line('warning', warning);
  text += tookLine(report.tookMs);
  for (const [i, step] of report.nextSteps.entries()) {
    text += (i === 0 ? 'next steps (stop if a command fails)\n' : '') + wrapped(`  ${i + 1}. `, step.text);
    text += step.commands.map((command) => `       ${command}\n`).join('');
  }
  return text;
}

function describeSnapshot({ sourceBytes, revision, digest }: RestoreReport): string {
  const words = {
    good: 'SHA-256 good',
    skipped: 'SHA-256 not checked',
    absent: 'no SHA-256',
    recovered: 'built from the input',
  };
  return `${humanizeBytes(sourceBytes)}, revision ${revision}, ${words[digest]}`;
}

function describeDatabase({ databaseBytes, recordCount, layout, isDryRun }: RestoreReport): string {
  const records = recordCount === undefined ? '' : `, ${recordCount} records`;
  const how = layout === 'packed' ? 'packed' : 'page for page';
  const checks =
    layout === 'quick' ? '' : isDryRun ? ', every record checked' : ', every record checked and read back';
  return `${humanizeBytes(databaseBytes)} per member, ${how}${records}${checks}`;
}

function describeVersions(report: RestoreReport): string {
  const { snapshotVersion, targetVersion, clusterVersionBefore: before, clusterVersion: after } = report;
  const schema =
    snapshotVersion === targetVersion
      ? `schema ${targetVersion}`
      : `schema ${snapshotVersion} → ${targetVersion}`;
  const cluster =
    before === after ? `cluster ${after ?? 'not set'}` : `cluster ${before ?? 'not set'} → ${after}`;
  return `${schema}, ${cluster}`;
}

function describeTrimmed({ trimmedMembers, trimmedRemovedCount }: RestoreReport): string {
  const names = trimmedMembers.map(({ id, name }) => `${name || '(unnamed)'} ${formatId(id)}`).join(', ');
  const removed = trimmedRemovedCount === 0 ? '' : `, ${trimmedRemovedCount} removed`;
  return `${trimmedMembers.length} old member${trimmedMembers.length === 1 ? '' : 's'}${names ? `: ${names}` : ''}${removed}`;
}

/** Returns one entry per member, or one for the backup, for `table` and `fields`. */
export function restoreEntries(report: RestoreReport): ReportEntry[] {
  if (report.backup) return [[{ field: 'Backup', column: 'backup', value: report.backup }]];
  return report.members.map(({ id, name, peerUrls, isLearner, dataDir }) => [
    { field: 'Cluster', value: formatId(report.clusterId) },
    { field: 'Token', value: report.token },
    { field: 'Member', column: 'member', value: formatId(id) },
    { field: 'Name', column: 'name', value: name },
    { field: 'Peer URLs', column: 'peer urls', value: peerUrls.join(',') },
    { field: 'Learner', column: 'learner', value: isLearner },
    { field: 'Directory', column: 'directory', value: dataDir ?? '' },
    {
      field: 'Database',
      column: 'database',
      value: report.databaseBytes,
      cell: humanizeBytes(report.databaseBytes),
    },
    { field: 'Target version', value: report.targetVersion },
    { field: 'Revision', value: report.bump?.newRevision ?? report.revision },
  ]);
}

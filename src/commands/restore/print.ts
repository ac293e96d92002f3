/** Formats the result of `snapshot restore`. */
import { join } from 'node:path';
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { describeNeeds } from '../../check/kube-needs.ts';
import { INCLUDED_DIRECTORY } from '../../format/archive/entry-name.ts';
import { type ReportEntry, toRow } from '../../ui/report-entry.ts';
import type { RestoreResult } from './result.ts';
import { describeOrigin } from '../../store/schema/origin.ts';
import { shortNames } from '../../ui/print/short-paths.ts';
import { dataLine, labeledLine as line, labeledLines, tookLine, wrapped } from '../../ui/print/text.ts';

/** Returns the text result. */
export function restoreText(result: RestoreResult, { isVerbose }: { isVerbose: boolean }): string {
  const { members, dryRun, output: backup } = result;
  const [planned, done] = backup ? ['would prepare', 'prepared'] : ['would restore', 'restored'];
  let text = `${dryRun ? planned : done} ${escapeControls(result.path)} for etcd ${result.to}\n`;
  text += backup
    ? line('output', `${backup}; the cluster is unchanged until the reset`)
    : line('cluster', `${result.clusterId}, ${plural(members.length, 'member')}, token ${result.token}`);
  for (const { id, name, peerUrls, learner, dataDir } of members) {
    const parts = [id, name, peerUrls.join(','), ...(learner ? ['learner'] : [])];
    text += dataLine('', `${parts.join('  ')}${dataDir === null ? '' : ` → ${dataDir}`}`);
  }
  for (const { dataDir, walDir } of members) {
    if (dataDir === null || walDir === null || walDir === join(dataDir, 'member', 'wal')) continue;
    text += line('WAL', walDir);
  }
  text += line('backup', describeSnapshot(result));
  for (const change of result.origin ? describeOrigin(result.origin) : []) text += line('origin', change);
  if (isVerbose || dryRun) text += line('database', describeDatabase(result));
  const isMigrated = result.from !== result.to || result.clusterVersionBefore !== result.clusterVersion;
  if (isVerbose || isMigrated) text += line('versions', describeVersions(result));
  if (result.bump)
    text += line(
      'revision',
      `${result.revision} + ${result.bump.amount} = ${result.bump.newRevision}, marked compacted`,
    );
  if (result.omittedCount > 0)
    text += line(
      'history',
      `${plural(result.omittedCount, 'compacted record')} left out, so the database has ${humanizeBytes(result.sizeBytes)}`,
    );
  const needs = describeNeeds(result.kubernetes);
  if (needs) text += line('needs', needs);
  if (result.includedPaths.length > 0) text += line('included', describeIncluded(result.includedPaths));
  if (isVerbose) text += line('trimmed', describeTrimmed(result));
  for (const { path, neededBytes, freeBytes } of result.space) {
    text += line(
      'space',
      `${humanizeBytes(neededBytes)} needed in ${path}, of ${humanizeBytes(freeBytes)} free`,
    );
  }
  const audience = { names: shortNames([result.path]) };
  text += labeledLines('note', result.notes, audience) + labeledLines('warning', result.warnings, audience);
  if (isVerbose) text += tookLine(result.tookMs);
  for (const [i, step] of result.steps.entries()) {
    text += (i === 0 ? 'next steps (stop if a command fails)\n' : '') + wrapped(`  ${i + 1}. `, step.text);
    text += step.commands.map((command) => `       ${command}\n`).join('');
  }
  return text;
}

function describeSnapshot({ sizeBeforeBytes, revision, digest }: RestoreResult): string {
  const words = {
    good: 'SHA-256 good',
    skipped: 'SHA-256 not checked',
    absent: 'no SHA-256',
    recovered: 'built from the input',
  };
  return `${humanizeBytes(sizeBeforeBytes)}, revision ${revision}, ${words[digest]}`;
}

function describeIncluded(paths: readonly string[]): string {
  const [start] = paths[0]!.split(`${INCLUDED_DIRECTORY}/`);
  return `${plural(paths.length, 'file')} in ${start}${INCLUDED_DIRECTORY}`;
}

function describeDatabase({ sizeBytes, recordCount, layout, dryRun }: RestoreResult): string {
  const records = recordCount === null ? '' : `, ${recordCount} records`;
  const how = layout === 'packed' ? 'packed' : 'page for page';
  const checks =
    layout === 'quick' ? '' : dryRun ? ', every record checked' : ', every record checked and read back';
  return `${humanizeBytes(sizeBytes)} per member, ${how}${records}${checks}`;
}

function describeVersions(result: RestoreResult): string {
  const { from, to, clusterVersionBefore: before, clusterVersion: after } = result;
  const schema = from === to ? `schema ${to}` : `schema ${from} → ${to}`;
  const cluster =
    before === after ? `cluster ${after ?? 'not set'}` : `cluster ${before ?? 'not set'} → ${after}`;
  return `${schema}, ${cluster}`;
}

function describeTrimmed({ trimmedMembers, trimmedRemovedCount }: RestoreResult): string {
  const names = trimmedMembers.map(({ id, name }) => `${name || '(unnamed)'} ${id}`).join(', ');
  const removed = trimmedRemovedCount === 0 ? '' : `, ${trimmedRemovedCount} removed`;
  return `${trimmedMembers.length} old member${trimmedMembers.length === 1 ? '' : 's'}${names ? `: ${names}` : ''}${removed}`;
}

/** Returns the rows of `table`: one for each member, or one for the backup. The steps would not fit into a cell. */
export function tableRows({ members, output }: RestoreResult): ReportEntry[] {
  const rows = output === null ? members : [{ output }];
  return rows.map(toRow);
}

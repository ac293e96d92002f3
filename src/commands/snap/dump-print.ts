/** Formats a raft snapshot. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { dataLine, labeledLine as line } from '../../ui/print/text.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { SnapDumpResult, SnapMember } from './dump.ts';

export function snapText(result: SnapDumpResult): string {
  const { path, sizeBytes, crc, term, index, confState, members, removedMembers, v2Values } = result;
  const { voters, learners, votersOutgoing: outgoing, learnersNext: next } = confState;
  const sets = Object.entries({ voters, learners, outgoing, next }).filter(([, ids]) => ids.length > 0);
  return [
    `${escapeControls(path)}\n`,
    line('snapshot', `entry ${index} of term ${term}`),
    line('file', `${humanizeBytes(sizeBytes)}, CRC-32C 0x${crc.toString(16).padStart(8, '0')}`),
    ...sets.map(([label, ids]) => line(label, ids.join(', '))),
    members ? line('cluster', result.clusterVersion ?? 'no version yet') : '',
    ...(members ?? []).map((member) => line('member', memberText(member))),
    ...(removedMembers ?? []).map((id) => line('removed', id)),
    ...v2Values.map(({ key, value }) => dataLine('v2 store', value === '' ? key : `${key} = ${value}`)),
  ].join('');
}

function memberText({ id, name, peerUrls, clientUrls, learner }: SnapMember): string {
  const parts = [id, name ?? '(unnamed)', `peers ${peerUrls.join(',') || 'none'}`];
  if (clientUrls.length > 0) parts.push(`clients ${clientUrls.join(',')}`);
  if (learner) parts.push('learner');
  return parts.join('  ');
}

/** Returns the entry for `table` and `fields`, which have no room for the v2 store. */
export function snapEntry({
  path,
  term,
  index,
  confState,
  clusterVersion,
  members,
}: SnapDumpResult): ReportEntry {
  const { voters, learners } = confState;
  const values = {
    path,
    term,
    index,
    voters,
    learners,
    clusterVersion,
    memberCount: members?.length ?? null,
  };
  return Object.entries(values).map(([field, value]) => ({ field, column: field, value }));
}

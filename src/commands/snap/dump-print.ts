/** Formats a raft snapshot. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { formatId } from '../../format/ids.ts';
import { isObject, type Member } from '../../format/proto/member-json.ts';
import { type SnapReport, valuesIn } from './dump.ts';
import type { ReportEntry, ReportValue } from '../../ui/report-entry.ts';
import { dataLine, labeledLine as line } from '../../ui/print/text.ts';
import { confStateJson } from '../wal/records-print.ts';

const crcText = (crc: number): string => `0x${crc.toString(16).padStart(8, '0')}`;

/** Yields the lines of the text report. */
export function* snapLines(path: string, { metadata, store, json, ...file }: SnapReport): Generator<string> {
  const { term, index, confState } = metadata;
  const { voters, learners, votersOutgoing, learnersNext } = confState;
  yield `${path}\n`;
  yield line('snapshot', `entry ${index} of term ${term}`);
  yield line('file', `${humanizeBytes(file.sizeBytes)}, CRC-32C ${crcText(file.crc)}`);
  const sets = { voters, learners, outgoing: votersOutgoing, next: learnersNext };
  for (const [label, ids] of Object.entries(sets))
    if (ids.length > 0) yield line(label, ids.map(formatId).join(', '));
  if (store) {
    yield line('cluster', store.clusterVersion ?? 'no version yet');
    for (const member of store.members) yield line('member', memberText(member));
    for (const id of store.removedMembers) yield line('removed', formatId(id));
  }
  for (const [at, value] of valuesIn(isObject(json) ? json['Root'] : undefined))
    yield dataLine('v2 store', value === '' ? at : `${at} = ${value}`);
}

function memberText({ id, name, peerUrls, clientUrls, isLearner }: Member): string {
  const parts = [formatId(id), name || '(unnamed)', `peers ${peerUrls.join(',') || 'none'}`];
  if (clientUrls.length > 0) parts.push(`clients ${clientUrls.join(',')}`);
  if (isLearner) parts.push('learner');
  return parts.join('  ');
}

/** Returns the whole snapshot as JSON, including the raw v2 store. */
export function snapJson(path: string, { metadata, store, json, sizeBytes, crc }: SnapReport): ReportValue {
  const { term, index, confState } = metadata;
  return {
    path,
    size: sizeBytes,
    crc: crcText(crc),
    term,
    index,
    confState: confStateJson(confState),
    clusterVersion: store?.clusterVersion,
    members: store?.members.map(({ id, ...member }) => ({ id: formatId(id), ...member })),
    removedMembers: store?.removedMembers.map(formatId),
    v2Store: json ?? null,
  };
}

/** Returns the entry for `table` and `fields`. */
export function snapEntry(path: string, { metadata, store }: SnapReport): ReportEntry {
  const { term, index, confState } = metadata;
  return [
    { field: 'Path', column: 'path', value: path },
    { field: 'Term', column: 'term', value: term },
    { field: 'Index', column: 'index', value: index },
    { field: 'Voters', column: 'voters', value: confState.voters.map(formatId) },
    { field: 'Learners', column: 'learners', value: confState.learners.map(formatId) },
    { field: 'Cluster version', column: 'cluster', value: store?.clusterVersion ?? '' },
    { field: 'Members', column: 'members', value: store?.members.length ?? null },
  ];
}

/** Describes the source of a restore, so that `member install` can compare the old data with it. */
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { formatId } from '../../format/ids.ts';
import { isRescued } from '../../store/schema/origin.ts';
import type { RestoreRequest } from './request.ts';
import type { RestoreSource } from './write/restore-source.ts';

/** Returns whether the restore is meant to keep every write of the old cluster. */
export function isRescue({ directory, facts }: RestoreSource, { until }: RestoreRequest): boolean {
  return until === undefined && (directory !== undefined || isRescued(facts.state, facts.revision));
}

export function describeSource(source: RestoreSource, request: RestoreRequest): SourceRecord {
  const { facts, clusterId, members = facts.state.members } = source;
  const { operand = source.path, sourceWalDir } = request;
  return {
    isRescue: isRescue(source, request),
    clusterId: clusterId === undefined ? undefined : formatId(clusterId),
    members: members.map(({ id, name, peerUrls }) => ({ id: formatId(id), name, peerUrls })),
    term: facts.state.term ?? source.term,
    index: facts.state.consistentIndex ?? 0,
    revision: facts.revision,
    hostname: hostname(),
    paths: [operand, sourceWalDir ?? []]
      .flat()
      .filter(isThere)
      .map((path) => resolve(path)),
  };
}

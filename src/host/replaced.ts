/** The record of the clusters that a restore has replaced on this host. Ids are in hex. */
import { basename } from 'node:path';
import { assertReadableVersion, parseStored, readMarker } from '../format/stored-version.ts';
import { type Host, stopRecordPath } from './host.ts';

const VERSION = 1;

export interface ReplacedCluster {
  clusterId: string;
  /** The peer URLs of its other members. */
  peerUrls: string[];
}

export interface ReplacedRecord {
  /** The restored cluster. The record is void while this host has other data. */
  clusterId: string;
  replaced: ReplacedCluster[];
}

/** The host must have a service. */
export function replacedRecordPath({ root, service }: Host): string {
  return root.resolve(`/var/lib/etcdkit/replaced/${basename(stopRecordPath(root, service!.control))}`);
}

/** Returns the clusters that one of `clusterIds` has replaced. A damaged record has none. Throws `format.newer`. */
export function readReplaced(host: Host, clusterIds: ReadonlyArray<string | undefined>): ReplacedCluster[] {
  if (!host.service) return [];
  const path = replacedRecordPath(host);
  const record = parseStored(host.root.read(path) ?? '') as Partial<ReplacedRecord> | null | undefined;
  assertReadableVersion(readMarker(record), { known: VERSION, file: path, what: 'the replaced clusters' });
  if (!Array.isArray(record?.replaced) || !clusterIds.includes(record.clusterId ?? '')) return [];
  return record.replaced.filter(
    (cluster: Partial<ReplacedCluster> | null) =>
      typeof cluster?.clusterId === 'string' && Array.isArray(cluster.peerUrls),
  );
}

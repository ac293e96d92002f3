/** The record of the clusters that a restore has replaced on this host. Ids are in hex. */
import { basename } from 'node:path';
import { option, sh, type ShellText } from '../base/text/shell.ts';
import { step, type Step } from '../base/text/step.ts';
import { assertReadableVersion, parseStored, readMarker } from '../format/stored-version.ts';
import { type Host, stopRecordPath } from './host.ts';

const VERSION = 1;

export interface ReplacedCluster {
  clusterId: string;
  /** The peer URLs of its other members. */
  peerUrls: string[];
}

/** An old member that is to join the cluster of `member restore`. */
export interface AwaitedMember {
  name: string;
  peerUrls: string[];
  isLearner: boolean;
  receipt: string;
  /** Whether its own data may not name the restored host. */
  needsPeer: boolean;
}

export interface ReplacedRecord {
  /** The restored cluster. The record is void while this host has other data. */
  clusterId: string;
  replaced: ReplacedCluster[];
  /** The backup of `member restore`, or an empty text for a rescue. */
  source?: string | undefined;
  awaited?: AwaitedMember[];
}

/** The host must have a service. */
export function replacedRecordPath({ root, service }: Host): string {
  return root.resolve(`/var/lib/etcdkit/replaced/${basename(stopRecordPath(root, service!.control))}`);
}

/** Returns undefined if the record is damaged, or of none of `clusterIds`. Throws `format.newer`. */
function readRecord(host: Host, clusterIds: ReadonlyArray<string | undefined>): ReplacedRecord | undefined {
  if (!host.service) return undefined;
  const path = replacedRecordPath(host);
  const record = parseStored(host.root.read(path) ?? '') as Partial<ReplacedRecord> | null | undefined;
  assertReadableVersion(readMarker(record), { known: VERSION, file: path, what: 'the replaced clusters' });
  const isValid = Array.isArray(record?.replaced) && clusterIds.includes(record.clusterId ?? '');
  return isValid ? (record as ReplacedRecord) : undefined;
}

/** Returns the clusters that one of `clusterIds` has replaced. Throws `format.newer`. */
export function readReplaced(host: Host, clusterIds: ReadonlyArray<string | undefined>): ReplacedCluster[] {
  return (readRecord(host, clusterIds)?.replaced ?? []).filter(
    (cluster: Partial<ReplacedCluster> | null) =>
      typeof cluster?.clusterId === 'string' && Array.isArray(cluster.peerUrls),
  );
}

/** Returns undefined unless `member restore` has made that cluster on this host. Throws `format.newer`. */
export function readRestoreRecord(
  host: Host,
  clusterId: string | undefined,
): Pick<ReplacedRecord, 'source' | 'awaited'> | undefined {
  const { source, awaited } = readRecord(host, [clusterId]) ?? {};
  const isMember = (member: Partial<AwaitedMember> | null): boolean =>
    typeof member?.name === 'string' && typeof member.receipt === 'string' && Array.isArray(member.peerUrls);
  return Array.isArray(awaited) ? { source, awaited: awaited.filter(isMember) } : undefined;
}

/** Returns the awaited members that have not started as one of `members`, or still lack their vote. */
export function listUnjoined(
  awaited: readonly AwaitedMember[],
  members: ReadonlyArray<{
    peerUrls: readonly string[];
    hasStarted: boolean;
    isLearner: boolean;
  }>,
): AwaitedMember[] {
  const started = members.filter(({ hasStarted }) => hasStarted);
  const hasJoined = ({ peerUrls, isLearner }: AwaitedMember): boolean =>
    started
      .filter((one) => isLearner || !one.isLearner)
      .some((one) => one.peerUrls.some((url) => peerUrls.includes(url)));
  return awaited.filter((member) => !hasJoined(member));
}

/** Returns a step for each member that is to join the restored one. The words begin in lower case. */
export function describeJoins(
  awaited: readonly AwaitedMember[],
  restored: { name: string; peerUrls: readonly string[] },
): Step[] {
  return awaited.map((member, at) =>
    step(
      `${at > 0 ? 'when that has ended, ' : ''}on the host of ${member.name}`,
      joinCommand(member, restored),
    ),
  );
}

function joinCommand(
  { receipt, needsPeer, isLearner }: AwaitedMember,
  restored: { name: string; peerUrls: readonly string[] },
): ShellText {
  const flags = [
    option('copy-from', restored.name),
    option('stopped', receipt),
    needsPeer ? option('peer', restored.peerUrls[0]) : '',
    isLearner ? option('standby') : '',
  ] as const;
  return sh`etcdkit member replace ${flags}`;
}

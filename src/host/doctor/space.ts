/** Explains what fills a database or a disk, and what shrinks it. All figures come from `du`. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import { isRancher } from '../host.ts';
import type { DoctorFacts, ListedMember, MemberStatus, UsageRow } from './facts.ts';
import { type ClusterModel, statusesOf } from './model.ts';

/** Number of rows in the facts and in the proof. */
export const USAGE_ROW_COUNT = 3;
/** Above this share of its quota, a database is nearly full. */
const QUOTA_SHARE_MAX = 0.8;
/** If the live keys alone take more of the quota, the alarm would return soon after any maintenance. */
const LIVE_SHARE_MAX = 0.9;
/** A command that frees a smaller share of a database is not worth its pause. */
const GAIN_SHARE_MIN = 0.05;
/** A WAL has at least its current segment, and the next one. */
const WAL_SHRINKS_FROM_BYTES = 3 * SEGMENT_SIZE;

const REASONS: Record<UsageRow['use'], string> = {
  live: 'mostly live keys, which stay until they are deleted',
  history: 'mostly history, which stays until a compaction',
  free: 'which stay until a defragmentation',
  overhead: 'which goes only with the records on those pages',
  leases: 'which stay until they expire, or a client revokes them',
  rows: 'which no compaction removes',
  database: 'which shrinks only by a defragmentation',
  wal: 'which has every segment since the last raft snapshot, and at least max-wals of them',
  snapshots: 'of which etcd keeps max-snapshots',
  received: 'which etcd needs only until it has installed the newest one',
  unused: 'which this member does not use',
  outside: 'which is not data of etcd',
};

/** Returns a line for each row. The first one also says why it stays, and so does each that is not used. */
export function describeRows(rows: readonly UsageRow[]): string[] {
  return rows.map(({ name, sizeBytes, use }, at) => {
    const line = `${humanizeBytes(sizeBytes)}: ${name}`;
    return at === 0 || use === 'unused' ? `${line}, ${REASONS[use]}` : line;
  });
}

export const quotaShareOf = ({ sizeBytes, quotaBytes }: MemberStatus): number =>
  quotaBytes > 0 ? sizeBytes / quotaBytes : 0;

/** Returns the member that is nearest to its quota. Any member can raise the alarm for all. */
export const findFullest = (model: ClusterModel): MemberStatus | undefined =>
  statusesOf(model).sort((a, b) => quotaShareOf(b) - quotaShareOf(a) || b.sizeBytes - a.sizeBytes)[0];

export function isNearQuota(model: ClusterModel): boolean {
  const fullest = findFullest(model);
  return fullest !== undefined && quotaShareOf(fullest) >= QUOTA_SHARE_MAX;
}

/** Returns the learners that have data, and are not known to be well below their quotas. */
export function listFullLearners({ facts, members, entry, peers }: ClusterModel): ListedMember[] {
  return members.filter((member) => {
    const responder = member === entry ? facts : peers.find(({ url }) => member.peerUrls.includes(url));
    const status = responder?.status;
    const hasRoom = status !== undefined && status.quotaBytes > 0 && quotaShareOf(status) < QUOTA_SHARE_MAX;
    return member.isLearner && member.hasStarted && !hasRoom;
  });
}

/** Returns whether no compaction and no defragmentation can make lasting room. */
export function isFullOfLiveKeys(model: ClusterModel): boolean {
  const { compactedBytes = 0 } = model.facts.store.usage ?? {};
  return statusesOf(model).some(
    ({ quotaBytes }) => quotaBytes > 0 && compactedBytes > LIVE_SHARE_MAX * quotaBytes,
  );
}

/** Returns which commands are worth running on a database of this size. If it was not measured, both are. */
export function findGains({ store }: DoctorFacts, sizeBytes: number): { compact: boolean; defrag: boolean } {
  if (!store.usage) return { compact: true, defrag: true };
  const { defragmentedBytes, compactedBytes } = store.usage;
  const gainBytesMin = GAIN_SHARE_MIN * sizeBytes;
  const compact = defragmentedBytes - compactedBytes >= gainBytesMin;
  return { compact, defrag: compact || sizeBytes - defragmentedBytes >= gainBytesMin };
}

/** Returns whether the alarm NOSPACE only needs to be cleared. */
export function hasRoomAgain(model: ClusterModel): boolean {
  const knownCount = statusesOf(model).filter(({ quotaBytes }) => quotaBytes > 0).length;
  const { defrag } = findGains(model.facts, findFullest(model)!.sizeBytes);
  return knownCount === model.members.length && !(isNearQuota(model) && defrag) && !isFullOfLiveKeys(model);
}

export function describeQuota(model: ClusterModel): string[] {
  const { facts } = model;
  const { sizeBytes, quotaBytes } = findFullest(model)!;
  const ownBytes = facts.status?.sizeBytes ?? sizeBytes;
  const isOtherSize = sizeBytes - ownBytes >= GAIN_SHARE_MIN * sizeBytes;
  const quotas = new Set(statusesOf(model).flatMap((status) => status.quotaBytes || []));
  const quota = quotaBytes > 0 ? `its quota is ${humanizeBytes(quotaBytes)}` : 'it reports no quota';
  return [
    `the ${quotas.size > 1 ? 'fullest' : 'largest'} database has ${humanizeBytes(sizeBytes)}, and ${quota}`,
    ...(quotas.size > 1
      ? ['the quotas of the members differ, and the first one reached stops all writes']
      : []),
    ...(isOtherSize ? [`that of this member has ${humanizeBytes(ownBytes)}`] : []),
    ...describeUsage(facts),
    ...(findGains(facts, sizeBytes).compact ? [describeCompaction(model)] : []),
  ];
}

function describeUsage({ store: { usage } }: DoctorFacts): string[] {
  if (!usage) return ['its content could not be measured here; etcdkit du shows that of a backup'];
  const [defragmented, compacted] = [usage.defragmentedBytes, usage.compactedBytes].map(humanizeBytes);
  return [
    ...describeRows(usage.rows),
    `a defragmentation would leave ${defragmented}, or ${compacted} after a compaction`,
  ];
}

/** Only the leader compacts by its settings, and no member shows those of another. */
function describeCompaction({ facts: { host, settings, status, store } }: ClusterModel): string {
  if (host.dataOnlyHint !== undefined) return 'the settings of automatic compaction are unknown';
  const state = `automatic compaction is ${settings.hasAutoCompaction ? 'on' : 'off'}`;
  const isKubernetes = host.kind === 'kubeadm' || isRancher(host) || store.usage?.isKubernetes === true;
  if (status?.role !== 'leader') {
    const client = isKubernetes ? '; a running API server compacts too' : '';
    return `${state} here, but only auto-compaction-retention of the leader counts${client}`;
  }
  if (settings.hasAutoCompaction) return state;
  const effect = isKubernetes
    ? 'only a running API server compacts'
    : 'history grows until a client compacts, or auto-compaction-retention is set';
  return `${state}, so ${effect}`;
}

/** Returns the remedy for a database that is at or near its quota. */
export function adviseOnQuota(model: ClusterModel): string {
  const { host, store } = model.facts;
  const raise = `raise quota-backend-bytes on each member, here in ${host.settingsPlace}`;
  const { compact, defrag } = findGains(model.facts, findFullest(model)!.sizeBytes);
  if (defrag && !isFullOfLiveKeys(model)) {
    const work = compact ? 'Compact the history and defragment' : 'Defragment';
    return `${work} each member, as in "etcdkit runbook nospace", or ${raise}.`;
  }
  const largest = store.usage!.rows.find(({ use }) => ['live', 'history', 'leases'].includes(use));
  const remedy = largest?.use === 'leases' ? 'revoke some leases' : `delete some ${largest?.name ?? 'keys'}`;
  return `Decide whether to ${remedy}, or to ${raise}. Then run etcdkit doctor again.`;
}

const DISK_ADVICE: Partial<Record<UsageRow['use'], (row: UsageRow, facts: DoctorFacts) => string>> = {
  outside: () =>
    'Free at least 256 MB outside of the data directory, such as logs or images, or enlarge the volume.',
  unused: ({ name }) => `Move ${name} to another disk if no other program uses it, or enlarge the volume.`,
  wal: ({ sizeBytes }, { host }) =>
    sizeBytes < WAL_SHRINKS_FROM_BYTES
      ? 'Enlarge the volume. The WAL cannot be smaller.'
      : `Enlarge the volume. To keep fewer segments, lower snapshot-count and max-wals in ${host.settingsPlace}.`,
  received: () => 'Enlarge the volume. While etcd serves, the older of those files can move to another disk.',
  snapshots: (_, { host }) =>
    `Enlarge the volume. To keep fewer of them, lower max-snapshots in ${host.settingsPlace}.`,
  database: ({ sizeBytes }, { store: { usage }, host }) => {
    if (!usage)
      return `Enlarge the volume. "etcdkit du ${host.dataDir}" shows what would shrink the database.`;
    const gainBytes = sizeBytes - usage.defragmentedBytes;
    return gainBytes < GAIN_SHARE_MIN * sizeBytes
      ? 'Enlarge the volume. A defragmentation would free next to nothing.'
      : `Enlarge the volume, or free ${humanizeBytes(gainBytes)} by a defragmentation, as in "etcdkit runbook disk-full".`;
  },
};

/** Returns the remedy for the largest user of a disk, if that is known. Files that can simply be moved come first. */
export function adviseOnDisk({ facts }: ClusterModel): string | undefined {
  const rows = facts.local.find(({ usage }) => usage)?.usage ?? [];
  const isMovable = ({ use, sizeBytes }: UsageRow): boolean =>
    (use === 'unused' || use === 'outside') && sizeBytes >= SEGMENT_SIZE;
  const largest = rows.find(isMovable) ?? rows[0];
  return largest && DISK_ADVICE[largest.use]?.(largest, facts);
}

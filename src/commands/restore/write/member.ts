/**
 * Writes the WAL and the raft snapshot of a restored member. The WAL has one entry for each member that joins. The
 * bytes equal those of `etcdutl snapshot restore`, except for the order of members in the v2 store. etcdutl does not
 * support learners; they are written as a running cluster would add them.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Disk, writeSynced } from '../../../base/fs/disk.ts';
import { openFile, limitSource } from '../../../base/fs/source.ts';
import { encodeMember, type Member } from '../../../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../format/proto/raftpb.ts';
import { formatSnapName, readSnapFile } from '../../../format/snap/file.ts';
import { formatSegmentName } from '../../../format/wal/name.ts';
import { listSegments, WalReader } from '../../../format/wal/reader.ts';
import { SegmentWriter } from '../../../format/wal/writer.ts';
import { plannedConfState, type RestoredCluster } from '../../../datadir/cluster-plan.ts';
import { snapBytes, snapPath, v2StoreBytes } from '../../../datadir/snap-file.ts';
import { readBackMismatch } from '../../../store/new-file.ts';
import { TRAITS, type Version } from '../../../store/versions.ts';
import { RESTORE_TERM } from '../../../datadir/start.ts';

const SNAP_MODE = 0o666;
const SEGMENT_MODE = 0o600;

export interface RestoredFiles {
  cluster: RestoredCluster;
  member: Member;
  target: Version;
  /** Staged directories. */
  snapDir: string;
  walDir: string;
}

/** Writes, syncs and verifies the WAL segment and the raft snapshot. */
export function writeMemberFiles(disk: Disk, files: RestoredFiles): void {
  writeSnap(disk, files);
  const logSize = writeSegment(disk, files);
  verifyWrittenLog(files, logSize);
  verifyWrittenSnap(files);
}

function writeSnap(disk: Disk, { cluster, target, snapDir }: RestoredFiles): void {
  const { members } = cluster;
  const place = { term: RESTORE_TERM, index: members.length };
  const data = v2StoreBytes({ members, removedMembers: [] }, target);
  const bytes = snapBytes({ ...place, confState: plannedConfState(members), data }, TRAITS[target].zeros);
  writeSynced(disk, snapPath(snapDir, place), bytes, SNAP_MODE);
}

/** Writes the first WAL segment and returns the number of bytes written. The rest of the file is sparse. */
function writeSegment(disk: Disk, { cluster, member, target, walDir }: RestoredFiles): number {
  const { members } = cluster;
  const { zeros } = TRAITS[target];
  const path = join(walDir, formatSegmentName({ sequence: 0, index: 0 }));
  const writer = SegmentWriter.create(disk, path, { mode: SEGMENT_MODE, zeros });
  try {
    writer.metadata({ nodeId: member.id, clusterId: cluster.id });
    writer.snapshot({ index: 0, term: 0 });
    for (const [i, joining] of members.entries()) {
      const type = joining.isLearner ? CONF_CHANGE_TYPE.addLearnerNode : CONF_CHANGE_TYPE.addNode;
      const data = confChange.encode({ type, nodeId: joining.id, context: encodeMember(joining) }, { zeros });
      writer.entry({ type: ENTRY_TYPE.confChange, term: RESTORE_TERM, index: i + 1, data });
    }
    const vote = members.find((candidate) => !candidate.isLearner)!.id;
    writer.state({ term: RESTORE_TERM, vote, commit: members.length });
    const confState = TRAITS[target].storesTerm ? { confState: plannedConfState(members) } : {};
    writer.snapshot({ index: members.length, term: RESTORE_TERM, ...confState });
  } catch (error) {
    writer.abandon();
    throw error;
  }
  const { offset } = writer;
  writer.close();
  return offset;
}

/** Throws unless the WAL has the contents that a server expects. */
function verifyWrittenLog({ cluster, member, walDir }: RestoredFiles, sizeBytes: number): void {
  const count = cluster.members.length;
  const segments = listSegments(walDir).segments.map((segment) => ({
    ...segment,
    open: () => limitSource(segment.open(), sizeBytes),
  }));
  const reader = new WalReader(segments);
  for (const event of reader.events()) void event;
  const isLogRight =
    reader.metadata?.nodeId === member.id &&
    reader.metadata.clusterId === cluster.id &&
    reader.lastIndex === count &&
    reader.state?.commit === count &&
    reader.validSnapshots().at(-1)?.index === count;
  if (!isLogRight) throw readBackMismatch(walDir, 'log.start');
}

/** Throws unless the raft snapshot has the contents that a server expects. */
function verifyWrittenSnap({ cluster, snapDir }: RestoredFiles): void {
  const count = cluster.members.length;
  const name = formatSnapName({ term: RESTORE_TERM, index: count });
  const path = join(snapDir, name);
  using source = openFile(path);
  const { metadata } = readSnapFile(source);
  const { voters, learners } = metadata.confState;
  if (metadata.index !== count || voters.length + learners.length !== count)
    throw readBackMismatch(path, 'log.start');
  if (readdirSync(snapDir).sort().join() !== [name, 'db'].join())
    throw readBackMismatch(snapDir, 'log.start');
}

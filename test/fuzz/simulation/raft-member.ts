/** One member of a simulated cluster. It writes its WAL, raft snapshots and database in the order of etcd 3.6. */
import { latin1 } from '../../../src/base/bytes/order.ts';
import { Writer } from '../../../src/base/bytes/writer.ts';
import { metadata } from '../../../src/format/proto/memberpb.ts';
import { entry as entryMessage, hardState } from '../../../src/format/proto/raftpb.ts';
import { walSnapshot } from '../../../src/format/proto/walpb.ts';
import { formatSnapName } from '../../../src/format/snap/file.ts';
import { RECORD_TYPE } from '../../../src/format/wal/layout.ts';
import { formatSegmentName } from '../../../src/format/wal/name.ts';
import { encodeRecord } from '../../../src/format/wal/writer.ts';
import { snapBytes, v2StoreBytes } from '../../../src/datadir/snap-file.ts';
import { type Scope, SimulatedMember } from '../../support/simulated-member.ts';
import type { Input, RecordSpan, SimulatedFile } from './files.ts';
import type { TrueEntry } from './state.ts';

interface Segment {
  sequence: number;
  index: number;
  writer: Writer;
  records: RecordSpan[];
}

export interface MemberIdentity {
  id: bigint;
  clusterId: bigint;
  name: string;
}

export const ZEROS = { zeros: 'write' } as const;
/** Zeros after the last record. etcd preallocates 64 MB, which is too slow to read in every try. */
const PREALLOCATED_SIZE = 32 << 10;
const EARLIER_CONTENTS_MAX = 8;
/** etcd's default for `--max-snapshots`. */
const SNAPSHOTS_MAX = 5;

export class RaftMember {
  readonly identity: MemberIdentity;
  store: SimulatedMember;
  /** The entries from index 1, including those that a snapshot has replaced. */
  entries: TrueEntry[] = [];
  isRunning = true;
  /** The hard state in memory. A change of the commit index alone reaches the disk with the next write. */
  readonly hardState = { term: 0, vote: 0n, commit: 0 };
  /** The hard state on disk. */
  #saved = { term: 0, vote: 0n, commit: 0 };
  readonly #scope: Scope;
  #segments: Segment[] = [];
  #snapshots: SimulatedFile[] = [];
  #crc = 0;
  /** Contents of the database file, newest first. */
  #contents: Buffer[] = [];
  #storedEntry: TrueEntry | undefined;

  private constructor(scope: Scope, identity: MemberIdentity, store: SimulatedMember) {
    this.#scope = scope;
    this.identity = identity;
    this.store = store;
    this.#beginSegment(0, 0);
    this.#record(RECORD_TYPE.snapshot, walSnapshot.encode({ index: 0, term: 0 }, ZEROS));
  }

  static async create(scope: Scope, identity: MemberIdentity, database?: Buffer): Promise<RaftMember> {
    const member = new RaftMember(scope, identity, await SimulatedMember.open(scope, identity.id, database));
    await member.commitDatabase();
    return member;
  }

  /** Writes the entries of `leaderEntries` that the member lacks. They overwrite a conflicting tail. */
  replicate(leaderEntries: readonly TrueEntry[], { term, vote } = this.hardState): void {
    if (this.#saved.commit < this.hardState.commit) this.sync();
    for (const [i, entry] of leaderEntries.entries()) {
      if (this.entries[i] === entry) continue;
      const data = entry.data.length > 0 ? entry.data : undefined;
      const fields = { type: entry.type, term: entry.term, index: entry.index, ...(data && { data }) };
      this.#record(RECORD_TYPE.entry, entryMessage.encode(fields, ZEROS), entry);
    }
    this.entries = [...leaderEntries];
    Object.assign(this.hardState, { term, vote });
    this.sync();
  }

  /** Writes the hard state if it has changed. */
  sync(): void {
    const { term, vote, commit } = this.#saved;
    const next = this.hardState;
    if (term === next.term && vote === next.vote && commit === next.commit) return;
    this.#saved = { ...next };
    this.#record(RECORD_TYPE.state, hardState.encode(next, ZEROS));
  }

  /** Learns that the entries up to `index` are committed, and applies them in memory. */
  applyUpTo(index: number): void {
    const { applier } = this.store;
    this.hardState.commit = index;
    for (const entry of this.entries.slice(applier.consistentIndex, index))
      applier.apply(entry).compaction?.finish();
  }

  async commitDatabase(): Promise<Buffer> {
    const content = await this.store.commit();
    if (!this.#contents[0]?.equals(content))
      this.#contents = [content, ...this.#contents.slice(0, EARLIER_CONTENTS_MAX)];
    this.#storedEntry = this.entries[this.store.applier.consistentIndex - 1];
    return content;
  }

  async defragment(): Promise<void> {
    await this.store.backend.commit();
    await this.store.backend.defrag();
    this.#contents = [];
    await this.commitDatabase();
  }

  /** Takes a raft snapshot at the last applied entry. */
  async snapshot(): Promise<void> {
    await this.commitDatabase();
    this.sync();
    this.#saveSnapshot();
  }

  /** Replaces the database with that of the leader. The WAL then has a gap. */
  async receiveSnapshot(leader: RaftMember): Promise<void> {
    const { term, commit } = leader.hardState;
    this.sync();
    this.store = await SimulatedMember.open(this.#scope, this.identity.id, await leader.commitDatabase());
    this.entries = leader.entries.slice(0, commit);
    this.#contents = [];
    await this.commitDatabase();
    this.#saveSnapshot();
    Object.assign(this.hardState, { term, commit });
    this.sync();
  }

  cutSegment(): void {
    this.sync();
    this.#beginSegment(this.#segments.at(-1)!.sequence + 1, this.entries.length + 1);
    this.#record(RECORD_TYPE.state, hardState.encode(this.#saved, ZEROS));
  }

  /** Removes the segments before the one that holds the newest raft snapshot's entry. */
  purge(): void {
    const index = this.#snapshots.at(-1)?.entry!.index ?? 0;
    while ((this.#segments[1]?.index ?? Infinity) < index) this.#segments.shift();
  }

  /** Returns the database file, as of its last commit. */
  databaseFile(): SimulatedFile {
    const [bytes, ...earlier] = this.#contents;
    return { kind: 'database', path: 'member/snap/db', bytes: bytes!, earlier, entry: this.#storedEntry };
  }

  /** Returns the data directory as a kill would leave it. */
  directory(when: string): Input {
    const segments = this.#segments.map((segment): SimulatedFile => ({
      kind: 'segment',
      path: `member/wal/${formatSegmentName(segment)}`,
      bytes: Buffer.from(segment.writer.view()),
      records: [...segment.records],
      ...(segment === this.#segments.at(-1) && { sizeBytes: segment.writer.size + PREALLOCATED_SIZE }),
    }));
    const stored = this.#storedEntry?.index ?? 0;
    return {
      kind: 'directory',
      label: `directory of ${this.identity.name} ${when} (database at ${stored}, commit ${this.#saved.commit})`,
      files: [this.databaseFile(), ...this.#snapshots, ...segments],
      last: this.entries.at(-1)!,
      memberId: this.identity.id,
      commit: Math.max(stored, this.#saved.commit),
      served: this.entries[this.hardState.commit - 1],
    };
  }

  #saveSnapshot(): void {
    const entry = this.#storedEntry!;
    if (this.#snapshots.at(-1)?.entry === entry) return;
    const { cluster } = this.store.applier;
    const removed = this.store.backend.scan('members_removed');
    const removedMembers = Array.from(removed, ({ key }) => BigInt(`0x${latin1(key)}`));
    const data = v2StoreBytes({ members: cluster.members(), removedMembers, clusterVersion: '3.6.0' }, '3.6');
    const confState = { voters: entry.voters, autoLeave: false };
    const place = { index: entry.index, term: entry.term, confState };
    const bytes = Buffer.from(snapBytes({ ...place, data }, 'write'));
    const file: SimulatedFile = {
      kind: 'snapshot',
      path: `member/snap/${formatSnapName(place)}`,
      bytes,
      entry,
    };
    this.#snapshots = [...this.#snapshots, file].slice(-SNAPSHOTS_MAX);
    this.#record(RECORD_TYPE.snapshot, walSnapshot.encode(place, ZEROS));
  }

  #beginSegment(sequence: number, index: number): void {
    const { id: nodeId, clusterId } = this.identity;
    this.#segments.push({ sequence, index, writer: new Writer(4096), records: [] });
    this.#record(RECORD_TYPE.crc);
    this.#record(RECORD_TYPE.metadata, metadata.encode({ nodeId, clusterId }, ZEROS));
  }

  #record(type: number, data?: Uint8Array, entry?: TrueEntry): void {
    const { writer, records } = this.#segments.at(-1)!;
    const start = writer.size;
    this.#crc = encodeRecord(writer, { type, data, crc: this.#crc });
    records.push({ start, end: writer.size, entry, commit: this.#saved.commit });
  }
}

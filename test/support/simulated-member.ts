/** A member without a server: it applies requests to a real database file and writes the matching WAL. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { realDisk } from '../../src/base/fs/disk.ts';
import { MemorySource } from '../../src/base/fs/source.ts';
import { latin1 } from '../../src/base/bytes/order.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { MessageInit } from '../../src/format/proto/field.ts';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../src/format/proto/raftpb.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { formatSnapName, receivedName } from '../../src/format/snap/file.ts';
import { formatSegmentName } from '../../src/format/wal/name.ts';
import { RESTORE_TERM } from '../../src/datadir/start.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { SegmentWriter } from '../../src/format/wal/writer.ts';
import { BoltBackend } from '../../src/server/backend/bolt.ts';
import { Applier, type CommittedEntry } from '../../src/store/apply/applier.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { MvccStore } from '../../src/store/mvcc/store.ts';
import { snapFile } from '../check/directories.ts';
import { MEMBER, text } from '../store/database-builder.ts';
import { appendTo } from './member-copy.ts';
import { scratch } from './scratch.ts';

export type Request = MessageInit<InternalRaftRequest>;

/** The part of a test context that closes a member. */
export interface Scope {
  after(run: () => unknown): void;
}

interface DirectoryOptions {
  /** Content of `member/snap/db`; the current state by default. */
  database?: Uint8Array;
  /** First entry of the WAL. Above 1, the WAL looks purged and has a raft snapshot there. */
  firstIndex?: number;
  lastIndex?: number;
  /** Last committed entry; all by default. */
  commit?: number;
  /** Id of the cluster. The default differs for each member. */
  clusterId?: bigint;
  /** Entries that begin a new segment. */
  cuts?: readonly number[];
}

/** Durability is irrelevant here, and thousands of syncs are slow. */
export const UNSYNCED_DISK = { ...realDisk(), sync() {}, async startSync() {}, syncDirectory() {} };
const TERM = 2;

export const databasePath = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');
export const walPath = (dataDir: string): string => join(dataDir, 'member', 'wal');

export class SimulatedMember {
  readonly applier: Applier;
  readonly backend: BoltBackend;
  /** Term of the next entries. */
  term = TERM;
  readonly #entries: CommittedEntry[] = [];
  readonly #folder: string;
  readonly #id: bigint;
  #directoryCount = 0;
  /** The rows of bucket `meta` that this version of etcd does not store. */
  #absentRows: string[] = [];

  private constructor(folder: string, backend: BoltBackend, keys: MvccStore, id: bigint) {
    this.#folder = folder;
    this.#id = id;
    this.backend = backend;
    this.applier = new Applier(backend, keys, { hasTerm: true });
    backend.put('meta', text('storageVersion'), text('3.6.0'));
  }

  /** Starts a cluster of one member. The first request becomes entry 3. */
  static async start(t: Scope, member = MEMBER, version = '3.6.0'): Promise<SimulatedMember> {
    const started = await SimulatedMember.open(t, member.id);
    if (version === '3.4.0') started.#absentRows = ['storageVersion', 'term', 'confState'];
    const addition = confChange.encode({ nodeId: member.id, context: encodeMember(member) });
    started.applier.apply(started.append(addition, ENTRY_TYPE.confChange));
    started.apply({ clusterVersionSet: { ver: version } });
    return started;
  }

  /** Restores a database as a cluster of one member. Entry 1 adds that member, in the term of a restore. */
  static async restore(t: Scope, database: Uint8Array): Promise<SimulatedMember> {
    const edited = await SimulatedMember.open(t, MEMBER.id, database);
    for (const name of ['consistent_index', 'term']) edited.backend.put('meta', text(name), encodeIndex(1));
    const restored = await SimulatedMember.open(t, MEMBER.id, await edited.commit());
    restored.term = RESTORE_TERM;
    const addition = confChange.encode({ nodeId: MEMBER.id, context: encodeMember(MEMBER) });
    restored.append(addition, ENTRY_TYPE.confChange);
    restored.term = TERM;
    return restored;
  }

  /** Opens a member without entries, on a copy of `database` or on an empty database. */
  static async open(t: Scope, id: bigint, database?: Uint8Array): Promise<SimulatedMember> {
    const folder = scratch(t);
    if (database) writeFileSync(join(folder, 'db'), database);
    const backend = await BoltBackend.open(UNSYNCED_DISK, join(folder, 'db'), { isNew: !database });
    t.after(() => backend.close());
    return new SimulatedMember(folder, backend, await MvccStore.open(backend, new Pacer()), id);
  }

  get lastIndex(): number {
    return this.#entries.length;
  }

  get revision(): number {
    return this.applier.keys.revision;
  }

  /** Adds an entry to the WAL without applying it. */
  append(request: Request | Uint8Array, type: number = ENTRY_TYPE.normal): CommittedEntry {
    const data =
      request instanceof Uint8Array
        ? request
        : internalRaftRequest.encode({ header: { id: 1n }, ...request });
    const entry = { index: this.lastIndex + 1, term: this.term, type, data };
    this.#entries.push(entry);
    return entry;
  }

  apply(...requests: Request[]): void {
    for (const request of requests) this.applier.apply(this.append(request)).compaction?.finish();
  }

  /** Writes `logged` to the WAL, but applies `applied`. Without `applied`, only the consistent index advances. */
  misapply(logged: Request, applied?: Request): void {
    const data = applied ? internalRaftRequest.encode(applied) : new Uint8Array();
    this.applier.apply({ ...this.append(logged), data });
  }

  /** Commits, and returns the content of the database file. */
  async commit(): Promise<Buffer> {
    for (const name of this.#absentRows) this.backend.delete('meta', text(name));
    await this.backend.commit();
    return readFileSync(join(this.#folder, 'db')).subarray(0, this.backend.sizeBytes);
  }

  /** Sends the current state to a directory of this member, as a leader does. A pending database is not yet renamed. */
  async sendSnapshot(dataDir: string, { isPending = false } = {}): Promise<void> {
    const snapshot = { index: this.lastIndex, term: this.term };
    const snapDir = join(dataDir, 'member', 'snap');
    writeFileSync(join(snapDir, isPending ? receivedName(snapshot.index) : 'db'), await this.commit());
    writeFileSync(join(snapDir, formatSnapName(snapshot)), snapFile(snapshot));
    appendTo(dataDir, (writer) => {
      writer.snapshot(snapshot);
      writer.state({ term: this.term, vote: 0n, commit: snapshot.index });
    });
  }

  /** Writes a new data directory and returns its path. */
  async directory(options: DirectoryOptions = {}): Promise<string> {
    const { firstIndex = 1, lastIndex = this.lastIndex, cuts = [] } = options;
    const dataDir = join(this.#folder, `data-${this.#directoryCount++}`);
    const snapDir = join(dataDir, 'member', 'snap');
    for (const path of [snapDir, walPath(dataDir)]) mkdirSync(path, { recursive: true });
    writeFileSync(databasePath(dataDir), options.database ?? (await this.commit()));
    const snapshot =
      firstIndex > 1
        ? { index: firstIndex, term: this.#entries[firstIndex - 1]?.term ?? this.term }
        : { index: 0, term: 0 };
    if (firstIndex > 1) writeFileSync(join(snapDir, formatSnapName(snapshot)), snapFile(snapshot));

    let crc = 0;
    for (const [number, start] of [firstIndex, ...cuts].entries()) {
      const name = formatSegmentName({
        sequence: number + Number(firstIndex > 1),
        index: start === 1 ? 0 : start,
      });
      const end = (cuts[number] ?? lastIndex + 1) - 1;
      const preallocateBytes = end === lastIndex ? 256 << 10 : 0;
      const writer = SegmentWriter.create(UNSYNCED_DISK, join(walPath(dataDir), name), {
        zeros: 'write',
        preallocateBytes,
        crc,
      });
      writer.metadata({ nodeId: this.#id, clusterId: options.clusterId ?? this.#id + 1n });
      if (start === 1) writer.snapshot(snapshot);
      for (const entry of this.#entries.slice(start - 1, end)) writer.entry(entry);
      writer.state({ term: this.term, vote: this.#id, commit: Math.min(end, options.commit ?? end) });
      if (start === snapshot.index) writer.snapshot(snapshot);
      writer.close();
      crc = writer.crc;
    }
    return dataDir;
  }
}

/** Returns the records and leases of a database file in a form that can be compared. */
export function contentOf(file: Uint8Array): string[] {
  const view = new BoltView(new MemorySource(file));
  return ['key', 'lease'].flatMap((bucket) =>
    Array.from(view.scan(bucket), ({ key, value }) => latin1(key) + latin1(value)),
  );
}

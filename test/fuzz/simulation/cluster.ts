/** A simulated raft cluster. It records the state after every entry, and the files at chosen moments. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ascending } from '../../../src/base/bytes/order.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { clusterId, formatId, memberId } from '../../../src/format/ids.ts';
import { encodeConfState, encodeMember, type Member } from '../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { editDatabase } from '../../../src/commands/edit/edit.ts';
import { Applier } from '../../../src/store/apply/applier.ts';
import type { BackendView } from '../../../src/store/backend/backend.ts';
import { Overlay } from '../../../src/store/backend/overlay.ts';
import { encodeMark, SCHEDULED_KEY } from '../../../src/store/mvcc/marks.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { MvccStore } from '../../../src/store/mvcc/store.ts';
import { ORIGIN_KEY } from '../../../src/store/schema/origin.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { text } from '../../store/database-builder.ts';
import type { Random } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, type Scope, SimulatedMember, UNSYNCED_DISK } from '../../support/simulated-member.ts';
import { backupOf, DIGEST_SIZE, type Input } from './files.ts';
import { RaftMember, ZEROS } from './raft-member.ts';
import type { Workload } from './requests.ts';
import { stateOf, type TrueEntry, viewOf } from './state.ts';

/** A time at which a disaster can strike. */
export interface Moment {
  /** The steps that led to it. */
  steps: string[];
  timeMs: number;
  /** The data directories of the members. */
  directories: Input[];
  /** Backups, earlier copies of directories, and the directories of former members. */
  archive: Input[];
  /** The last entry whose client received a response. */
  acknowledged: TrueEntry;
  /** The entries that a majority has stored, in any history. */
  committed: ReadonlySet<TrueEntry>;
}

const EMPTY: BackendView = { get: () => undefined, scan: () => [] };

export const START_MS = Date.UTC(2026, 2, 2);
/** The time that an entry or a backup takes. */
const TICK_MS = 1000;

export class SimulatedCluster {
  readonly steps: string[] = [];
  readonly moments: Moment[] = [];
  readonly archive: Input[] = [];
  /** The members. The first one is the leader. */
  members: RaftMember[] = [];
  /** The clock of all hosts. */
  timeMs = START_MS;
  /** The token from which the next start derives its ids. */
  token = 'etcd-cluster';
  readonly #scope: Scope;
  readonly #random: Random;
  readonly #workload: Workload;
  readonly #committed = new Set<TrueEntry>();
  /** The entries of the leader, and the state after them. */
  #entries: TrueEntry[] = [];
  #rows!: Overlay;
  #applier!: Applier;
  #base = EMPTY;
  /** The last entry of the backup that the cluster was restored from. */
  #origin: TrueEntry | undefined;
  #term = 1;
  #history = 0;
  #historyCount = 1;
  #serial = 0;

  constructor(scope: Scope, random: Random, workload: Workload) {
    this.#scope = scope;
    this.#random = random;
    this.#workload = workload;
  }

  get running(): RaftMember[] {
    return this.members.filter(({ isRunning }) => isRunning);
  }

  get quorum(): number {
    return (this.members.length >> 1) + 1;
  }

  get revision(): number {
    return this.#applier.keys.revision;
  }

  note(step: string): void {
    this.steps.push(`${this.#term}/${this.#entries.length} r${this.revision}: ${step}`);
  }

  /** Starts a new cluster, either empty or from a backup. The same token gives the same member ids. */
  async start(size: number, from?: { backup: Input; hasNewToken: boolean; bump?: number }): Promise<void> {
    for (const member of this.members) this.archive.push(member.directory('before the restore'));
    if (this.members.length > 0) this.#history = this.#historyCount++;
    if (from?.hasNewToken) this.token = `token-${this.#history}`;
    const planned = Array.from({ length: size }, (_, i) => this.#plan(`m${i}`));
    planned.sort((a, b) => ascending(a.id, b.id));
    const database = from && (await this.#restoredDatabase(from.backup, planned, from.bump));
    this.#base = database ? viewOf(database) : EMPTY;
    this.#origin = from?.backup.last;
    this.#term = 1;
    await this.#rewind([]);
    for (const member of planned) this.#proposeChange(CONF_CHANGE_TYPE.addNode, member);
    const ids = { clusterId: clusterId(planned.map(({ id }) => id)) };
    this.members = [];
    for (const { id, name } of planned) {
      const member = await RaftMember.create(this.#scope, { ...ids, id, name }, database);
      this.members.push(member);
      member.replicate(this.#entries, { term: 1, vote: from ? planned[0]!.id : 0n, commit: 0 });
      member.applyUpTo(size);
      if (from) await member.snapshot();
    }
    const token = from?.hasNewToken ? 'a new' : 'the same';
    this.note(
      from
        ? `restore ${size} members with ${token} token and bump ${from.bump ?? 0} from ${from.backup.label}`
        : `start ${size}`,
    );
    await this.elect();
    for (const member of this.members) this.#publish(member);
    if (!from) this.propose({ clusterVersionSet: { ver: '3.6.0' } });
    this.commit();
    for (const member of this.members) await member.commitDatabase();
  }

  /** Adds a request to the entries of the leader, in memory. */
  propose(request = this.#workload(this.#random, this.#applier, this.timeMs)): void {
    const header = { ...request.header, id: BigInt(this.#serial + 1) };
    this.#append(ENTRY_TYPE.normal, internalRaftRequest.encode({ ...request, header } satisfies Request));
  }

  /** Writes the proposed entries to the WALs of `members`. */
  replicate(members: readonly RaftMember[]): void {
    for (const member of members) {
      const { term, vote } = member.hardState;
      member.replicate(this.#entries, { term: this.#term, vote: term === this.#term ? vote : 0n, commit: 0 });
    }
    if (members.length >= this.quorum) for (const entry of this.#entries) this.#committed.add(entry);
  }

  /** Replicates, applies and acknowledges the proposed entries. */
  commit(): void {
    this.replicate(this.running);
    for (const member of this.running) member.applyUpTo(this.#entries.length);
  }

  /** Elects a running member. The running members must have the same entries; other proposals are dropped. */
  async elect(): Promise<void> {
    const leader = this.#random.pick(this.running);
    this.members = [leader, ...this.members.filter((member) => member !== leader)];
    if (leader.entries.length < this.#entries.length) await this.#rewind(leader.entries);
    this.#term++;
    for (const member of this.running) {
      Object.assign(member.hardState, { term: this.#term, vote: leader.identity.id });
      member.sync();
    }
    this.#append(ENTRY_TYPE.normal, new Uint8Array());
    this.commit();
    this.note(`${leader.identity.name} leads`);
  }

  /** Starts a member, which catches up from the entries or from the database of the leader. */
  async restart(member: RaftMember, receivesSnapshot: boolean): Promise<void> {
    const isBehind = member.entries.at(-1) !== this.#entries.at(-1);
    member.isRunning = true;
    if (member.hardState.term < this.#term) Object.assign(member.hardState, { term: this.#term, vote: 0n });
    if (receivesSnapshot && isBehind) await member.receiveSnapshot(this.members[0]!);
    this.commit();
    this.#publish(member);
    this.commit();
    this.note(`${member.identity.name} starts${receivesSnapshot && isBehind ? ' from a snapshot' : ''}`);
  }

  remove(member: RaftMember): void {
    this.#proposeChange(CONF_CHANGE_TYPE.removeNode, member.identity);
    this.commit();
    this.members = this.members.filter((other) => other !== member);
    this.archive.push(member.directory('after its removal'));
    this.note(`remove ${member.identity.name}`);
  }

  async add(): Promise<void> {
    const planned = this.#plan(`n${this.#serial}`);
    this.#proposeChange(CONF_CHANGE_TYPE.addNode, planned);
    this.commit();
    const identity = { ...this.members[0]!.identity, id: planned.id, name: planned.name };
    const member = await RaftMember.create(this.#scope, identity);
    this.members.push(member);
    await this.restart(member, this.#base !== EMPTY || this.#random.chance(0.5));
    await member.commitDatabase();
  }

  /** Starts `survivor` with `--force-new-cluster`. The entries that it lacks or has not committed are dropped. */
  async forceNewCluster(survivor: RaftMember): Promise<void> {
    const others = this.members.filter((member) => member !== survivor);
    for (const member of this.members) this.archive.push(member.directory('before --force-new-cluster'));
    this.#history = this.#historyCount++;
    this.#term = survivor.hardState.term;
    await this.#rewind(survivor.entries.slice(0, survivor.hardState.commit));
    const removed = this.#applier.cluster.members().filter(({ id }) => id !== survivor.identity.id);
    for (const member of removed) this.#proposeChange(CONF_CHANGE_TYPE.removeNode, member);
    this.members = [survivor];
    survivor.isRunning = true;
    this.commit();
    this.note(`--force-new-cluster on ${survivor.identity.name}, without ${others.length} members`);
    await this.elect();
    this.#publish(survivor);
    this.commit();
  }

  async backUp(member: RaftMember): Promise<Input> {
    const bytes = backupOf(await member.commitDatabase());
    const { entry, earlier = [] } = member.databaseFile();
    const label = `backup ${this.archive.length} of ${member.identity.name}`;
    const files = [{ kind: 'backup', path: '', bytes, entry, earlier } as const];
    const taken = { timeMs: this.timeMs, clusterId: member.identity.clusterId };
    this.timeMs += TICK_MS;
    this.archive.push({ kind: 'backup', label, files, last: entry!, taken });
    this.note(label);
    return this.archive.at(-1)!;
  }

  /** Deletes some keys from a backup with `edit`. */
  async edit(backup: Input): Promise<Input> {
    const folder = scratch(this.#scope);
    const [path, output] = [join(folder, 'backup.db'), join(folder, 'edited.db')];
    writeFileSync(path, backup.files[0]!.bytes);
    const changes = { deleteKeys: [...backup.last.state.keys.keys()].slice(0, 2).map((key) => text(key)) };
    await editDatabase(path, { changes, output }, plainContext({ disk: UNSYNCED_DISK }));
    const bytes = readFileSync(output);
    const place = { serial: backup.last.serial + 0.5, history: this.#historyCount++, parent: backup.last };
    const last = { ...backup.last, ...place, state: stateOf(viewOf(bytes)) };
    const files = [{ kind: 'backup', path: '', bytes, entry: last } as const];
    this.archive.push({ kind: 'edited', label: `edited ${backup.label}`, files, last });
    this.note(`edit ${backup.label}`);
    return this.archive.at(-1)!;
  }

  /** Records the files as they are now. They also become old copies for later moments. */
  capture(how: string): Moment {
    this.note(`moment ${this.moments.length}: ${how}`);
    const directories = this.members.map((member) => member.directory(`at moment ${this.moments.length}`));
    this.moments.push({
      steps: [...this.steps],
      timeMs: this.timeMs,
      directories,
      archive: [...this.archive],
      acknowledged: this.#entries[this.members[0]!.hardState.commit - 1]!,
      committed: new Set(this.#committed),
    });
    this.archive.push(...directories);
    return this.moments.at(-1)!;
  }

  #plan(name: string): Member {
    const peerUrls = [`http://${name}:2380`];
    return {
      id: memberId({ peerUrls, token: this.token }),
      name,
      peerUrls,
      isLearner: false,
      clientUrls: [],
    };
  }

  #publish({ identity: { id, name } }: RaftMember): void {
    const memberAttributes = { name, clientUrls: [`http://${name}:2379`] };
    this.propose({ clusterMemberAttrSet: { memberId: id, memberAttributes } });
  }

  #proposeChange(type: number, member: Member | { id: bigint }): void {
    const isAddition = type === CONF_CHANGE_TYPE.addNode && 'peerUrls' in member;
    const change = { type, nodeId: member.id, ...(isAddition && { context: encodeMember(member) }) };
    this.#append(ENTRY_TYPE.confChange, confChange.encode(change, ZEROS));
  }

  #append(type: number, data: Uint8Array): void {
    const entry = { index: this.#entries.length + 1, term: this.#term, type, data };
    if (entry.index > this.#applier.consistentIndex) this.#applier.apply(entry).compaction?.finish();
    const parent = this.#entries.at(-1) ?? this.#origin;
    const from = encodeRevision((parent?.state.revision ?? 0) + 1, 0);
    this.#entries.push({
      ...entry,
      serial: this.#serial++,
      history: this.#history,
      parent,
      timeMs: this.timeMs,
      records: Array.from(this.#rows.scan('key', { from }), ({ key, value }) => ({
        key: Buffer.from(key),
        value: Buffer.from(value),
      })),
      state: stateOf(this.#rows),
      voters: this.#applier.cluster
        .members()
        .map(({ id }) => id)
        .sort(ascending),
    });
    this.timeMs += TICK_MS;
  }

  /** Makes `entries` those of the leader, and computes their state again. */
  async #rewind(entries: readonly TrueEntry[]): Promise<void> {
    this.#entries = [...entries];
    this.#rows = new Overlay(this.#base);
    this.#applier = new Applier(this.#rows, await MvccStore.open(this.#rows, new Pacer()), { hasTerm: true });
    for (const entry of entries.slice(this.#applier.consistentIndex))
      this.#applier.apply(entry).compaction?.finish();
  }

  /** Changes a copy of the backup in place, as etcdutl does. Its free pages keep rows of the old cluster. */
  async #restoredDatabase({ files, last }: Input, members: readonly Member[], bump = 0): Promise<Buffer> {
    const store = await SimulatedMember.open(this.#scope, 0n, files[0]!.bytes.subarray(0, -DIGEST_SIZE));
    const { backend } = store;
    for (const bucket of ['members', 'members_removed'])
      for (const key of Array.from(backend.scan(bucket), (row) => Buffer.from(row.key)))
        backend.delete(bucket, key);
    for (const member of members) backend.put('members', text(formatId(member.id)), encodeMember(member));
    backend.put('meta', text('consistent_index'), encodeIndex(members.length));
    backend.put('meta', text('term'), encodeIndex(1));
    backend.put(
      'meta',
      text('confState'),
      encodeConfState({ voters: members.map(({ id }) => id), learners: [] }),
    );
    backend.delete('meta', text(ORIGIN_KEY));
    if (bump > 0) {
      const revision = last.state.revision + bump;
      backend.put('key', encodeRevision(revision, 0), new Uint8Array());
      backend.put('meta', text(SCHEDULED_KEY), encodeMark(revision));
      // etcd finishes this compaction at its first start.
      (await MvccStore.open(backend, new Pacer())).pending?.finish();
    }
    return await store.commit();
  }
}

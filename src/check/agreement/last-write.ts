/**
 * Checks the end of the database against the entries after its newest revision. The alignment cannot distinguish a
 * lost write there from one that failed, or that etcd refused.
 *
 * An entry is applied again in memory if neither an alarm nor authentication can have refused it. In a healthy member it
 * changes no key. The database shows the alarms and users after their last change. Before that, the entry of the newest
 * revision shows them, because it was not refused.
 */
import { fromLatin1, latin1, showBytes } from '../../base/bytes/order.ts';
import { once } from '../../base/work/once.ts';
import type { Finding } from '../../errors.ts';
import { requestName } from '../../format/proto/request.ts';
import { ALARM_ACTION, type InternalRaftRequest, type RequestOp } from '../../format/proto/rpcpb.ts';
import { changesAccess } from '../../datadir/cluster-log.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import { Alarms } from '../../store/apply/alarms.ts';
import { Applier } from '../../store/apply/applier.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { checkPermission, hasUncertainPermission } from '../../store/apply/permissions.ts';
import { isRejection } from '../../store/apply/rejected.ts';
import { asCheckedByEarlyReleases, withoutReads } from '../../store/apply/replay-rules.ts';
import { ROOT, Users } from '../../store/apply/users.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { AlignmentInput } from './alignment.ts';
import { mayHaveSeenOldUser } from './restrictions.ts';
import type { Subject } from './subject.ts';
import { canProduce, firstWrittenKey, flatten, decodeV3Request, toWriteOp } from './writes.ts';

const LOST_HINT =
  'possible causes: a copy of a running member, a lost disk write, or a crash of etcd 3.5.0 to 3.5.2';

/** The facts about alarms and authentication that are certain at an entry. */
interface Access {
  hasNoAlarm: boolean;
  isAuthOff: boolean;
  authRevisionMax: number;
}

/** For each item, the index of the last applied entry before which it may have had another state, or 0. */
interface LastChanges {
  alarm: number;
  auth: number;
  grants: Map<bigint, number>;
}

type LoggedRequest = InternalRaftRequest & { index: number };

/** The facts about the entries after the newest revision. */
interface Tail {
  subject: Subject;
  input: AlignmentInput;
  /** The entries begin after this index. */
  after: number;
  last: LastChanges;
  /** The request of the newest revision, if it has a put. */
  newest: LoggedRequest | undefined;
  /** Returns whether only that request can have written the newest revision. */
  isNewestCertain(): Promise<boolean>;
  trial: Trial;
}

/** A finding without its file. */
export type Description = Omit<Finding, 'where'> & { key?: Uint8Array | undefined };

/** Returns the finding for a write that the database lacks after `revision`. */
export function lostWrite({
  index,
  key,
  revision,
}: {
  index: number;
  key: Uint8Array;
  revision: number;
}): Description {
  const message = `entry ${index} writes key ${showBytes(key)} after revision ${revision}, but the database lacks this write`;
  return { code: 'agreement.lost-write', severity: 'lossy', key, message, hint: LOST_HINT };
}

/** Returns the first contradiction. `newestIndex` is the entry that matches the newest revision, if there is one. */
export async function checkLastWrite(
  subject: Subject,
  input: AlignmentInput,
  newestIndex: number | undefined,
): Promise<Description | undefined> {
  const after = Math.max(newestIndex ?? input.floorIndex, input.entries.after);
  const tail: Tail = {
    subject,
    input,
    after,
    last: await findLastChanges(subject, after),
    newest: newestIndex === undefined ? undefined : newestPut(newestIndex, input),
    isNewestCertain: once(() => isOnlyMatch(newestIndex!, input)),
    trial: new Trial(subject),
  };
  return (await findForbiddenWrite(tail)) ?? (await findLostWrite(tail)) ?? (await findLostRevocation(tail));
}

/** The entry of the newest revision was not refused, so the users and roles must permit it unless they have changed. */
async function findForbiddenWrite(tail: Tail): Promise<Description | undefined> {
  const { subject, input, last, newest, trial } = tail;
  const isUnchanged = last.alarm + last.auth === 0 && subject.schema.alarms.length === 0;
  if (!newest || !isUnchanged || mayHaveSeenOldUser(subject, newest)) return undefined;
  const { index, ...request } = newest;
  const txn = request.txn && asCheckedByEarlyReleases(withoutReads(request.txn));
  if (trial.permits({ ...request, ...(txn && { txn }) }) || !(await tail.isNewestCertain())) return undefined;
  const message = `the users and roles forbid entry ${index}, which wrote revision ${input.revision}`;
  return { code: 'agreement.state', severity: 'lossy', message };
}

/** No entry after the newest revision may change a key. The first one that etcd can have refused goes to `onAbsentWrite`. */
async function findLostWrite(tail: Tail): Promise<Description | undefined> {
  const { subject, input, last, newest, trial } = tail;
  // A trial keeps the effect of a write, so it serves only up to the first one.
  let doubtfulTrial = subject.onAbsentWrite && new Trial(subject);
  for await (const { entry, op, isRefusable } of readWrites(tail)) {
    const { index } = entry;
    const checks = { alarms: index > last.alarm, auth: index > last.auth };
    if (!(await (isRefusable ? doubtfulTrial : trial)?.writes(entry, checks))) continue;
    const key = firstWrittenKey(op);
    const restsOnNewest = newest !== undefined && !(checks.alarms && checks.auth);
    if (!isRefusable && (!restsOnNewest || (await tail.isNewestCertain())))
      return lostWrite({ index, key, revision: input.revision });
    subject.onAbsentWrite?.({ index, key: latin1(key), needsRefusal: true });
    if (!isRefusable) break;
    doubtfulTrial = undefined;
  }
  return undefined;
}

/** Yields the puts, deletions and transactions whose leases the database shows. */
async function* readWrites(
  tail: Tail,
): AsyncGenerator<{ entry: WalEntry; op: RequestOp; isRefusable: boolean }> {
  const { subject, input, after, last, newest } = tail;
  const { wal, pacer } = subject;
  const known = accessAt(newest);
  for (const entry of wal.entries({ after, upTo: input.entries.upTo })) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const { index } = entry;
    const request = decodeV3Request(entry);
    if (!request) continue;
    if (changesAccess(request)) forget(known, request);
    const op = request.leaseRevoke ? undefined : toWriteOp(request);
    const hasLaterGrant = ({ requestPut }: RequestOp): boolean =>
      (last.grants.get(requestPut?.lease ?? 0n) ?? 0) > index;
    if (!op || wal.unverifiedIndexes.includes(index) || flatten(op).some(hasLaterGrant)) continue;
    yield { entry, op, isRefusable: mayBeRefused({ ...request, index }, known, tail) };
  }
}

/** Returns what a put that was not refused shows about its entry. */
function accessAt(put: InternalRaftRequest | undefined): Access {
  const user = put?.header?.username ? put.header : undefined;
  return {
    hasNoAlarm: put !== undefined,
    isAuthOff: put !== undefined && !user,
    authRevisionMax: user?.authRevision ?? Infinity,
  };
}

function mayBeRefused(request: LoggedRequest, known: Access, { subject, last }: Tail): boolean {
  const { header, index } = request;
  const authRevision = Math.min(known.authRevisionMax, subject.schema.authRevision ?? 0);
  const isCurrentRoot = header?.username === ROOT && header.authRevision >= authRevision;
  const mayMeetAlarm = index < last.alarm && !known.hasNoAlarm;
  const mayLackPermission = index < last.auth && !known.isAuthOff && !isCurrentRoot;
  return (
    mayMeetAlarm ||
    mayLackPermission ||
    hasUncertainPermission(request) ||
    mayHaveSeenOldUser(subject, request)
  );
}

/** No key may outlive the revocation of its lease. A revocation matches any tombstone, so it can precede the newest entry. */
async function findLostRevocation({
  subject,
  input,
  after,
  newest,
  trial,
}: Tail): Promise<Description | undefined> {
  const { wal, pacer } = subject;
  const { entries, floorIndex, revision } = input;
  const upTo = Math.min(entries.upTo, wal.cluster.lastAccessEntry);
  for (const entry of wal.entries({ after: newest ? after : Math.max(floorIndex, entries.after), upTo })) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const id = decodeV3Request(entry)?.leaseRevoke?.id;
    const isUsable = id !== undefined && !wal.unverifiedIndexes.includes(entry.index);
    const key = isUsable ? await trial.findOrphan(id) : undefined;
    if (key) return lostWrite({ index: entry.index, key, revision });
  }
  return undefined;
}

async function findLastChanges({ schema, wal, pacer }: Subject, after: number): Promise<LastChanges> {
  const last: LastChanges = { alarm: 0, auth: 0, grants: new Map() };
  // etcd 3.4 can have applied such entries beyond its consistent index.
  const upTo = schemaTraitsOf(schema).keepsBucketsCurrent ? (schema.consistentIndex ?? 0) : wal.lastIndex;
  for (const entry of wal.entries({ after, upTo })) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const request = decodeV3Request(entry);
    if (request?.leaseGrant?.id) last.grants.set(request.leaseGrant.id, entry.index);
    if (!request || !changesAccess(request)) continue;
    // A restriction that is absent at the end has been absent since the last request that lifts it.
    const { alarm, authDisable } = request;
    if (alarm && (schema.alarms.length > 0 || alarm.action === ALARM_ACTION.deactivate))
      last.alarm = entry.index;
    if (!alarm && (schema.isAuthEnabled || authDisable)) last.auth = entry.index;
  }
  return last;
}

/** Returns the request of the newest revision if that has a put, which any alarm would have refused. */
function newestPut(index: number, { wal, revisions, revision }: AlignmentInput): LoggedRequest | undefined {
  if (revisions.changesAt(revision).every(({ isTombstone }) => isTombstone)) return undefined;
  const [entry] = wal.entries({ after: index - 1, upTo: index });
  // The buffer of the entry is reused.
  return { ...decodeV3Request({ ...entry!, data: Uint8Array.from(entry!.data) })!, index };
}

/** Returns whether no earlier entry can have written the newest revision. A refused retry would match it too. */
async function isOnlyMatch(index: number, input: AlignmentInput): Promise<boolean> {
  const { wal, entries, revisions, revision, pacer } = input;
  const changes = revisions.changesAt(revision);
  for (const entry of wal.entries({ after: entries.after, upTo: index - 1 }, 'backward')) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const op = toWriteOp(decodeV3Request(entry));
    if (op && canProduce(op, changes, 'exact')) return false;
  }
  return true;
}

/** Removes the facts that a change of the alarms or users makes uncertain. */
function forget(known: Access, { alarm, authEnable, authDisable }: InternalRaftRequest): void {
  if (alarm) known.hasNoAlarm &&= alarm.action !== ALARM_ACTION.activate;
  else if (authEnable) known.isAuthOff = false;
  else known.authRevisionMax += authDisable ? Infinity : 1;
}

/** Applies entries to a copy of the database in memory. It builds the key index only when it is needed. */
class Trial {
  readonly #subject: Subject;
  readonly #users: Users;
  readonly #alarms: Alarms;
  #unrestricted: Applier | undefined;
  #keyByLease: Map<bigint, string> | undefined;

  constructor(subject: Subject) {
    this.#subject = subject;
    this.#users = new Users(new Overlay(subject.rows));
    this.#alarms = new Alarms(new Overlay(subject.rows));
  }

  /** Returns whether the users and roles of the database allow a request. */
  permits(request: InternalRaftRequest): boolean {
    const leases = this.#unrestricted?.leases ?? { keysOf: () => [] };
    return passes(() => checkPermission(requestName(request)!, request, { users: this.#users, leases }));
  }

  /** Returns a key of a lease that does not exist. */
  async findOrphan(id: bigint): Promise<Uint8Array | undefined> {
    if (this.#subject.rows.get('lease', leaseKey(id))) return undefined;
    this.#keyByLease ??= new Map(
      Array.from((await this.#applier()).keys.leased(), ([key, lease]) => [lease, key]),
    );
    const key = this.#keyByLease.get(id);
    return key === undefined ? undefined : fromLatin1(key);
  }

  /** Returns whether an entry changes a key. `checks` selects what can refuse it. */
  async writes(entry: WalEntry, checks: { alarms: boolean; auth: boolean }): Promise<boolean> {
    const applier = await this.#applier();
    const request = decodeV3Request(entry)!;
    if (checks.alarms && !passes(() => this.#alarms.check(requestName(request)!, request))) return false;
    if (checks.auth && !this.permits(request)) return false;
    const { revision } = applier.keys;
    applier.apply(entry, entry.at);
    return applier.keys.revision > revision;
  }

  async #applier(): Promise<Applier> {
    if (this.#unrestricted) return this.#unrestricted;
    const { rows, pacer } = this.#subject;
    const backend = new Overlay(rows);
    for (const { key } of rows.scan('alarm')) backend.delete('alarm', key);
    this.#unrestricted = new Applier(backend, await MvccStore.open(backend, pacer), { hasTerm: false });
    this.#unrestricted.users.isEnabled = false;
    return this.#unrestricted;
  }
}

function passes(check: () => void): boolean {
  try {
    check();
    return true;
  } catch (error) {
    if (!isRejection(error)) throw error;
    return false;
  }
}

/** The states of a simulated cluster, and the entries that lead to them. */
import { createHash } from 'node:crypto';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { latin1 } from '../../../src/base/bytes/order.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import type { CommittedEntry } from '../../../src/store/apply/applier.ts';
import type { BackendView, Pair } from '../../../src/store/backend/backend.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';

export interface State {
  revision: number;
  /** Revision of the last compaction that was requested, or 0. */
  compactRevision: number;
  /** The live keys, each with its revisions, version, lease and value as one text. */
  keys: Map<string, string>;
  /** Digest of the live keys. */
  keysHash: string;
  /** Digest of the leases, users and roles. */
  bucketsHash: string;
}

/** An entry with its outcome. The entries of all histories form one tree. */
export interface TrueEntry extends CommittedEntry {
  /** Position in the order of proposal, across all histories. */
  serial: number;
  /** Number of the history. A restore, an edit and `--force-new-cluster` each start one. */
  history: number;
  /** The entry before it. For the first entry after a restore, the last entry of the backup. */
  parent: TrueEntry | undefined;
  /** Time of the proposal, in milliseconds since 1970. */
  timeMs: number;
  /** The rows that it has added to bucket `key`. */
  records: Pair[];
  state: State;
  voters: bigint[];
}

const STATE_BUCKETS = ['lease', 'authUsers', 'authRoles'];
/** Size of a key in bucket `key`. That of a tombstone is longer. */
export const REVISION_SIZE = 17;

export const viewOf = (file: Uint8Array): BackendView => new BoltView(new MemorySource(file));

const digestOf = (lines: string[]): string => createHash('sha1').update(lines.join('\n')).digest('hex');
export const mainOf = (revision: Uint8Array): number => Number(Buffer.from(revision).readBigUInt64BE());

export function stateOf(rows: BackendView): State {
  const keys = new Map<string, string>();
  const mark = rows.get('meta', Buffer.from('finishedCompactRev'));
  let revision = Math.max(1, mark ? mainOf(mark) : 0);
  for (const { key, value } of rows.scan('key')) {
    revision = Math.max(revision, mainOf(key));
    const record = keyValue.decode(value);
    const fields = [record.modRevision, record.createRevision, record.version, record.lease];
    if (key.length > REVISION_SIZE) keys.delete(latin1(record.key));
    else if (record.key.length > 0) keys.set(latin1(record.key), `${fields.join()} ${latin1(record.value)}`);
  }
  const buckets = STATE_BUCKETS.flatMap((bucket) =>
    Array.from(rows.scan(bucket), ({ key, value }) => `${bucket} ${latin1(key)} ${latin1(value)}`),
  );
  if (rows.get('auth', Buffer.from('authEnabled'))?.[0] === 1) buckets.push('authentication is enabled');
  const keysHash = digestOf([...keys].map((pair) => pair.join(' ')).sort());
  const scheduled = rows.get('meta', Buffer.from('scheduledCompactRev'));
  const compactRevision = scheduled ? mainOf(scheduled) : 0;
  return { revision, compactRevision, keys, keysHash, bucketsHash: digestOf(buckets) };
}

/** Returns a record of `State.keys` without its revisions and its version. */
export const leaseAndValueOf = (record: string | undefined): string | undefined =>
  record?.replace(/^(?:\d+,){3}/, '');

export function isSameState(a: State, b: State): boolean {
  return a.revision === b.revision && a.keysHash === b.keysHash && a.bucketsHash === b.bucketsHash;
}

/** Returns the entry and its ancestors, newest first. */
export function ancestorsOf(last: TrueEntry | undefined): TrueEntry[] {
  const entries: TrueEntry[] = [];
  for (let entry = last; entry; entry = entry.parent) entries.push(entry);
  return entries;
}

export function newestOf(entries: ReadonlyArray<TrueEntry | undefined>): TrueEntry | undefined {
  return entries.reduce((a, b) => ((b?.serial ?? -1) > (a?.serial ?? -1) ? b : a), undefined);
}

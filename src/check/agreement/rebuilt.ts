/**
 * Compares the database with a state that is rebuilt from a complete WAL. The rebuilt state covers data that the
 * comparison by revision misses: live keys below the last compaction, and the set of leases, users and roles.
 */
import { fromLatin1, latin1, showBytes } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { lease } from '../../format/proto/leasepb.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import { replayWal } from '../../datadir/replay.ts';
import { isSameTtl } from '../../store/apply/leases.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { emptyDatabase } from '../../store/empty-database.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { NewestRecords, revisionOfRow } from './newest-records.ts';
import { writesOfOldUsers } from './restrictions.ts';
import type { Subject } from './subject.ts';

/** Buckets whose values can differ between members (checkpoints, password salt), so their rows are compared by key. */
const ROW_NAMES: Record<string, (key: Buffer) => string> = {
  lease: (key) => `lease ${key.toString('hex')}`,
  authUsers: (key) => `user ${showBytes(key)}`,
  authRoles: (key) => `role ${showBytes(key)}`,
};

/**
 * Rebuilds the state from the WAL and reports to the sink where the database differs from it. Returns false if that
 * decides nothing: the WAL is incomplete, or it has several valid outcomes and the database has another one.
 */
export async function compareRebuilt({ file, rows, schema, wal, sink, pacer }: Subject): Promise<boolean> {
  if (wal.whyIncomplete !== undefined || wal.lastForcedIndex > 0) return false;
  const { consistentIndex: upTo = 0 } = schema;
  const empty = new BoltView(emptyDatabase(file, detectDataVersion(schema, wal)).source);
  const rebuilt = new NewestRecords(empty, rows);
  // Replay with the rules of etcd 3.4. That version skips the most checks, so the replay finds every request whose
  // outcome depends on the etcd version.
  const replay = await replayWal(rebuilt, wal, {
    version: '3.4',
    hasTerm: false,
    passwordCost: THROWAWAY_PASSWORD_COST,
    commit: upTo,
    upTo,
    pacer,
  });
  // A rejected request has no certain outcome, because etcd changed its permission checks in patch releases.
  const hasDenials = replay.counts.has('authEnable') && replay.rejected.length > 0;
  const [ofOldUser] = writesOfOldUsers({ schema, wal }, wal.entries({ after: 0, upTo }), 0);
  const isCertain = replay.ambiguous.length + replay.disputed.length === 0 && !hasDenials && !ofOldUser;
  let isEqual = true;

  const report = (name: string, problem: string, key?: string): void => {
    const message = `${name} ${problem}, according to entries 1 to ${upTo} of the WAL`;
    const where = key === undefined ? { file } : { file, key };
    isEqual = false;
    if (isCertain) sink({ code: 'agreement.state', severity: 'lossy', where, message });
  };
  const reportKey = (key: string, rowKey: string, problem: string): void =>
    report(`key ${showBytes(fromLatin1(key))} (revision ${revisionOfRow(rowKey)})`, problem, key);
  const stored = await liveRowKeys(rows, pacer);
  for (const [key, expected] of rebuilt.rowKeys) {
    const found = stored.get(key);
    if (found === undefined) reportKey(key, expected, 'is missing');
    else if (found !== expected || !rebuilt.isStored(found)) reportKey(key, found, 'has the wrong content');
    stored.delete(key);
  }
  for (const [key, surplus] of stored) reportKey(key, surplus, 'should not exist');

  // etcd 3.4 can update the remaining buckets without advancing the consistent index, so they are not compared.
  if (!schemaTraitsOf(schema).keepsBucketsCurrent) return isCertain || isEqual;
  for (const [bucket, nameRow] of Object.entries(ROW_NAMES)) {
    for (const key of keysOnlyIn(bucket, rebuilt, rows)) report(nameRow(key), 'is missing');
    for (const key of keysOnlyIn(bucket, rows, rebuilt)) report(nameRow(key), 'should not exist');
  }
  for (const { key, value } of rows.scan('lease')) {
    const granted = rebuilt.get('lease', key);
    if (granted && !isSameTtl(lease.decode(granted).ttl, lease.decode(value).ttl))
      report(ROW_NAMES['lease']!(Buffer.from(key)), 'has the wrong TTL');
  }
  return isCertain || isEqual;
}

/** Returns the row key of each live key's record. Both are `latin1`. */
async function liveRowKeys(rows: BackendView, pacer: Pacer): Promise<Map<string, string>> {
  const rowKeys = new Map<string, string>();
  await eachRecord(rows, { pacer }, ({ keyStart, keyEnd, isTombstone, isEmpty }, { key, value }) => {
    const name = latin1(value.subarray(keyStart, keyEnd));
    if (isTombstone) rowKeys.delete(name);
    else if (!isEmpty) rowKeys.set(name, latin1(key));
  });
  return rowKeys;
}

function keysOnlyIn(bucket: string, view: BackendView, other: BackendView): Buffer[] {
  const shared = new Set(Array.from(other.scan(bucket), ({ key }) => latin1(key)));
  return Array.from(view.scan(bucket), ({ key }) => Buffer.from(key)).filter(
    (key) => !shared.has(latin1(key)),
  );
}

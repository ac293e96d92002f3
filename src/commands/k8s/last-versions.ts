/** Brings the objects of a backup that a member has lost up to their last versions, and adds those that were created since. */
import { fromLatin1, latin1 } from '../../base/bytes/order.ts';
import { readKeyring } from '../../check/keyring-file.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';
import { deleteRequestTime } from '../../recovery/evidence/deletion.ts';
import type { SinceBackup } from '../../state/since-backup.ts';
import { State } from '../../state/state.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { encodeKeyValue } from '../../store/mvcc/key-value.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord, type TakeRecord } from '../../store/mvcc/records.ts';
import { listWalVersions } from './wal-versions.ts';

interface VersionQuery {
  older: KubeObjects;
  /** The newest revision of the member. */
  revision: number;
  /** Returns whether the last version at a path is needed. */
  isWanted(path: string): boolean;
  encryptionConfig: string | undefined;
}

/** Returns the last intact value of each wanted key that was written after the backup, by `latin1` key. */
export async function readLastVersions(
  { rows, behindGap }: SinceBackup,
  query: VersionQuery,
): Promise<Map<string, Uint8Array>> {
  const { older, revision, encryptionConfig } = query;
  const { state, pacer } = older;
  const keyring = encryptionConfig === undefined ? state.includedKeys : readKeyring(encryptionConfig);
  const root = older.toKey('');
  const isWanted = (key: string): boolean => key.startsWith(root) && query.isWanted(key.slice(root.length));
  const versions = new Map<string, Uint8Array>();
  const add = (key: Uint8Array, stored: Uint8Array): void => {
    const plain = keyring?.decrypt(stored, key);
    const value = typeof plain === 'object' ? plain : stored;
    const isIntact = deleteRequestTime(decodeKubeValue(value).object) === undefined;
    // The request to delete an object repeats its content, which may have been written in the gap.
    if (isIntact || (behindGap && !versions.has(latin1(key))))
      versions.set(latin1(key), new Uint8Array(value));
  };
  if (behindGap) {
    const findOldRevision = (key: string): number | undefined =>
      older.find(key.slice(root.length))?.entry.modRevision;
    for await (const { key, value } of listWalVersions(behindGap, {
      isWanted,
      findOldRevision,
      revision,
      pacer,
    }))
      add(key, value);
  }
  // The records that a compaction has left are the latest of their keys, and are certain.
  const take: TakeRecord = ({ isTombstone, keyStart, keyEnd, valueStart, valueEnd }, { value }) => {
    if (!isTombstone && isWanted(latin1(value, keyStart, keyEnd)))
      add(value.subarray(keyStart, keyEnd), value.subarray(valueStart, valueEnd));
  };
  await eachRecord(rows, { pacer, report: state.report }, take, {
    from: encodeRevision(state.revision + 1, 0),
  });
  return versions;
}

/** Returns a state that also has these values. Their revisions are unknown, so they get the earliest possible. */
export function withVersions(state: State, versions: ReadonlyMap<string, Uint8Array>): State {
  const rows = new Overlay(state.rows);
  const modRevision = state.revision + 1;
  const facts = { createRevision: modRevision, modRevision, version: 1, leaseLow: 0, leaseHigh: 0 };
  for (const [sub, [key, value]] of [...versions].entries())
    rows.put(
      'key',
      encodeRevision(modRevision, sub),
      encodeKeyValue({ ...facts, key: fromLatin1(key), value }),
    );
  return Object.assign(new State(state), { rows, newestRows: rows });
}

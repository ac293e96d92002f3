/** Finds the last intact version of each object that is deleted after the revision of a state. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import { deleteRequestTime } from '../../recovery/evidence/deletion.ts';
import type { State } from '../../state/state.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import { encodeRevision, type RecordView } from '../../store/mvcc/record.ts';
import { eachRecord, type TakeRecord } from '../../store/mvcc/records.ts';

export interface DeletedKey {
  /** The last version before the deletion, unless that is the version in the state. */
  later?: { entry: KeyEntry; bytes: Uint8Array };
  /** Whether the object exists at the newest revision, and is not being deleted. */
  existsAgain: boolean;
  /** Whether it was created and deleted again after its first deletion. */
  isRepeated?: boolean;
}

/**
 * Returns the deleted keys in `latin1`. A deletion begins with a tombstone, or with the write that sets
 * `deletionTimestamp`. The last deletion of a key counts. Memory grows with the deleted objects.
 */
export async function findDeletedKeys(state: State, pacer: Pacer): Promise<Map<string, DeletedKey>> {
  const scan = (take: TakeRecord): Promise<unknown> =>
    eachRecord(state.newestRows, { pacer, report: state.report }, take, {
      from: encodeRevision(state.revision + 1, 0),
    });
  const deleted = new Map<string, DeletedKey & { revision: number }>();
  await scan((record, { value: row }) => {
    const key = latin1(row, record.keyStart, record.keyEnd);
    const value = row.subarray(record.valueStart, record.valueEnd);
    const isGoing = record.isTombstone || deleteRequestTime(decodeKubeValue(value).object) !== undefined;
    const known = deleted.get(key);
    if (known?.existsAgain && isGoing)
      deleted.set(key, { revision: record.main, existsAgain: false, isRepeated: true });
    else if (known) known.existsAgain = !isGoing;
    else if (isGoing) deleted.set(key, { revision: record.main, existsAgain: false });
  });
  await scan((record, { value: row }) => {
    const key = latin1(row, record.keyStart, record.keyEnd);
    const known = deleted.get(key);
    if (!known || record.main >= known.revision) return;
    const bytes = new Uint8Array(row.subarray(record.valueStart, record.valueEnd));
    known.later = { entry: toEntry(key, record), bytes };
  });
  return deleted;
}

function toEntry(
  key: string,
  { main, sub, createRevision, version, lease, valueStart, valueEnd }: RecordView,
): KeyEntry {
  const sizes = {
    valueSize: valueEnd - valueStart,
    valueAt: -1,
    digest: 0,
    putCount: 0,
    putBytes: 0,
    newestBytes: 0,
    tombstoneCount: 0,
    tombstoneBytes: 0,
  };
  return { key, modRevision: main, sub, isDeleted: false, createRevision, version, lease, ...sizes };
}

/** Decides whether a restored claim can have its volume back. */
import { latin1 } from '../../base/bytes/order.ts';
import { textAt } from '../../format/kube/members.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord, type TakeRecord } from '../../store/mvcc/records.ts';
import { VOLUMES_FOLDER } from './missing-keys.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';

/** The versions of volumes from after the revision of a state, by name. */
export type LaterVolumes = ReadonlyMap<string, JsonObject | undefined>;

export async function readLaterVolumes(objects: KubeObjects): Promise<LaterVolumes> {
  const { state, pacer } = objects;
  const folder = objects.toKey(VOLUMES_FOLDER);
  const later = new Map<string, JsonObject | undefined>();
  const take: TakeRecord = (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    if (record.isTombstone || !key.startsWith(folder)) return;
    later.set(
      key.slice(folder.length),
      decodeKubeValue(value.subarray(record.valueStart, record.valueEnd)).object,
    );
  };
  await eachRecord(state.newestRows, { pacer, report: () => {} }, take, {
    from: encodeRevision(state.revision + 1, 0),
  });
  return later;
}

const nameClaim = (volume: JsonObject): string =>
  `${textAt(volume, 'spec.claimRef.namespace')}/${textAt(volume, 'spec.claimRef.name')}`;

/**
 * Returns `kept` if the volume outlives its claim, and `taken` if another claim has bound it since. Its policy and its
 * claim can change after the revision, so its last version decides.
 */
export function judgeVolume(volume: JsonObject, last = volume): 'kept' | 'taken' | 'deleted' {
  if (textAt(last, 'spec.persistentVolumeReclaimPolicy') !== 'Retain') return 'deleted';
  const isClaimed = textAt(last, 'spec.claimRef.name') !== '';
  return isClaimed && nameClaim(last) !== nameClaim(volume) ? 'taken' : 'kept';
}

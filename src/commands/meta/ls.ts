/** `meta ls`: lists and decodes etcd's metadata fields. */
import { latin1 } from '../../base/bytes/order.ts';
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import type { ConfState } from '../../format/proto/raftpb.ts';
import { decodeMark, FINISHED_KEY, SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import { CLUSTER_VERSION, DOWNGRADE } from '../../store/schema/buckets.ts';
import { placeOf, type Row } from '../../store/schema/rows.ts';
import type { Downgrade, SchemaState } from '../../store/schema/state.ts';
import type { StoredSchema } from './schema.ts';

export interface StoredField {
  bucket: string;
  name: string;
  /** Decoded value, or undefined if the field is unknown or damaged. */
  value: string | number | boolean | ConfState | Downgrade | undefined;
  bytes: Uint8Array;
}

type Meaning = (state: SchemaState, row: Row) => StoredField['value'];

const markOf: Meaning = (_, { key, value }) => decodeMark(value, latin1(key));

const MEANINGS: Readonly<Record<string, Readonly<Record<string, Meaning>>>> = {
  meta: {
    consistent_index: (state) => state.consistentIndex,
    term: (state) => state.term,
    confState: (state) => state.confState,
    storageVersion: (state) => state.storageVersion,
    [SCHEDULED_KEY]: markOf,
    [FINISHED_KEY]: markOf,
  },
  cluster: {
    [CLUSTER_VERSION]: (state) => state.clusterVersion,
    [DOWNGRADE]: (state) => state.downgrade,
  },
  auth: {
    authEnabled: (state) => state.isAuthEnabled,
    authRevision: (state) => state.authRevision,
  },
};

/** Returns the metadata fields in stored order. */
export function storedFields({ state, rows }: StoredSchema, report: FindingSink): StoredField[] {
  return Object.entries(MEANINGS).flatMap(([bucket, meanings]) =>
    (rows.get(bucket) ?? []).map((row) => {
      const name = latin1(row.key);
      const meaning = Object.hasOwn(meanings, name) ? meanings[name] : undefined;
      const field = { bucket, name, value: undefined, bytes: row.value };
      try {
        return { ...field, value: meaning?.(state, row) };
      } catch (error) {
        if (!(error instanceof CorruptError)) throw error;
        report({ ...findingOf(error), where: { ...error.where, ...placeOf(row) } });
        return field;
      }
    }),
  );
}

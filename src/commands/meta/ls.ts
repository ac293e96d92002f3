/** `meta ls`: lists and decodes etcd's metadata fields. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Context } from '../../context.ts';
import { CorruptError, findingOf } from '../../errors.ts';
import { decodeMark, FINISHED_KEY, SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import { CLUSTER_VERSION, DOWNGRADE } from '../../store/schema/buckets.ts';
import { placeOf, type Row } from '../../store/schema/rows.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import type { WithItems } from '../../ui/operation.ts';
import { hexText } from '../../base/text/shown-text.ts';
import { type ConfStateJson, confStateJson } from '../../ui/raft-json.ts';
import { readSchema } from '../../inspect/schema.ts';
import type { SchemaOptions } from '../../ui/state-options.ts';

/** A field of the metadata. */
export interface MetaLsItem {
  /** `meta`, `cluster` or `auth`. */
  bucket: string;
  /** Key of the field, such as `consistent_index`. */
  name: string;
  /** Decoded value, or null if the field is unknown or damaged. */
  value: string | number | boolean | ConfStateJson | DowngradeJson | null;
  /** Stored bytes of a field without a value, as in `\x01\xff`. */
  raw: string | null;
}

/** The state of a downgrade. */
type DowngradeJson = {
  /** Whether a downgrade is in progress. */
  enabled: boolean;
  /** Version that it leads to. */
  targetVersion: string;
};

type Meaning = (state: SchemaState, row: Row) => MetaLsItem['value'] | undefined;

const readMark: Meaning = (_, { key, value }) => decodeMark(value, latin1(key));

const MEANINGS: Readonly<Record<string, Readonly<Record<string, Meaning>>>> = {
  meta: {
    consistent_index: (state) => state.consistentIndex,
    term: (state) => state.term,
    confState: ({ confState }) => confState && confStateJson(confState),
    storageVersion: (state) => state.storageVersion,
    [SCHEDULED_KEY]: readMark,
    [FINISHED_KEY]: readMark,
  },
  cluster: {
    [CLUSTER_VERSION]: (state) => state.clusterVersion,
    [DOWNGRADE]: ({ downgrade }) =>
      downgrade && { enabled: downgrade.isEnabled, targetVersion: downgrade.targetVersion },
  },
  auth: {
    authEnabled: (state) => state.isAuthEnabled,
    authRevision: (state) => state.authRevision,
  },
};

export async function metaLs(
  path: string,
  options: WithItems<SchemaOptions, MetaLsItem>,
  context: Context,
): Promise<void> {
  const { state, rows } = await readSchema(path, options, context);
  const items = Object.entries(MEANINGS).flatMap(([bucket, meanings]) =>
    (rows.get(bucket) ?? []).map((row) => {
      const name = latin1(row.key);
      let value: MetaLsItem['value'] = null;
      try {
        if (Object.hasOwn(meanings, name)) value = meanings[name]!(state, row) ?? null;
      } catch (error) {
        if (!(error instanceof CorruptError)) throw error;
        options.onFinding({ ...findingOf(error), where: { ...error.where, ...placeOf(row) } });
      }
      return { bucket, name, value, raw: value === null ? hexText(row.value) : null };
    }),
  );
  for (const item of items) if (!(await options.onItem(item))) return;
}

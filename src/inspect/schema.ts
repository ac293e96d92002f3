/** Reads the metadata buckets: members, users, alarms and other fields stored alongside the keys. */
import type { Context } from '../context.ts';
import type { FindingSink } from '../errors.ts';
import { readState } from '../state/state.ts';
import { schemaRows } from '../store/backend/stored-rows.ts';
import type { Row } from '../store/schema/rows.ts';
import { decodeSchema, type SchemaState } from '../store/schema/state.ts';
import { NO_KEYS } from '../check/agreement/subject.ts';

export interface StoredSchema {
  state: SchemaState;
  /** Raw rows by bucket. */
  rows: ReadonlyMap<string, Row[]>;
  /** Whether damage was found, so that a missing row may be an unreadable one. */
  isDamaged: boolean;
}

export async function readSchema(
  path: string,
  { walDir, onFinding: report }: { walDir?: string | undefined; onFinding: FindingSink },
  context: Context,
): Promise<StoredSchema> {
  return await readState(
    path,
    { walDir, report, takesNewest: true, shown: NO_KEYS },
    context,
    async (state) => {
      const rows = schemaRows(state.rows);
      const decoded = decodeSchema(rows, { file: state.databaseName, report: state.report });
      return { rows, state: decoded, isDamaged: state.firstDamage() !== undefined };
    },
  );
}

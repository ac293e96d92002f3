/** Shared implementation of the commands that list members, alarms and metadata. */
import type { FindingSink } from '../../errors.ts';
import type { StoredSchema } from './schema.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openLabeledList } from '../../ui/print/list.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { SHARED_FLAGS } from '../../ui/shared-flags.ts';

/** Reads the schema of the input and prints the entries that `entriesOf` returns for it. `noun` names one. */
export async function printSchemaList(
  call: CommandCall<Pick<typeof SHARED_FLAGS, 'wal-dir'>>,
  noun: string,
  entriesOf: (schema: StoredSchema, report: FindingSink) => readonly ReportEntry[],
): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const damage = new DamageReport();
  const list = openLabeledList(call, () => damage.describeNone(noun, path));
  const options = { walDir: call.flags['wal-dir'], report: damage.sink };
  const { readSchema } = await import('./schema.ts');
  const schema = await readSchema(path, options, await call.context());
  for (const entry of entriesOf(schema, damage.sink)) if (!list.add(entry)) break;
  list.end();
  return damage.finish(path);
}

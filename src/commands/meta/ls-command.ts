/** The `meta ls` command. */
import { formatId } from '../../format/ids.ts';
import type { StoredField } from './ls.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { hexText } from '../../ui/print/go-text.ts';
import type { ReportEntry, Item } from '../../ui/report-entry.ts';
import { printSchemaList } from './schema-list.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'meta ls',
  summary: "List etcd's metadata: index, term, versions and compaction marks",
  detail: 'Unknown fields are shown as raw bytes.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [['meta ls backup.db', 'list all metadata fields']],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const { storedFields } = await import('./ls.ts');
  return printSchemaList(call, 'metadata', (schema, report) => storedFields(schema, report).map(entryOf));
}

function entryOf(field: StoredField): ReportEntry {
  return [
    { json: 'bucket', field: 'Bucket', column: 'bucket', value: field.bucket },
    { json: 'name', field: 'Name', column: 'name', value: field.name },
    { field: 'Value', column: 'value', ...valueOf(field) },
  ];
}

/** Returns the value of a field, or its raw bytes if the field is unknown. */
function valueOf({ value, bytes }: StoredField): Pick<Item, 'json' | 'value' | 'cell'> {
  if (value === undefined) return { json: 'raw', value: hexText(bytes) };
  if (typeof value !== 'object') return { json: 'value', value };
  if ('isEnabled' in value) {
    const { isEnabled, targetVersion } = value;
    const cell = isEnabled ? `to ${targetVersion}` : 'none';
    return { json: 'value', value: { enabled: isEnabled, targetVersion }, cell };
  }
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = value;
  const groups = { voters, learners, outgoing: votersOutgoing, 'learners next': learnersNext };
  const cells = Object.entries(groups)
    .filter(([, ids]) => ids.length > 0)
    .map(([name, ids]) => `${name} ${ids.map(formatId).join(' ')}`);
  return {
    json: 'value',
    value: { voters, learners, votersOutgoing, learnersNext, autoLeave },
    cell: cells.join('; '),
  };
}

/** The `meta ls` command. */
import { defineListing } from '../../ui/operation.ts';
import type { Item, ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { labeledPrinter } from '../../ui/print/labeled-list.ts';
import type { MetaLsItem } from './ls.ts';

export const metaLsCommand = defineListing({
  name: 'meta ls',
  summary: "List etcd's metadata: index, term, versions and compaction marks",
  detail: 'Unknown fields are shown as raw bytes.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: { 'wal-dir': SHARED_FLAGS['wal-dir'] },
  examples: [['meta ls backup.db', 'list all metadata fields']],
  skipsDamage: true,
  load: async () => (await import('./ls.ts')).metaLs,
  printer: labeledPrinter('metadata', goEntry),
});

/**
 * Lists the fields of the buckets `meta`, `cluster` and `auth` in stored order.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const metaLs = metaLsCommand.call;

function goEntry(item: MetaLsItem): ReportEntry {
  return [
    { json: 'bucket', field: 'Bucket', column: 'bucket', value: item.bucket },
    { json: 'name', field: 'Name', column: 'name', value: item.name },
    { json: item.value === null ? 'raw' : 'value', field: 'Value', column: 'value', ...goValue(item) },
  ];
}

function goValue({ value, raw }: MetaLsItem): Pick<Item, 'value' | 'cell'> {
  if (value === null || typeof value !== 'object') return { value: value ?? raw };
  if ('enabled' in value) return { value, cell: value.enabled ? `to ${value.targetVersion}` : 'none' };
  const { autoLeave, ...sets } = value;
  const { voters, learners, votersOutgoing: outgoing, learnersNext } = sets;
  const cells = Object.entries({ voters, learners, outgoing, 'learners next': learnersNext })
    .filter(([, ids]) => ids.length > 0)
    .map(([name, ids]) => `${name} ${ids.join(' ')}`);
  const numbers = Object.entries(sets).map(
    ([name, ids]) => [name, ids.map((id) => BigInt(`0x${id}`))] as const,
  );
  return { value: { ...Object.fromEntries(numbers), autoLeave }, cell: cells.join('; ') };
}

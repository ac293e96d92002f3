/** The `lease ls` command. */
import { defineListing } from '../../ui/operation.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { labeledPrinter } from '../../ui/print/labeled-list.ts';
import type { LeaseLsItem } from './ls.ts';

export const leaseLsCommand = defineListing({
  name: 'lease ls',
  summary: 'List leases with their TTLs and key counts',
  detail: [
    'The text has times in seconds.',
    'The remaining TTL is known only if a checkpoint was stored. Otherwise a server that starts from this data grants the full TTL again.',
  ],
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: {
    keys: { kind: 'boolean', text: 'List the keys of each lease' },
    'wal-dir': SHARED_FLAGS['wal-dir'],
  },
  examples: [
    ['lease ls backup.db', 'list all leases'],
    ['lease ls backup.db --keys -w json', 'include the keys attached to each lease'],
  ],
  skipsDamage: true,
  load: async () => (await import('./ls.ts')).leaseLs,
  printer: labeledPrinter('lease', goEntry),
});

/** Lists the leases in the order of their ids. Throws `CorruptError` for damage, unless `onFinding` is set. */
export const leaseLs = leaseLsCommand.call;

const ID_DIGITS = 16;

function goEntry({ id, ttlMs, remainingTtlMs, keyCount, keys }: LeaseLsItem): ReportEntry {
  const signedId = BigInt.asIntN(64, BigInt(`0x${id}`));
  return [
    { json: 'ID', field: 'ID', column: 'id', value: signedId, cell: id.padStart(ID_DIGITS, '0') },
    { json: 'grantedTTL', field: 'GrantedTTL', column: 'granted ttl', value: ttlMs / 1000 },
    remainingTtlMs === null
      ? { column: 'remaining ttl', value: '' }
      : {
          json: 'remainingTTL',
          field: 'RemainingTTL',
          column: 'remaining ttl',
          value: remainingTtlMs / 1000,
        },
    { json: 'keyCount', field: 'KeyCount', column: 'key count', value: keyCount },
    ...(keys ? [{ json: 'keys', field: 'Keys', column: 'keys', value: keys, cell: keys.join(' ') }] : []),
  ];
}

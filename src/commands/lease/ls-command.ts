/** The `lease ls` command. */
import type { ListedLease } from './ls.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { shownText } from '../../ui/print/go-text.ts';
import { openLabeledList } from '../../ui/print/list.ts';
import type { ReportEntry, Item } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  keys: { kind: 'boolean', text: 'List the keys of each lease' },
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'lease ls',
  summary: 'List leases with their TTLs and key counts',
  detail:
    'Times are in seconds. The remaining TTL is known only if a checkpoint was stored. Otherwise a server that starts from this data grants the full TTL again.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['lease ls backup.db', 'list all leases'],
    ['lease ls backup.db --keys -w json', 'include the keys attached to each lease'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const { flags, operands } = call;
  const path = operands[0]!;
  const damage = new DamageReport();
  const list = openLabeledList(call, () => damage.describeNone('lease', path));
  const options = { hasKeys: flags.keys, walDir: flags['wal-dir'], report: damage.sink };
  const { listLeases } = await import('./ls.ts');
  await listLeases(path, options, await call.context(), (lease) => list.add(entryOf(lease, flags.keys)));
  list.end();
  return damage.finish(path);
}

const ID_DIGITS = 16;

function entryOf({ id, ttl, remainingTtl, keyCount, keys }: ListedLease, hasKeys: boolean): ReportEntry {
  const cell = BigInt.asUintN(64, id).toString(16).padStart(ID_DIGITS, '0');
  const names = keys.map((key) => shownText(Buffer.from(key, 'latin1')));
  const attached: Item = { json: 'keys', field: 'Keys', column: 'keys', value: names, cell: names.join(' ') };
  // A remaining TTL of 0 means that the lease has no checkpoint.
  const remaining: Item =
    remainingTtl > 0
      ? { json: 'remainingTTL', field: 'RemainingTTL', column: 'remaining ttl', value: remainingTtl }
      : { column: 'remaining ttl', value: '' };
  return [
    { json: 'ID', field: 'ID', column: 'id', value: id, cell },
    { json: 'grantedTTL', field: 'GrantedTTL', column: 'granted ttl', value: ttl },
    remaining,
    { json: 'keyCount', field: 'KeyCount', column: 'key count', value: keyCount },
    ...(hasKeys ? [attached] : []),
  ];
}

/** The `kv events` command. */
import { KV_EVENTS_FLAGS, readEventsOptions } from './events-options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags } from '../../ui/flags.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { formatOf } from '../../ui/print/printer.ts';
import { GLOBAL_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { EVENT_PRINTERS } from './events-print.ts';

const FLAGS = {
  ...KV_EVENTS_FLAGS,
  hex: SHARED_FLAGS.hex,
  'write-out': { ...GLOBAL_FLAGS['write-out'], default: 'jsonl' },
} as const satisfies Flags;

type EventsCall = CommandCall<typeof FLAGS>;

export const events = defineCommand({
  name: 'kv events',
  summary: 'Print changes to keys as watch events',
  detail:
    'Prints one JSON line per event: the type, the key and value, and in prev_kv the previous value unless it was compacted. Without a key, prints the events of all keys.',
  operands: { usage: '<file|dir> [key] [range_end]', min: 1, max: 3, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv events backup.db', 'print all retained events'],
    [
      'kv events backup.db /registry/ --prefix --from-rev 1200 --to-rev 1300',
      'print the events in a revision range',
    ],
    [
      'kv events backup.db promotion/global_discount -w simple',
      'print the events of one key, as `etcdctl watch` does',
    ],
  ],
  run,
});

async function run(call: EventsCall): Promise<ExitStatus> {
  const { flags, operands, given } = call;
  const [path, ...keys] = operands;
  const damage = new DamageReport();
  const options = readEventsOptions(keys, call, damage.sink);
  const format = given.has('write-out') ? formatOf(call) : 'jsonl';
  const printer = EVENT_PRINTERS[format]({ isHex: flags.hex }, call);
  const { listEvents } = await import('./events.ts');
  await listEvents(path!, options, await call.context(), (event) => printer.add(event));
  printer.end();
  return damage.finish(path!);
}

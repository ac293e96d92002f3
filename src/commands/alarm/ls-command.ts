/** The `alarm ls` command. */
import { formatId } from '../../format/ids.ts';
import { ALARM_NAMES } from '../../format/proto/rpcpb.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { printSchemaList } from '../meta/schema-list.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'alarm ls',
  summary: 'List active alarms',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [['alarm ls backup.db', 'list the alarms that a restore would bring back']],
  run,
});

function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  return printSchemaList(call, 'alarm', ({ state }) =>
    state.alarms.map(({ memberId, alarm }) => [
      { json: 'memberID', field: 'MemberID', column: 'member id', value: memberId, cell: formatId(memberId) },
      { json: 'alarm', field: 'AlarmType', column: 'alarm', value: ALARM_NAMES[alarm] ?? alarm },
    ]),
  );
}

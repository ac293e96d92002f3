/** The `alarm ls` command. */
import { defineListing } from '../../ui/operation.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { labeledPrinter } from '../../ui/print/labeled-list.ts';
import type { AlarmLsItem } from './ls.ts';

export const alarmLsCommand = defineListing({
  name: 'alarm ls',
  summary: 'List active alarms',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: { 'wal-dir': SHARED_FLAGS['wal-dir'] },
  examples: [['alarm ls backup.db', 'list the alarms that a restore would bring back']],
  skipsDamage: true,
  load: async () => (await import('./ls.ts')).alarmLs,
  printer: labeledPrinter('alarm', goEntry),
});

/** Lists the active alarms. Throws `CorruptError` for damage, unless `onFinding` is set. */
export const alarmLs = alarmLsCommand.call;

function goEntry({ memberId, alarm }: AlarmLsItem): ReportEntry {
  return [
    {
      json: 'memberID',
      field: 'MemberID',
      column: 'member id',
      value: BigInt(`0x${memberId}`),
      cell: memberId,
    },
    { json: 'alarm', field: 'AlarmType', column: 'alarm', value: alarm },
  ];
}

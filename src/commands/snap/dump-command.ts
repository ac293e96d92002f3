/** The `snap dump` command. */
import { sh } from '../../base/text/shell.ts';
import { defineOperation } from '../../ui/operation.ts';
import { snapEntry, snapText } from './dump-print.ts';

export const snapDumpCommand = defineOperation({
  name: 'snap dump',
  summary: 'Print a raft snapshot (.snap file): term, index, members and v2 store',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'own' },
  flags: {},
  examples: [
    ['snap dump 0000000000000002-0000000000000015.snap', 'print term, index, members and v2 data'],
    [
      'snap dump 0000000000000002-0000000000000015.snap -w json',
      'print everything as JSON, including the raw v2 store',
    ],
  ],
  skipsDamage: true,
  damageCheck: sh``,
  isList: true,
  load: async () => (await import('./dump.ts')).snapDump,
  text: snapText,
  entries: (result) => [snapEntry(result)],
});

/**
 * Decodes a raft snapshot, which is a `.snap` file of a member.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const snapDump = snapDumpCommand.call;

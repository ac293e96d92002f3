/** The `wal ls` command. */
import { sh } from '../../base/text/shell.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { segmentEntry, walText } from './ls-print.ts';

export const walLsCommand = defineOperation({
  name: 'wal ls',
  summary: 'List WAL segments with their entries, terms, sizes and purge status',
  operands: { usage: '<dir>', min: 1, max: 1, upstream: 'own' },
  flags: { 'wal-dir': SHARED_FLAGS['wal-dir'] },
  examples: [
    ['wal ls /var/lib/etcd', 'show the entries in each segment'],
    ['wal ls /var/lib/etcd -w json', 'print JSON, including other files in the directory'],
  ],
  skipsDamage: true,
  damageCheck: sh`verify --layers WAL`,
  isList: true,
  load: async () => (await import('./ls.ts')).walLs,
  text: walText,
  entries: ({ segments }) => segments.map(segmentEntry),
});

/** Returns the segments of a WAL. Throws `backup.changing` if the WAL changes while it is read. */
export const walLs = walLsCommand.call;

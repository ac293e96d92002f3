/** The `check disk` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { diskText } from './print.ts';

const FLAGS = {
  duration: { kind: 'duration', default: '10s', text: 'Write for this long at most' },
  'allow-running': {
    kind: 'boolean',
    text: 'Measure the file system of a running member, which slows that member down',
  },
} as const satisfies Flags;

export const checkDiskCommand = defineOperation({
  name: 'check disk',
  summary: 'Check whether a disk is fast enough for etcd',
  detail: [
    'Appends 2,300 bytes at a time to a temporary file in the directory, as etcd does to its WAL, and times the fdatasync after each write. It writes at most 64 MB, and removes the file.',
    'Exits with 1 if the 99th percentile exceeds 10 ms. The result holds for the load that the disk has during the run. It refuses a directory whose syncs reach no disk.',
  ],
  operands: { usage: '<dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  unusedFlags: ['timeout', 'identity'],
  examples: [
    ['check disk /var/lib/etcd', 'measure the disk before etcd is started on it'],
    ['check disk /var/lib/etcd --allow-running', 'measure it while etcd runs'],
  ],
  load: async () => (await import('./check-disk.ts')).checkDisk,
  text: (result) => ({ text: diskText(result), path: result.path, verdict: result.verdict }),
  status: ({ verdict }) => (verdict === 'fast-enough' ? 'good' : 'failed'),
});

/**
 * Times small synced writes to a temporary file in a directory. Throws `RefusedError` for the file system of a running
 * member, for one in memory and for a nearly full one. Throws `io.` errors.
 */
export const checkDisk = checkDiskCommand.call;

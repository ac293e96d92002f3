/** The `report` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { ReportResult } from './report.ts';

const FLAGS = {
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the HTML to this new file; - is stdout, and .gz or .zst compresses',
    isRequired: true,
  },
  'show-keys': { kind: 'boolean', text: 'Name all keys, also those that are not Kubernetes objects' },
  'hide-keys': { kind: 'boolean', text: 'Replace the names of keys, namespaces and members with numbers' },
  depth: {
    kind: 'integer',
    min: 0,
    default: '2',
    text: 'Group by prefixes of this many path segments; 0 means no limit',
  },
  'quota-backend-bytes': {
    kind: 'integer',
    isSize: true,
    text: "Assume this quota (default: from the member's settings, or 2 GiB)",
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const reportCommand = defineOperation({
  name: 'report',
  summary: 'Write an HTML report on a backup or a data directory',
  detail: [
    'Writes one file that needs no network: the verdict of verify, the member, the used share of its quota, the space by prefix, kind and namespace, the largest and the busiest keys, the writes, and a map of the pages. Values are never included.',
    'Kubernetes objects are named. Other keys can hold tokens or addresses, so only the prefixes that many of them share are shown.',
    'With a second input, it adds the differences from the first to the second. A damaged input also gets a report, and the exit code is then 3.',
  ],
  operands: {
    usage: '<file|dir> [other]',
    min: 1,
    max: 2,
    areInputs: true,
    isOneBackup: true,
    upstream: 'own',
  },
  flags: FLAGS,
  isHashed: true,
  examples: [
    ['report backup.db -o report.html', 'report on a backup'],
    ['report /var/lib/etcd -o report.html --hide-keys', 'leave out key names, for a public ticket'],
    ['report yesterday.db today.db -o report.html', 'add the differences between two backups'],
  ],
  load: async () => (await import('./report.ts')).report,
  inputs: ({ operands }) => [operands],
  text: reportText,
  status: toExitStatus,
});

/** Writes an HTML report on one input, or on two with their differences. Damage is shown in it. Throws `restore.target-exists` and `io.` errors. */
export const report = reportCommand.call;

function reportText({ output, sizeBytes, inputs }: ReportResult): string {
  const lines = inputs.map(({ path, verdictText }) => `${path}: ${verdictText}`);
  lines.push(`wrote ${output} (${humanizeBytes(sizeBytes)})`);
  return `${lines.map(escapeControls).join('\n')}\n`;
}

function toExitStatus({ inputs }: ReportResult): ExitStatus {
  if (inputs.some(({ verdict }) => verdict === 'damaged')) return 'damage';
  return inputs.every(({ verdict }) => verdict === 'good') ? 'good' : 'failed';
}

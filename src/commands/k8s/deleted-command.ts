/** The `k8s deleted` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeError } from '../../ui/output.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { compactionLines, deletedEntries, deletedText } from './deleted-print.ts';
import { KIND_OPERAND, REGISTRY_FLAGS } from './flags.ts';

const FLAGS = {
  ...KIND_OPERAND,
  since: {
    kind: 'text',
    also: ['Date'],
    text: 'List only deletions since this time, such as 1h or "2026-03-02 09:00"',
  },
  namespace: SHARED_FLAGS.namespace,
  'all-namespaces': SHARED_FLAGS['all-namespaces'],
  ...REGISTRY_FLAGS,
  verbose: { ...SHARED_FLAGS.verbose, text: 'List every object, and the command for every incident' },
} as const satisfies Flags;

export const k8sDeletedCommand = defineOperation({
  name: 'k8s deleted',
  summary: 'List deleted Kubernetes objects, and the command that brings them back',
  detail: [
    'Lists the deletions since the last compaction by time, namespace and kind. The API server compacts every five minutes, so be quick: the input may be the directory of a running member.',
    'Events and leases are listed only if they are named as the kind. A time with ~ is that of a write nearby.',
  ],
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s deleted /var/lib/etcd --since 1h', 'find what was deleted in the last hour'],
    ['k8s deleted backup.db secrets -n shop --verbose', 'list the deleted secrets of a namespace'],
  ],
  load: async () => (await import('./deleted.ts')).k8sDeleted,
  skipsDamage: true,
  text: (result, { flags: { kind, namespace, verbose } }) =>
    deletedText(result, { isVerbose: verbose, isFiltered: kind !== undefined || namespace !== undefined }),
  entries: deletedEntries,
  async run(call, { perform, print }) {
    const result = await perform();
    print(result);
    if (chooseFormat(call) !== 'simple' && !call.flags.quiet) writeError(compactionLines(result));
  },
});

/** Returns the deletions since the last compaction, grouped into incidents. Throws like `k8sGet`. */
export const k8sDeleted = k8sDeletedCommand.call;

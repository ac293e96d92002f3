/** The `k8s deleted` command. */
import { UsageError } from '../../errors.ts';
import { RESOURCES } from '../../format/kube/resources.ts';
import { existsLocally } from '../../input/operand.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeError } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { compactionLines, deletedEntries, deletedText } from './deleted-print.ts';
import { MISSING_FROM_FLAG, REGISTRY_FLAGS, SELECTION_FLAGS, SELECTION_HELP } from './flags.ts';
import { resolveResources } from './resource-words.ts';

const FLAGS = {
  ...SELECTION_FLAGS,
  ...MISSING_FROM_FLAG,
  since: {
    kind: 'text',
    also: ['Date'],
    text: 'List only deletions since this time, such as 1h or "2026-03-02 09:00"',
  },
  ...REGISTRY_FLAGS,
  verbose: { ...SHARED_FLAGS.verbose, text: 'List every object, and the command for every incident' },
} as const satisfies Flags;

export const k8sDeletedCommand = defineOperation({
  name: 'k8s deleted',
  summary: 'List deleted Kubernetes objects, and the command that brings them back',
  detail: [
    'With a backup or a folder of backups, and then the directory of a member, lists the deletions since the backup. The member may be running. Its WAL has the time of each deletion, and the last version of each object. Deletions of generated objects alone are listed only if their kind is named.',
    "If no WAL reaches back to the older input, lists what the newer one lacks, without times. What is left of the WAL still supplies the last versions. If nothing shows that the backup is of the member's history, the exit code is 3. The newer input is the same as --missing-from.",
    'With one input, lists the deletions since its last compaction, with their times. The API server compacts every five minutes. A time with ~ is that of a write nearby.',
    'For a range that a client has deleted in etcd itself, the command is kv restore, which keeps the uids and addresses.',
    `${SELECTION_HELP} Events and leases are listed only if they are named.`,
  ],
  operands: { usage: '[older] <file|dir> [kind] [name]', min: 1, max: 4, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s deleted yesterday.db /var/lib/etcd', 'find what was deleted since a backup'],
    ['k8s deleted /var/backups/etcd /var/lib/etcd --since 11:00', 'find what was deleted since a time'],
    ['k8s deleted yesterday.db today.db secret db-credentials -n shop', 'get the command for one secret'],
    ['k8s deleted /var/lib/etcd --since 1h', 'find what was deleted in the last minutes'],
    ['k8s deleted backup.db secrets -n shop --verbose', 'list the deleted secrets of a namespace'],
  ],
  isList: true,
  load: async () => (await import('./deleted.ts')).k8sDeleted,
  skipsDamage: true,
  text(result, call) {
    const { namespace, selector, verbose } = call.flags;
    const isFiltered = (readOperands(call).kind ?? namespace ?? selector) !== undefined;
    return deletedText(result, { isVerbose: verbose, isFiltered });
  },
  entries: deletedEntries,
  async run(call, { perform, print }) {
    const damage = new DamageReport(call);
    const result = await perform({ ...readOperands(call), onFinding: damage.sink });
    print(result);
    if (chooseFormat(call) !== 'simple') writeError(compactionLines(result));
    return damage.finish([result.path, result.missingFrom ?? []].flat());
  },
});

/**
 * Returns the deletions since the last compaction, grouped into incidents. With `missingFrom`, returns those since
 * the first input. Throws like `k8sGet`.
 */
export const k8sDeleted = k8sDeletedCommand.call;

/** Stdin, a path that no kind can look like, a URL, or the name of a backup. */
const INPUT_FORM = /^-$|^[./]|\/$|:\/\/|\.(?:db|gz|zst|age|tar|zip|etcd)$/;

/** Returns the options that the operands after the first stand for. */
function readOperands({ operands, flags }: CommandCall<typeof FLAGS>) {
  const words = operands.slice(1);
  const hasNewer = flags['missing-from'] === undefined && words[0] !== undefined && isInput(words[0]);
  const missingFrom = hasNewer ? words.shift() : flags['missing-from'];
  const [kind, name, extra] = words;
  if (extra !== undefined)
    throw new UsageError('usage.arguments', 'k8s deleted takes one or two inputs, then a kind and a name');
  return { missingFrom, kind, name };
}

/** A built-in kind wins over a file of its name, such as a directory `secrets` from an earlier `k8s extract`. */
function isInput(word: string): boolean {
  const [first = ''] = word.split(/[,/]/);
  const isKind = resolveResources(first, RESOURCES).length > 0;
  return isKind ? existsLocally(word) && word.includes('/') : existsLocally(word) || INPUT_FORM.test(word);
}

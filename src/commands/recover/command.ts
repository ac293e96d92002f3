/** The `recover` command. */
import { canRestoreMember } from '../../host/find.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { repeatCommand } from '../../ui/repeat.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { recoverText } from './print.ts';

const FLAGS = {
  output: {
    ...SHARED_FLAGS.output,
    writes: 'file',
    text: 'Write the backup to this new file; .gz or .zst compresses',
  },
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  lost: {
    kind: 'text',
    writes: 'plain',
    text: 'List every loss and every affected key in this new file, as JSON lines',
  },
  exclude: SHARED_FLAGS.exclude,
  newest: SHARED_FLAGS.newest,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

export const recoverCommand = defineOperation({
  name: 'recover',
  summary: 'Write a sound backup from damaged files, WALs and older backups',
  detail: [
    'Takes all that is left of one cluster, in any order: data directories, databases, backups, folders of backups and WAL directories. Without -o it prints the plan and writes no backup.',
    'An audit decides the verdict. CONSISTENT exits with 0: the cluster had this state, and no input suggests a later one. PARTIAL exits with 3, and the report lists what is lost or uncertain.',
    'The inputs are not changed.',
  ],
  operands: { usage: '<file|dir>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['recover /var/lib/etcd', 'show what can be recovered from a damaged member'],
    ['recover /var/lib/etcd last-night.db -o rescued.db', 'fill the holes from an older backup'],
    ['recover a.etcd b.etcd -o rescued.db --lost lost.jsonl', 'combine two members, and list the losses'],
    ['recover a.etcd -o before.db --until before-delete:/registry/namespaces/shop', 'stop before a deletion'],
  ],
  load: async () => (await import('./recover.ts')).runRecover,
  inputs: ({ operands }) => [operands],
  status: ({ verdict }) => (verdict === 'partial' ? 'damage' : 'good'),
  text(result, call) {
    const { lost, verbose } = call.flags;
    const command = repeatCommand(call.line, { flags: { output: null, lost: null, until: result.until } });
    const text = recoverText(result, {
      lost,
      command,
      inputFlags: call.inputFlags,
      canRestoreMember:
        result.output !== null && canRestoreMember(call.environment['ETCDKIT_ROOT'] || undefined),
      isVerbose: verbose,
    });
    return { text, verdict: result.verdict };
  },
});

/**
 * Builds a sound backup from all that is left of one cluster. Without `output`, only the plan is made. A loss is not an
 * error: `verdict` is then `partial`. Throws `recover.nothing`, `recover.until`, `agreement.cluster` for two histories,
 * and `restore.target-exists`.
 */
export const recover = recoverCommand.call;

/** The `snapshot save` command. */
import { UsageError } from '../../errors.ts';
import { HOST_FLAGS } from '../../host/flags.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { saveText } from './print.ts';

const FLAGS = {
  ...CONNECTION_FLAGS,
  ...HOST_FLAGS,
  'data-dir': SHARED_FLAGS['data-dir'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the backup to this new file; - is stdout, and .gz or .zst compresses',
    isRequired: true,
  },
  'target-version': SHARED_FLAGS['target-version'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': { kind: 'boolean', text: 'Save what is left, even if the last writes of the WAL are lost' },
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

export const saveCommand = defineOperation({
  name: 'snapshot save',
  summary: 'Save a backup (snapshot) from a running server or a stopped member',
  detail: [
    'With --output, the argument is the data directory of a member, which is copied to TMPDIR first if it is running. Without it, the argument names the backup, as with etcdctl. Without --endpoints and a directory, the etcd of this host is saved.',
    'The backup appears only after it has been verified; for stdout, it is staged in TMPDIR until then. If the server sends nothing for 5 minutes, or for --timeout, the command fails.',
    'The free pages in the backup of a server are zeroed, because they hold deleted values. --compat keeps the bytes of the server.',
    'The database of a stopped member lags behind its WAL, so a plain copy of member/snap/db loses the last acknowledged writes. This command checks every WAL record and applies it as a server would.',
    'If the cluster has other voting members, the last writes may not be known to be committed; the command then needs --keep-tail or --accept-loss. The data directory is not changed.',
  ],
  operands: { usage: '[dir|output]', min: 0, max: 1, flags: ['output', 'data-dir'], upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['snapshot save --endpoints http://127.0.0.1:2379 -o backup.db', 'save a running server'],
    ['snapshot save --endpoints http://127.0.0.1:2379 -o backup.db.gz', 'compress the backup'],
    ['snapshot save /var/lib/etcd -o backup.db', 'save a member that was killed or lost its quorum'],
    [
      'snapshot save /var/lib/etcd --wal-dir /wal -o backup.db',
      'save a member whose WAL is on a separate disk',
    ],
  ],
  load: async () => (await import('./save.ts')).save,
  inputCount: 0,
  text: (result, { flags }) => saveText(result, flags),
  async run(call, { perform, print }) {
    const { flags } = call;
    if (flags.verbose && flags['data-dir'] === undefined)
      throw new UsageError('usage.arguments', `${flagText('verbose')} requires ${flagText('data-dir')}`);
    const result = await perform({ fromCommand: { isCompatible: call.style.compat !== undefined } });
    const { log } = await call.context();
    if (flags['write-out'] !== 'simple')
      for (const warning of result.warnings) log.warn({ path: result.path }, warning);
    return print(result);
  },
});

/**
 * Saves a backup of the stopped member in `dataDir`, or of a running server. Throws `rpc.status`,
 * `restore.target-exists`, `CorruptError`, and `recover.loss` unless `acceptLoss` is set.
 */
export const save = saveCommand.call;

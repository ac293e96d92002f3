/** The `hashkv` command. */
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const hashkvCommand = defineOperation({
  name: 'hashkv',
  summary: 'Print the hash of all keys and their history',
  detail:
    'The hash equals that of `etcdctl endpoint hashkv` on a server with the same data. The file is not changed. A SHA-256 mismatch is damage (exit code 3).',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {
    rev: { kind: 'integer', min: 0, default: '0', text: 'Hash up to this revision; 0 is the latest' },
    backups: SHARED_FLAGS.backups,
  },
  isInEtcdutl: true,
  examples: [
    ['hashkv backup.db', 'hash a backup at its latest revision'],
    ['hashkv backup.db --rev 1200 -w json', 'hash it at revision 1200, to compare it with a lagging member'],
  ],
  hasEtcdutlForm: true,
  load: async () => (await import('./hashkv.ts')).hashkv,
  skipsDamage: true,
  async run(call, { perform, print }) {
    if (!call.style.compat) return print(await perform());
    // etcdutl does not check the SHA-256.
    const { log } = await call.context();
    return print(
      await perform({ onFinding: ({ message }) => log.warn({ path: call.operands[0] }, message) }),
    );
  },
  entries: ({ hash, hashRevision, compactRevision }) => [
    [
      { field: 'Hash', column: 'hash', value: hash },
      { field: 'Hash revision', column: 'hash revision', value: hashRevision },
      { field: 'Compact revision', column: 'compact revision', value: compactRevision },
    ],
  ],
});

/** Returns the CRC-32C that a server with the same data answers to HashKV. Throws `mvcc.compacted`, `mvcc.future` and `CorruptError`. */
export const hashkv = hashkvCommand.call;

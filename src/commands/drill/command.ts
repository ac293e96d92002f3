/** The `drill` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { drillText } from './print.ts';

const FLAGS = {
  etcd: { kind: 'text', text: 'Start this etcd program instead of the bundled server' },
  output: { ...SHARED_FLAGS.output, text: 'Keep the restored data directory at this new path' },
  'start-timeout': { kind: 'duration', default: '10m', text: 'Wait this long for the server to answer' },
  exclude: SHARED_FLAGS.exclude,
  'encryption-config': {
    ...SHARED_FLAGS['encryption-config'],
    text: 'Fail unless this file of the API server decrypts every live object',
  },
  until: SHARED_FLAGS.until,
  'target-version': SHARED_FLAGS['target-version'],
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': SHARED_FLAGS['accept-loss'],
  'skip-hash-check': SHARED_FLAGS['skip-hash-check'],
} as const satisfies Flags;

export const drillCommand = defineOperation({
  name: 'drill',
  summary: 'Restore a backup, start a server on it, and read every key',
  detail: [
    'Restores the input as one member, without a revision bump and with authentication off. Starts a server on it, reads every key through the API, and compares their hash with that of the stored keys. Prints the time that the recovery took.',
    'Of a folder of backups, the newest is used. The member is written to TMPDIR and removed, unless -o is given. The input is not changed.',
    'The server listens only on sockets in a private directory in TMPDIR, which is also its working directory.',
  ],
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['drill backup.db', 'use the bundled server'],
    [
      'drill s3://backups/etcd/ --etcd /usr/local/bin/etcd',
      'start real etcd on the newest backup in a bucket',
    ],
    ['drill backup.db -o drill.etcd', 'keep the data directory'],
  ],
  load: async () => (await import('./drill.ts')).drill,
  text: drillText,
});

/**
 * Restores a backup, starts a server on it, and reads every key. Throws `drill.failed` if the server does not come up or
 * has other keys, and the errors of `restore`.
 */
export const drill = drillCommand.call;

/** The `upgrade check` command. */
import { HOST_FLAGS } from '../../host/flags.ts';
import { SUPPORTED_VERSIONS } from '../../store/versions.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { upgradeText } from './print.ts';

const FLAGS = {
  'target-version': {
    kind: 'text',
    alias: 'to',
    words: SUPPORTED_VERSIONS,
    text: 'Check against this etcd version or patch release, such as 3.7 or v3.7.5',
    isRequired: true,
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'config-file': {
    kind: 'text',
    text: "Check this configuration file or static pod instead of the host's settings",
  },
  ...HOST_FLAGS,
  'quota-backend-bytes': {
    kind: 'integer',
    isSize: true,
    text: 'Assume this quota; 0 is 2 GiB (default: from the settings, or 0)',
  },
  'max-learners': {
    kind: 'integer',
    text: 'Assume this learner limit (default: from the settings, or 1)',
  },
  ...CONNECTION_FLAGS,
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

const STATUSES = { ready: 'good', 'not-ready': 'damage', unchecked: 'failed' } as const;

export const upgradeCheckCommand = defineOperation({
  name: 'upgrade check',
  summary: 'Check whether this member can take another etcd version, and show the next step',
  detail: [
    'Applies to upgrades and downgrades. Checks the versions in the database, .snap files and WAL, v2 data and requests, membership, alarms and size.',
    "It also checks the flags and variables of this host's etcd if that uses the directory, or else the settings in --config-file. Without an argument, it checks the etcd of this host.",
    'On a host, or with --endpoints, it shows the version and the role of each member, and says which is next. READY then also means that the order of versions is right, and that three or more voters keep their quorum while this member restarts. With endpoints alone, no files are checked, so the verdict is UNCHECKED.',
    'Nothing is locked or changed. Run it before and after the restart of each member; "etcdkit runbook upgrade" has the steps.',
    "The pages of a running member are checked in a copy in TMPDIR. If compactions prevent that, a backup is fetched from that member, with the host's settings or --endpoints.",
    'Exits with 3 if the server would fail (FATAL), or would lose data, misread it or refuse writes (LOSSY). Exits with 1 if the pages or the other members could not be checked (UNCHECKED).',
  ],
  operands: { usage: '[dir|file]', min: 0, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['upgrade check --to 3.7', 'check the data and the flags of the etcd of this host'],
    ['upgrade check /var/lib/etcd --to 3.6', 'check a running member before an upgrade from 3.5'],
    ['upgrade check /var/lib/etcd --to 3.7 --config-file /etc/etcd.yml', 'also check its settings'],
    ['upgrade check --to 3.7 --endpoints 10.0.0.1:2379', 'show the versions, and the next member'],
    ['upgrade check backup.db --to 3.6', 'check whether 3.6 can start from a restored backup'],
  ],
  load: async () => (await import('./check-cluster.ts')).upgradeCheck,
  text: (result, { flags }) => upgradeText(result, { isVerbose: flags.verbose }),
  status: ({ verdict }) => STATUSES[verdict],
});

/**
 * Checks whether another etcd version can start from the files, and in their cluster. If the input is undefined, checks the
 * etcd of this host, or else only the cluster of the endpoints.
 * Throws `io.` errors and `kind.unknown`.
 */
export const upgradeCheck = upgradeCheckCommand.call;

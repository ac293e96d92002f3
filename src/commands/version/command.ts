/** The `version` command. */
import { printVersion } from '../../ui/print/version.ts';
import { defineCommand } from '../../ui/command.ts';
import { WORK_FLAG_NAMES } from '../../ui/shared-flags.ts';

export const version = defineCommand({
  name: 'version',
  summary: 'Print the version',
  operands: { usage: '', min: 0, max: 0, upstream: 'ignore' },
  flags: {},
  isInEtcdutl: true,
  formats: ['simple', 'json'],
  unusedFlags: WORK_FLAG_NAMES,
  examples: [['version', 'print the versions of etcdkit, the etcd API and Node.js']],
  run: printVersion,
});

/** The commands of etcdctl 3.5 that work on files. As there, they run the commands of etcdutl. */
import { type Flags, flagText } from '../../ui/flags.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { assertUtf8 } from './exact-arguments.ts';
import { REPORT_FORMATS } from './formats.ts';
import { CLIENT_FLAG_NAMES } from './global-flags.ts';

/** The flags of etcdctl 3.5. They are passed on as text, and `snapshot restore` checks their values. */
const RESTORE_FLAGS = {
  'data-dir': { kind: 'text', text: 'Write this data directory (default: <name>.etcd)' },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  name: { kind: 'text', text: 'Set the name of this member (default: default)' },
  'initial-cluster': { kind: 'text', text: 'Set the members (default: default=http://localhost:2380)' },
  'initial-cluster-token': { kind: 'text', text: 'Set the token (default: etcd-cluster)' },
  'initial-advertise-peer-urls': {
    kind: 'text',
    text: "Set this member's peer URLs (default: http://localhost:2380)",
  },
  'skip-hash-check': SHARED_FLAGS['skip-hash-check'],
  'bump-revision': { kind: 'text', text: 'Raise the revision by this amount' },
  'mark-compacted': {
    kind: 'boolean',
    text: 'Mark the raised revision as compacted; required with an amount',
  },
  'initial-memory-map-size': { kind: 'text', text: 'Do nothing; accepted for compatibility with etcdctl' },
} as const satisfies Flags;

/** Runs a command as etcdutl 3.5 does, with the operands of `call`. A flag without a value is omitted. */
export function runAsEtcdutl(
  call: CtlCall,
  command: string,
  values: Readonly<Record<string, string | undefined>>,
): Promise<number> {
  const flags = Object.entries({ ...values, compat: '3.5' }).flatMap(([name, value]) =>
    value === undefined ? [] : `${flagText(name)}=${value}`,
  );
  const argv = [...command.split(' '), ...flags, '--', ...call.operands];
  assertUtf8(argv);
  return call.runEtcdkit(argv);
}

export const OFFLINE_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'snapshot status',
    summary: 'Print hash, revision, key count and size of a backup, as etcdctl 3.5 does',
    operands: { usage: '<file>', min: 1, max: 1 },
    flags: {},
    formats: REPORT_FORMATS,
    unusedFlags: CLIENT_FLAG_NAMES,
    examples: [['snapshot status backup.db -w table', 'summarize a backup']],
    run: (call) => runAsEtcdutl(call, 'snapshot status', { 'write-out': call.flags['write-out'] }),
  }),
  defineCommand({
    name: 'snapshot restore',
    summary: 'Restore a backup to a data directory, as etcdctl 3.5 does',
    operands: { usage: '<file>', min: 1, max: 1 },
    flags: RESTORE_FLAGS,
    formats: ['simple'],
    unusedFlags: CLIENT_FLAG_NAMES,
    examples: [['snapshot restore backup.db --data-dir new.etcd', 'restore one member on localhost']],
    run(call) {
      const given = Object.fromEntries([...call.given].filter(([name]) => name in RESTORE_FLAGS));
      // etcdutl 3.5 has no default.
      const dataDir = call.flags['data-dir'] || `${call.flags.name ?? 'default'}.etcd`;
      return runAsEtcdutl(call, 'snapshot restore', { ...given, 'data-dir': dataDir });
    },
  }),
];

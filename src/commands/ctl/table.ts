/** The table of `ctl` commands, in the order of the help text. */
import { TOOLS_VERSION } from '../../ui/style.ts';
import { AUTH_COMMANDS } from './auth.ts';
import type { CtlCommand } from './command.ts';
import { COMPLETION_COMMAND } from './completion.ts';
import { CONTEST_COMMANDS } from './concurrency.ts';
import { DEFRAG_COMMAND } from './defrag.ts';
import { DOWNGRADE_COMMANDS } from './downgrade.ts';
import { ENDPOINT_COMMANDS } from './endpoint.ts';
import { KV_COMMANDS } from './kv.ts';
import { LEASE_COMMANDS } from './lease.ts';
import { MAINTENANCE_COMMANDS } from './maintenance.ts';
import { MEMBER_COMMANDS } from './member.ts';
import { OFFLINE_COMMANDS } from './offline.ts';
import { ROLE_COMMANDS } from './role.ts';
import { TXN_COMMAND } from './txn.ts';
import { WATCH_COMMAND } from './watch.ts';

export const CTL_COMMANDS: readonly CtlCommand[] = [
  ...KV_COMMANDS,
  TXN_COMMAND,
  WATCH_COMMAND,
  ...LEASE_COMMANDS,
  ...MEMBER_COMMANDS,
  ...ENDPOINT_COMMANDS,
  DEFRAG_COMMAND,
  ...MAINTENANCE_COMMANDS,
  ...OFFLINE_COMMANDS,
  ...DOWNGRADE_COMMANDS,
  ...AUTH_COMMANDS,
  ...ROLE_COMMANDS,
  ...CONTEST_COMMANDS,
  COMPLETION_COMMAND,
];

/** Help summary of each word that groups commands, such as `lease`. The empty word stands for `ctl` itself. */
export const CTL_GROUPS: Readonly<Record<string, string>> = {
  '': `Use a running cluster, with the commands, flags, output and exit codes of etcdctl ${TOOLS_VERSION}`,
  lease: 'Create, renew and revoke leases',
  member: 'List and change the members of the cluster',
  endpoint: 'Check each endpoint',
  alarm: 'List and clear alarms',
  snapshot: 'Save, summarize and restore backups',
  downgrade: 'Check, start and cancel a downgrade of the cluster',
  auth: 'Turn authentication on and off',
  user: 'Manage users',
  role: 'Manage roles and their permissions',
};

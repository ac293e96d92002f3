/** The table of `ctl` commands, in the order of the help text. */
import type { CtlCommand } from './command.ts';
import { KV_COMMANDS } from './kv.ts';
import { TXN_COMMAND } from './txn.ts';
import { WATCH_COMMAND } from './watch.ts';

export const CTL_COMMANDS: readonly CtlCommand[] = [...KV_COMMANDS, TXN_COMMAND, WATCH_COMMAND];

/** Help summary of each word that groups commands, such as `lease`. The empty word stands for `ctl` itself. */
export const CTL_GROUPS: Readonly<Record<string, string>> = {
  '': 'Use a running cluster, with the commands, flags, output and exit codes of etcdctl 3.6',
};

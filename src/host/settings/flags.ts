/** All flags of `serve`, with their types and treatments. */
import type { ServeFlagRow } from './flag-row.ts';
import { OTHER_FLAGS } from './other-flags.ts';
import { USED_FLAGS } from './used-flags.ts';

export type ServeFlag = keyof typeof USED_FLAGS | keyof typeof OTHER_FLAGS;

export const SERVE_FLAGS: Readonly<Record<ServeFlag, ServeFlagRow>> = { ...USED_FLAGS, ...OTHER_FLAGS };

/** Flag names in the order of the help text. */
export const SERVE_FLAG_NAMES = Object.keys(SERVE_FLAGS) as ServeFlag[];

/** Flags that etcd does not have. They are read only from the command line, even with a configuration file. */
export const OWN_FLAGS: readonly ServeFlag[] = [
  'emulate',
  'backend',
  'shutdown-timeout',
  'no-lock',
  'snapshot',
  'rev',
  'until',
  'backups',
  'scratch',
  'insecure-skip-auth',
  'ignore-cluster-id',
  'max-pending-logins',
];

export function isServeFlag(name: string): name is ServeFlag {
  return Object.hasOwn(SERVE_FLAGS, name);
}

/** Returns the name of the environment variable for a flag. */
export function variableOf(name: ServeFlag): string {
  return `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
}

/** The flags that select the etcd of a host, and those with which it is examined. */
import type { Flags } from '../ui/flags.ts';

/** Flags that select the etcd of a host. */
export const HOST_FLAGS = {
  root: { kind: 'text', text: "Read the host's files below this directory (env ETCDKIT_ROOT)" },
  installation: {
    kind: 'text',
    text: 'Select one of several etcds, by kind, path, container or Compose service',
  },
} as const satisfies Flags;

/** The same for commands that write to a cluster. They use the host only on request. */
export const OPTIONAL_HOST_FLAGS = {
  host: { kind: 'boolean', text: "Take the endpoint and the TLS files from this host's etcd" },
  ...HOST_FLAGS,
} as const satisfies Flags;

/** The flags with which `doctor` and `member replace` gather their facts. */
export const GATHER_FLAGS = {
  ...HOST_FLAGS,
  peer: { kind: 'list', text: 'Also ask the member at this peer URL; may be repeated' },
  compare: { kind: 'boolean', text: 'Compare the hashes of the members, if the quorum can spare one' },
  timeout: { kind: 'duration', text: 'Wait this long for each answer of a member (default: 2s)' },
} as const satisfies Flags;

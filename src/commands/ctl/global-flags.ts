/** The global flags of etcdctl 3.6, and their `ETCDCTL_*` variables. */
import { OPTIONAL_HOST_FLAGS } from '../../host/flags.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { CONNECTION_FLAGS, GLOBAL_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { CtlError } from './exit.ts';

export const CTL_FLAGS = {
  endpoints: {
    kind: 'list',
    default: '127.0.0.1:2379',
    text: 'Connect to one of these members, separated by commas',
  },
  ...OPTIONAL_HOST_FLAGS,
  'write-out': { ...GLOBAL_FLAGS['write-out'], words: ['simple', 'json', 'protobuf', 'fields', 'table'] },
  hex: { ...SHARED_FLAGS.hex, text: 'Print bytes and ids in hex' },
  'command-timeout': {
    kind: 'duration',
    default: '5s',
    text: 'Wait this long for the response to a request',
  },
  'dial-timeout': { ...CONNECTION_FLAGS['dial-timeout'], default: '2s' },
  'keepalive-time': {
    kind: 'duration',
    default: '2s',
    text: 'Ping after this time without data, but at least 10s',
  },
  'keepalive-timeout': {
    kind: 'duration',
    default: '6s',
    text: 'Reconnect if a ping is unanswered for this long',
  },
  'max-request-bytes': {
    kind: 'integer',
    isSize: true,
    default: '0',
    text: 'Send no request above this size; 0 means 2 MiB',
  },
  'max-recv-bytes': {
    kind: 'integer',
    isSize: true,
    default: '0',
    text: 'Accept no response above this size; 0 means 2 GiB',
  },
  cacert: CONNECTION_FLAGS.cacert,
  cert: CONNECTION_FLAGS.cert,
  key: CONNECTION_FLAGS.key,
  'insecure-skip-tls-verify': CONNECTION_FLAGS['insecure-skip-tls-verify'],
  'insecure-transport': {
    kind: 'boolean',
    default: 'true',
    text: 'Use no TLS unless the endpoint or a TLS flag requires it',
  },
  user: { kind: 'text', text: 'Log in as name or name:password; prompts for a missing password' },
  password: CONNECTION_FLAGS.password,
  'discovery-srv': {
    kind: 'text',
    short: 'd',
    text: 'Read the endpoints from the SRV records of this domain',
  },
  'discovery-srv-name': { kind: 'text', text: 'Append this suffix to the service name of the SRV records' },
  'insecure-discovery': {
    kind: 'boolean',
    default: 'true',
    text: 'Accept SRV records of endpoints without TLS',
  },
  debug: { kind: 'boolean', text: 'Print the global settings, and the causes of an error, to stderr' },
  help: GLOBAL_FLAGS.help,
} as const satisfies Flags;

/** The flags that have no effect on a command that connects to no server. */
export const CLIENT_FLAG_NAMES = Object.keys(CTL_FLAGS).filter(
  (name) => !['write-out', 'debug', 'help'].includes(name),
);

/** The flags that have no variable, because etcdctl has none. */
export const OWN_CTL_FLAGS: readonly string[] = ['help', ...Object.keys(OPTIONAL_HOST_FLAGS)];

export function ctlVariable(flag: string): string {
  return `ETCDCTL_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** Returns the variables of global flags as `--name=value`. As in etcdctl, it is an error to set both forms. */
export function variablesAsFlags(
  environment: Readonly<Record<string, string | undefined>>,
  given: ReadonlyMap<string, string>,
): string[] {
  return Object.keys(CTL_FLAGS).flatMap((name) => {
    const variable = ctlVariable(name);
    const value = environment[variable];
    if (value === undefined || OWN_CTL_FLAGS.includes(name)) return [];
    // The commands that `doctor` prints must work in any shell.
    if (given.has(name) && given.has('host')) return [];
    if (given.has(name))
      throw new CtlError('failed', `${flagText(name)} conflicts with the variable ${variable}`, {
        hint: `unset ${variable}`,
      });
    return value === '' ? [] : [`${flagText(name)}=${value}`];
  });
}

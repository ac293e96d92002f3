/** Flags that several commands accept. A flag of a single command is defined beside its function or its command. */
import { SUPPORTED_VERSIONS, VERSIONS } from '../store/versions.ts';
import type { Flags } from './flags.ts';

/** Flags for reaching an input. Every command and every library function accepts them. */
export const ACCESS_FLAGS = {
  timeout: {
    kind: 'duration',
    default: '10s',
    text: 'Wait this long for a lock; 0 waits forever. If set, it also applies to S3',
  },
  identity: {
    kind: 'list',
    isVerbatim: true,
    text: 'Decrypt inputs with the secret keys of age in this file',
  },
} as const satisfies Flags;

/** Flags that every command accepts. */
export const GLOBAL_FLAGS = {
  'write-out': {
    kind: 'text',
    short: 'w',
    words: ['simple', 'table', 'json', 'fields', 'jsonl'],
    default: 'simple',
    text: 'Set the output format',
  },
  json: { kind: 'boolean', text: 'Print JSON, like --write-out json' },
  ...ACCESS_FLAGS,
  'log-level': {
    kind: 'choice',
    words: ['debug', 'info', 'warn', 'error'],
    text: 'Set the minimum log level (default: warn; info with --compat)',
  },
  'log-format': {
    kind: 'choice',
    words: ['console', 'json'],
    default: 'console',
    text: 'Set the log format',
  },
  compat: {
    kind: 'text',
    words: SUPPORTED_VERSIONS,
    text: 'Match the output and exit codes of this etcdutl version (env ETCDKIT_COMPAT)',
  },
  help: { kind: 'boolean', short: 'h', text: 'Show help' },
} as const satisfies Flags;

/** The global flags that have no effect on a command that only prints a text of its own. */
export const WORK_FLAG_NAMES = [...Object.keys(ACCESS_FLAGS), 'log-level', 'log-format'];

/** Flags for connecting to a running server, named as in etcdctl. */
export const CONNECTION_FLAGS = {
  endpoints: {
    kind: 'list',
    keepsEmpty: true,
    text: 'Connect to this server, http://host:port (env ETCDCTL_ENDPOINTS)',
  },
  cacert: { kind: 'text', text: 'Verify the server with the CA certificates in this PEM file' },
  cert: { kind: 'text', text: 'Use the client certificate in this PEM file' },
  key: { kind: 'text', text: 'Use the client key in this PEM file' },
  'insecure-skip-tls-verify': { kind: 'boolean', text: 'Accept any server certificate' },
  user: {
    kind: 'text',
    text: 'Log in as name or name:password; needs the root role (env ETCDCTL_USER)',
  },
  password: {
    kind: 'text',
    text: 'Use this password; prefer ETCDCTL_PASSWORD, which other users cannot see',
  },
  'dial-timeout': { kind: 'duration', default: '5s', text: 'Wait this long for a connection' },
} as const satisfies Flags;

/** Flag definitions that several commands reuse. Each command picks the ones that it accepts. */
export const SHARED_FLAGS = {
  rev: { kind: 'integer', min: 0, default: '0', text: 'Read at this revision; 0 is the latest' },
  until: {
    kind: 'text',
    also: ['number', 'Date'],
    text: 'Stop at a revision, index:N, before-delete:KEY, or a time such as "1h ago"',
  },
  backups: {
    kind: 'text',
    text: 'If that point is compacted, rebuild it from this backup or folder, and from the WAL',
  },
  'keep-tail': { kind: 'boolean', text: 'Apply WAL entries that are not known to be committed' },
  'accept-loss': { kind: 'boolean', text: 'Restore what is left of a damaged input, even if data is lost' },
  'skip-hash-check': { kind: 'boolean', text: 'Accept a file whose SHA-256 is missing or wrong' },
  exclude: {
    kind: 'list',
    isVerbatim: true,
    text: 'Skip the files in a folder that match this glob; may be repeated',
  },
  'max-age': { kind: 'duration', text: 'Fail if the newest backup is older than this, such as 26h or 2d' },
  newest: { kind: 'integer', min: 1, text: 'Read only this many backups of each folder, the newest' },
  'encryption-config': {
    kind: 'text',
    text: "Decrypt objects with the API server's EncryptionConfiguration file",
  },
  quick: { kind: 'boolean', text: 'Check only the SHA-256 and the meta pages' },
  verbose: {
    kind: 'boolean',
    isCommandOnly: true,
    text: 'Also print the details, such as codes and sums of bytes',
  },
  'wal-dir': { kind: 'text', text: 'Use this WAL directory instead of the one in the data directory' },
  'data-dir': { kind: 'text', text: 'Use this data directory (the one that contains member/)' },
  output: {
    kind: 'text',
    short: 'o',
    writes: 'plain',
    text: 'Write the result to this path, which must not exist',
  },
  'dry-run': { kind: 'boolean', text: 'Run all checks and show the result without writing' },
  'no-lock': {
    kind: 'boolean',
    text: 'Continue if file locks are unavailable; make sure that etcd is stopped',
  },
  'ignore-cluster-id': { kind: 'boolean', text: 'Apply the WAL even if it belongs to another cluster' },
  'target-version': {
    kind: 'choice',
    alias: 'to',
    words: VERSIONS,
    text: 'Write the result for this etcd version',
  },
  under: { kind: 'text', text: 'Select only keys with this prefix' },
  namespace: { kind: 'text', short: 'n', text: 'Select only objects in this namespace' },
  'registry-prefix': {
    kind: 'text',
    text: "Read objects under this prefix, the API server's --etcd-prefix (default: detected)",
  },
  prefix: { kind: 'boolean', text: 'Select all keys with this prefix; an empty prefix selects all keys' },
  'from-key': { kind: 'boolean', text: 'Select this key and all keys after it in byte order' },
  limit: { kind: 'integer', min: 0, default: '0', text: 'Print at most this many results; 0 means no limit' },
  hex: { kind: 'boolean', isCommandOnly: true, text: 'Print bytes and ids in hex, as etcdctl does' },
} as const satisfies Flags;

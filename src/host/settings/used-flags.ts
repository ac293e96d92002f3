/** Server flags that take effect, with the defaults of etcd 3.6 (server/embed/config.go). */
import { DEFAULT_VERSION, SUPPORTED_VERSIONS } from '../../store/versions.ts';
import { used } from './flag-row.ts';

const MEMBER = 'Member';
const LISTEN = 'Listening';
const CLUSTER = 'Clustering';
const TLS = 'TLS';
const STORAGE = 'Storage';
const LIMITS = 'Limits';
const AUTH = 'Authentication';
const LOGGING = 'Logging and monitoring';
const MOUNT = 'Serving a backup';
const UNSAFE = 'Unsafe';

export const USED_FLAGS = {
  name: used(MEMBER, 'text', 'Set the name of this member', { default: 'default' }),
  'data-dir': used(MEMBER, 'text', 'Use this data directory (default: ${name}.etcd)'),
  'wal-dir': used(MEMBER, 'text', 'Use this WAL directory instead of the one in the data directory'),
  'config-file': used(
    MEMBER,
    'text',
    "Read etcd's YAML configuration instead of other flags and the environment",
  ),
  emulate: used(
    MEMBER,
    'text',
    `Behave like this etcd version (default: that of the directory; ${DEFAULT_VERSION} if new)`,
    { words: SUPPORTED_VERSIONS },
  ),
  'shutdown-timeout': used(MEMBER, 'duration', 'Wait this long for running calls after SIGTERM', {
    default: '10s',
  }),
  'no-lock': used(
    MEMBER,
    'boolean',
    'Continue if file locks are unavailable; make sure that etcd is stopped',
  ),
  version: used(MEMBER, 'boolean', 'Print the version'),

  'listen-client-urls': used(LISTEN, 'text', 'Listen for gRPC and HTTP clients on these URLs', {
    default: 'http://localhost:2379',
  }),
  'listen-client-http-urls': used(
    LISTEN,
    'text',
    'Serve HTTP on these URLs; the client URLs then serve only gRPC',
  ),
  'listen-metrics-urls': used(
    LISTEN,
    'text',
    'Also serve /metrics, /health, /livez and /readyz on these URLs',
  ),
  'host-whitelist': used(LISTEN, 'list', 'Accept these host names in HTTP requests; * accepts all', {
    default: '*',
  }),
  cors: used(LISTEN, 'list', 'Accept browser requests from these origins; * accepts all', { default: '*' }),
  'enable-grpc-gateway': used(LISTEN, 'boolean', 'Serve the API as JSON over HTTP under /v3/', {
    default: 'true',
  }),

  'cert-file': used(TLS, 'text', 'Use this PEM certificate for https and unixs URLs'),
  'key-file': used(TLS, 'text', 'Use this PEM key for --cert-file'),
  'trusted-ca-file': used(TLS, 'text', 'Require client certificates signed by a CA in this PEM file'),
  'client-cert-auth': used(
    TLS,
    'boolean',
    'Require a client certificate and use its common name as the user',
  ),
  'client-cert-allowed-hostname': used(TLS, 'list', 'Require one of these host names in client certificates'),
  'client-cert-file': used(TLS, 'text', 'Validate this PEM certificate (only etcd uses it, to call itself)'),
  'client-key-file': used(TLS, 'text', 'Validate this PEM key; required with --client-cert-file'),
  'client-crl-file': used(TLS, 'text', 'Reject the client certificates revoked in this DER file'),
  'auto-tls': used(TLS, 'boolean', 'Generate a self-signed certificate if no files are given'),
  'self-signed-cert-validity': used(
    TLS,
    'integer',
    'Make the self-signed certificate valid for this many years',
    {
      min: 0,
      default: '1',
    },
  ),
  'cipher-suites': used(
    TLS,
    'list',
    "Allow these cipher suites up to TLS 1.2, by Go's names (default: as in Go)",
  ),
  'tls-min-version': used(TLS, 'text', 'Set the minimum TLS version', {
    words: ['TLS1.2', 'TLS1.3'],
    default: 'TLS1.2',
  }),
  'tls-max-version': used(TLS, 'text', 'Set the maximum TLS version (default: 1.3)', {
    words: ['TLS1.2', 'TLS1.3'],
  }),

  'advertise-client-urls': used(CLUSTER, 'text', 'Advertise these URLs to clients', {
    default: 'http://localhost:2379',
  }),
  'initial-advertise-peer-urls': used(
    CLUSTER,
    'text',
    'Set the peer URLs, which determine the id of a new member',
    { default: 'http://localhost:2380' },
  ),
  'listen-peer-urls': used(
    CLUSTER,
    'text',
    "Use 0.0.0.0 to advertise this host's address; no peer port is opened",
    { default: 'http://localhost:2380' },
  ),
  'initial-cluster': used(CLUSTER, 'text', 'Set the only member of a new cluster, name=url', {
    default: 'default=http://localhost:2380',
  }),
  'initial-cluster-token': used(CLUSTER, 'text', 'Set the token of a new cluster, which determines its ids', {
    default: 'etcd-cluster',
  }),
  'initial-cluster-state': used(CLUSTER, 'text', 'Use new, or existing if the member already exists', {
    words: ['new', 'existing'],
    default: 'new',
  }),

  backend: used(
    STORAGE,
    'text',
    'Select the storage engine; level needs the npm package (default: detected)',
    {
      words: ['bolt', 'level'],
    },
  ),
  'snapshot-count': used(STORAGE, 'integer', 'Write a raft snapshot after this many entries', {
    min: 0,
    default: '10000',
  }),
  'max-snapshots': used(STORAGE, 'integer', 'Keep this many raft snapshots; 0 keeps all', {
    min: 0,
    default: '5',
  }),
  'max-wals': used(STORAGE, 'integer', 'Keep this many WAL segments; 0 keeps all', { min: 0, default: '5' }),
  'quota-backend-bytes': used(STORAGE, 'integer', 'Raise NOSPACE at this database size; 0 is 2 GiB', {
    default: '0',
  }),
  'backend-batch-interval': used(STORAGE, 'duration', 'Commit at least this often (default: 100ms)'),
  'backend-batch-limit': used(STORAGE, 'integer', 'Commit after this many changes; 0 is 10000', {
    min: 0,
    default: '0',
  }),
  'auto-compaction-mode': used(STORAGE, 'text', 'Measure the retention in time or in revisions', {
    words: ['periodic', 'revision'],
    default: 'periodic',
  }),
  'auto-compaction-retention': used(
    STORAGE,
    'text',
    'Keep this much history: a duration, hours or revisions; 0 keeps all',
    { default: '0' },
  ),
  'feature-gates': used(STORAGE, 'text', "Set etcd's feature gates, Name=true,…"),

  'max-txn-ops': used(LIMITS, 'integer', 'Limit the operations per transaction', { min: 0, default: '128' }),
  'max-request-bytes': used(LIMITS, 'integer', 'Limit the size of a request', { min: 0, default: '1572864' }),
  'max-concurrent-streams': used(LIMITS, 'integer', 'Limit the concurrent calls per connection', {
    min: 0,
    default: '4294967295',
  }),
  'max-pending-logins': used(LIMITS, 'integer', 'Limit queued password checks; one user may have an eighth', {
    min: 1,
    default: '128',
  }),
  'grpc-keepalive-interval': used(LIMITS, 'duration', 'Ping clients at this interval; 0 disables pings', {
    default: '2h',
  }),
  'grpc-keepalive-timeout': used(LIMITS, 'duration', 'Wait this long for a client to answer a ping', {
    default: '20s',
  }),
  'watch-progress-notify-interval': used(
    LIMITS,
    'duration',
    'Send progress notifications to watchers at this interval',
    {
      default: '10m',
    },
  ),
  'heartbeat-interval': used(
    LIMITS,
    'integer',
    'Set the heartbeat in milliseconds; affects the minimum lease TTL',
    {
      min: 0,
      default: '100',
    },
  ),
  'election-timeout': used(
    LIMITS,
    'integer',
    'Set the timeout in milliseconds; affects the minimum TTL and request timeouts',
    {
      min: 0,
      default: '1000',
    },
  ),

  'auth-token': used(
    AUTH,
    'text',
    'Use simple tokens, or jwt,sign-method=METHOD,pub-key=FILE,priv-key=FILE,ttl=TIME',
    { default: 'simple' },
  ),
  'auth-token-ttl': used(AUTH, 'integer', 'Expire an unused simple token after this many seconds', {
    min: 0,
    default: '300',
  }),
  'bcrypt-cost': used(AUTH, 'integer', 'Set the cost of hashing new passwords; each step doubles the time', {
    default: '10',
  }),

  logger: used(LOGGING, 'text', "Select the logger; only zap's format is supported", {
    words: ['zap'],
    default: 'zap',
  }),
  'log-level': used(LOGGING, 'text', 'Set the minimum log level (panic and fatal are also accepted)', {
    words: ['debug', 'info', 'warn', 'error'],
    default: 'info',
  }),
  'log-format': used(LOGGING, 'text', 'Set the log format', {
    words: ['json', 'console'],
    default: 'json',
  }),
  'log-outputs': used(LOGGING, 'list', 'Log to stderr or stdout, or append to these files', {
    default: 'default',
  }),
  'warning-apply-duration': used(LOGGING, 'duration', 'Log a warning when applying a change takes longer', {
    default: '100ms',
  }),
  'warning-unary-request-duration': used(LOGGING, 'duration', 'Log a warning when a call takes longer', {
    default: '300ms',
  }),
  metrics: used(LOGGING, 'text', 'Set the level of detail; extensive adds call durations', {
    words: ['basic', 'extensive'],
    default: 'basic',
  }),

  snapshot: used(MOUNT, 'text', 'Serve this backup, database or data directory without writing to it'),
  rev: used(MOUNT, 'integer', 'Serve this revision; 0 is the latest', { min: 0, default: '0' }),
  until: used(MOUNT, 'text', 'Serve the state at a revision, index:N, before-delete:KEY or a time'),
  backups: used(
    MOUNT,
    'text',
    'If that point is compacted, rebuild it from this backup or folder, and from the WAL',
  ),
  'insecure-skip-auth': used(
    MOUNT,
    'boolean',
    'Skip authentication even if the backup has users: every client is root',
  ),
  scratch: used(MOUNT, 'boolean', 'Accept writes and discard them on exit'),

  'force-new-cluster': used(
    UNSAFE,
    'boolean',
    'Turn a member of a larger cluster into a single-member cluster',
  ),
  'ignore-cluster-id': used(UNSAFE, 'boolean', 'Apply the WAL even if it belongs to another cluster'),
} as const;

/**
 * Reads `--config-file`: YAML whose keys are etcd's flag names, except for a few nested groups. As in etcd, durations
 * are integer nanoseconds and URL lists are single strings (etcd v3.6 server/embed/config.go).
 */
import { type ToolError, UsageError } from '../../errors.ts';
import { parseGoYaml } from '../../format/yaml.ts';
import { readTextFile } from '../../base/fs/small-file.ts';
import { isServeFlag, OWN_FLAGS, SERVE_FLAG_NAMES, SERVE_FLAGS, type ServeFlag } from './flags.ts';

/** A value and its origin for messages: `--name`, `ETCD_NAME` or `name in etcd.yml`. */
export interface Setting {
  text: string;
  origin: string;
}

/** Maps the keys of each nested YAML group to the flags that they set. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, ServeFlag>>>> = {
  'client-transport-security': {
    'cert-file': 'cert-file',
    'key-file': 'key-file',
    'client-cert-file': 'client-cert-file',
    'client-key-file': 'client-key-file',
    'client-cert-auth': 'client-cert-auth',
    'trusted-ca-file': 'trusted-ca-file',
    'auto-tls': 'auto-tls',
    'allowed-hostname': 'client-cert-allowed-hostname',
  },
  'peer-transport-security': {
    'cert-file': 'peer-cert-file',
    'key-file': 'peer-key-file',
    'client-cert-file': 'peer-client-cert-file',
    'client-key-file': 'peer-client-key-file',
    'client-cert-auth': 'peer-client-cert-auth',
    'trusted-ca-file': 'peer-trusted-ca-file',
    'auto-tls': 'peer-auto-tls',
    'allowed-cn': 'peer-cert-allowed-cn',
    'allowed-hostname': 'peer-cert-allowed-hostname',
    'skip-client-san-verification': 'peer-skip-client-san-verification',
  },
  'socket-options': { 'reuse-port': 'socket-reuse-port', 'reuse-address': 'socket-reuse-address' },
};

/** Keys that differ from the names of their flags. etcd ignores the name of the flag then. */
const SPELLINGS: Readonly<Record<string, ServeFlag | ''>> = {
  'experimental-snapshot-catchup-entries': '',
  'experimental-snapshot-catch-up-entries': 'experimental-snapshot-catchup-entries',
};

/** Flags that cannot be set in the file. */
const FLAGS_ONLY: readonly ServeFlag[] = [
  ...OWN_FLAGS,
  'config-file',
  'version',
  'client-crl-file',
  'peer-crl-file',
  'raft-read-timeout',
  'raft-write-timeout',
  ...SERVE_FLAG_NAMES.filter((name) => /^discovery-(?!srv|proxy|fallback)/.test(name)),
];

/** Returns the type of a value in the file, which has two lists as texts with commas. */
const kindOf = (name: ServeFlag): keyof typeof EXPECTED =>
  name === 'cors' || name === 'host-whitelist' ? 'text' : SERVE_FLAGS[name].kind;

/** Flags that etcd accepts only inside a group. */
const GROUPED: readonly ServeFlag[] = Object.values(GROUPS).flatMap((group) => Object.values(group));

const isGrouped = (key: string): boolean => (GROUPED as readonly string[]).includes(key);

interface Reading {
  file: string;
  settings: Map<ServeFlag, Setting>;
  /** Keys that etcd does not recognize. */
  unknown: string[];
  /** The error for each value of the wrong type. A version that lacks the key ignores the value. */
  mistyped: Map<ServeFlag, UsageError>;
  /** Settings whose keys have no value. */
  valueless: ServeFlag[];
}

/** Reads the file. Throws `usage` if it is unreadable, is not YAML, or has a value of the wrong type. */
export function readConfigFile(file: string): Pick<Reading, 'settings' | 'unknown'> {
  const reading = readConfigFileLeniently(file);
  for (const error of reading.mistyped.values()) throw error;
  return reading;
}

/** Like {@link readConfigFile}, but returns the keys whose values have the wrong type. */
export function readConfigFileLeniently(file: string): Omit<Reading, 'file'> {
  const reading: Reading = { file, settings: new Map(), unknown: [], mistyped: new Map(), valueless: [] };
  const root = parseFile(file);
  if (root === null || root === undefined) return reading;
  for (const [key, value] of entriesOf(root, 'the file', file)) {
    const group = Object.hasOwn(GROUPS, key) ? GROUPS[key] : undefined;
    if (group === undefined) readKey(key, isGrouped(key) ? '' : (SPELLINGS[key] ?? key), value, reading);
    else if (value !== null) {
      for (const [inner, item] of entriesOf(value, key, file))
        readKey(`${key}.${inner}`, group[inner] ?? '', item, reading);
    }
  }
  return reading;
}

/** A configuration file from which etcd reads no setting. */
export class ConfigFileError extends UsageError {
  /** The reason as a clause. It quotes nothing from the file. */
  readonly fault: string;

  constructor(file: string, fault: string, cause?: unknown) {
    super('usage', `cannot read the configuration file: ${fault}`, { where: { file }, cause });
    this.fault = fault;
  }
}

function parseFile(file: string): unknown {
  const { value, fault } = parseGoYaml(readText(file));
  if (fault !== undefined) throw new ConfigFileError(file, fault);
  return value;
}

function readText(file: string): string {
  try {
    return readTextFile(file);
  } catch (cause) {
    const { code, message } = cause as ToolError;
    throw new ConfigFileError(file, code === 'io.not-found' ? 'it is missing' : message, cause);
  }
}

/** Returns the keys in lower case. etcd ignores their case, and prefers the one that has no capital. */
function entriesOf(group: unknown, what: string, file: string): Array<[string, unknown]> {
  if (typeof group !== 'object' || group === null || Array.isArray(group))
    throw new ConfigFileError(file, `${what} must hold keys and values`);
  const isLower = (key: string): number => Number(key === key.toLowerCase());
  return Object.entries(group)
    .sort(([a], [b]) => isLower(a) - isLower(b))
    .map(([key, value]) => [key.toLowerCase(), value]);
}

function readKey(key: string, name: string, value: unknown, reading: Reading): void {
  // Sample files often have keys without a value. etcd keeps the default for them.
  if (value === null || value === undefined) {
    if (isServeFlag(name)) reading.valueless.push(name);
    return;
  }
  if (!isServeFlag(name) || FLAGS_ONLY.includes(name)) {
    reading.unknown.push(key);
    return;
  }
  const text = textOf(name, value);
  const origin = `${key} in ${reading.file}`;
  if (text === undefined) {
    const message = `${origin} must be ${EXPECTED[kindOf(name)]}, not ${JSON.stringify(value)}`;
    reading.mistyped.set(name, new UsageError('usage', message, { where: { field: key } }));
  } else reading.settings.set(name, { text, origin });
}

const EXPECTED = {
  text: 'a text',
  boolean: 'true or false',
  integer: 'a whole number',
  duration: 'a whole number of nanoseconds',
  list: 'a list of texts',
};

/** Converts a YAML value to flag text. Returns undefined if it has the wrong type. */
function textOf(name: ServeFlag, value: unknown): string | undefined {
  switch (kindOf(name)) {
    case 'boolean':
      return typeof value === 'boolean' ? String(value) : undefined;
    case 'integer':
      return Number.isSafeInteger(value) ? String(value) : undefined;
    case 'duration':
      return Number.isSafeInteger(value) ? `${String(value)}ns` : undefined;
    case 'list':
      return Array.isArray(value) && value.every((item) => typeof item === 'string')
        ? value.join(',')
        : undefined;
    default:
      return typeof value === 'string' ? value : undefined;
  }
}

/**
 * Checks settings against an etcd version. etcd exits at an unknown flag, ignores an unknown key or variable, and refuses
 * to start with a few values. Tested with etcd 3.5.35, 3.6.16 and 3.7.3.
 */
import { isIP } from 'node:net';
import { parseDuration } from '../../bytes/text/duration.ts';
import { type ErrorCode, type Finding, type Severity, UsageError } from '../../errors.ts';
import { type Address, addressOf, parseUrls } from '../../format/urls.ts';
import { isSupportedVersion, SUPPORTED_VERSIONS, type Version } from '../../store/versions.ts';
import { readConfigFileLeniently, type Setting } from './config-file.ts';
import { isServeFlag, SERVE_FLAGS, type ServeFlag } from './flags.ts';
import { FLAG_RULES, gatesOf, isKnownTo, settingIn } from './known-flags.ts';
import { type EtcdSettings, isSwitchedOn, parseGoBoolean, settingList, settingText } from './launch.ts';

export interface ConfigVerdict {
  findings: Finding[];
  /** Quota in bytes, or undefined if it is not set. */
  quotaBytes: number | undefined;
  learnersMax: number | undefined;
}

type Settings = ReadonlyMap<ServeFlag, Setting>;

const CODE: ErrorCode = 'upgrade.setting';

/** Checks a configuration file against version `to`. Throws `usage` if that version could not read it. */
export function judgeConfigFile(file: string, to: Version): ConfigVerdict {
  const { settings: values, unknown: unknownKeys, mistyped } = readConfigFileLeniently(file);
  for (const [name, error] of mistyped) if (isKnownTo(to, name)) throw error;
  return judgeSettings({ values, unknownKeys, file, flags: new Map(), errors: [] }, to, file);
}

/** Checks settings against version `to`. `file` is the file that defines them. */
export function judgeSettings(given: EtcdSettings, to: Version, file: string): ConfigVerdict {
  const { values: settings, unknownKeys: unknown, flags } = given;
  const findings: Finding[] = [];
  const found = (severity: Severity, key: string | undefined, message: string, hint?: string): void => {
    const where = { file: given.file ?? file, ...(key !== undefined && { field: key }) };
    findings.push({ code: CODE, severity, where, message, ...(hint ? { hint } : {}) });
  };
  for (const message of launchErrorsOf(given, [to])) found('fatal', undefined, message);
  for (const name of unknownFlagsOf(given, to)) {
    const other = isServeFlag(name) ? settingIn(to, name, flags.get(name)!) : undefined;
    const written = other?.includes(': ') ? other.replaceAll(/([\w-]+): /g, '--$1=') : `--${other}`;
    found(
      'fatal',
      name,
      `etcd ${to} has no flag --${name}`,
      other ? `write ${written} instead` : `correct or remove --${name}`,
    );
  }
  for (const [name, { text }] of settings) {
    if (isKnownTo(to, name) || (!given.file && flags.has(name))) continue;
    const other = settingIn(to, name, text);
    if (asksForNothing(name, text))
      found('note', name, `${name} has no effect and is unknown to etcd ${to}: it can be removed`);
    else
      found(
        'lossy',
        name,
        `etcd ${to} does not know ${name} and ignores it`,
        other === undefined ? `remove ${name}; there is no replacement` : `write ${other} instead`,
      );
  }
  for (const key of unknown) found('note', key, `${key} is not a known etcd setting: ${to} may ignore it`);
  for (const refusal of refusalsOf(settings, to)) found('fatal', refusal.name, refusal.message, refusal.hint);
  for (const [name, text] of FLAG_RULES[to].hasDeprecations && !given.file ? V2_VALUES : [])
    if (settings.get(name)?.text === text)
      found('fatal', name, `etcd ${to} does not start with --${name}=${text}`, `remove --${name}`);
  const numberOf = (name: ServeFlag): number | undefined => {
    const text = isKnownTo(to, name) ? settings.get(name)?.text : undefined;
    return text === undefined ? undefined : Number(text);
  };
  return { findings, quotaBytes: numberOf('quota-backend-bytes'), learnersMax: numberOf('max-learners') };
}

/** Returns the flags at which version `to` exits. The flags of 3.4 are not recorded. */
export function unknownFlagsOf({ flags }: EtcdSettings, to: Version): string[] {
  if (!isSupportedVersion(to)) return [];
  return [...flags.keys()].filter((name) => !isServeFlag(name) || !isKnownTo(to, name));
}

/** Returns the reasons why each of the versions exits at these settings. */
export function launchErrorsOf(
  settings: EtcdSettings,
  versions: readonly Version[] = SUPPORTED_VERSIONS,
): string[] {
  const { values, errors, file, mistyped = [] } = settings;
  const invalid = [...values].flatMap(([name, { text, origin }]) => {
    const expected = expectedForm(name, text);
    return expected === undefined ? [] : `${origin} must be ${expected}`;
  });
  const listens = values.get('listen-client-urls');
  const isUnadvertised = !file && listens !== undefined && !values.has('advertise-client-urls');
  const [heartbeatMs, electionMs] = [
    Number(values.get('heartbeat-interval')?.text ?? 100),
    Number(values.get('election-timeout')?.text ?? 1000),
  ];
  invalid.push(...doubledPorts(settings), ...contradictions(settings, versions));
  if (heartbeatMs === 0) invalid.push('heartbeat-interval must be above 0');
  if (5 * heartbeatMs > electionMs || electionMs > 50_000)
    invalid.push('election-timeout must be from five times heartbeat-interval to 50000');
  return [
    ...errors,
    ...mistyped
      .filter((name) => versions.every((version) => isKnownTo(version, name)))
      .map((name) => `${name} in ${file} has the wrong type`),
    ...invalid,
    ...(isUnadvertised ? [`${listens.origin} needs --advertise-client-urls`] : []),
  ];
}

/** Returns a sentence for each address that two listeners want. */
function doubledPorts(settings: EtcdSettings): string[] {
  if (isSwitchedOn(settings, 'socket-reuse-port')) return [];
  const names = ['listen-peer-urls', 'listen-client-urls', 'listen-metrics-urls'] as const;
  const ends = names.flatMap((name) =>
    settingList(settings, name).flatMap((url) => {
      const end = /^https?:\/\/([^/@]+:[1-9]\d*)$/.exec(url)?.[1];
      return end === undefined ? [] : { name, end: end.replace('localhost', '127.0.0.1') };
    }),
  );
  return ends.flatMap(({ name, end }, at) => {
    const other = ends
      .slice(0, at)
      .find((one) => (one.end === end ? one.name !== name : overlap(one.end, end)));
    if (!other) return [];
    return other.end === end
      ? `${other.name} and ${name} both have ${end}`
      : `${other.end} in ${other.name} overlaps ${end} in ${name}`;
  });
}

/** The unspecified address occupies its port on every other address too. */
function overlap(...ends: [string, string]): boolean {
  const ports = new Set(ends.map((end) => end.split(':').at(-1)));
  return ports.size === 1 && ends.some((end) => /^(?:0\.0\.0\.0|\[::\]):/.test(end));
}

/** Returns a sentence for each pair of settings that exclude each other. */
function contradictions(settings: EtcdSettings, versions: readonly Version[]): string[] {
  const has = (name: ServeFlag): boolean =>
    settingText(settings, name) !== '' && versions.every((version) => isKnownTo(version, name));
  const bootstraps = (['initial-cluster', 'discovery', 'discovery-srv'] as const).filter(has);
  const isTls13Only = settingText(settings, 'tls-min-version') === 'TLS1.3';
  const outputs = settingList(settings, 'log-outputs');
  const rules = {
    [`${bootstraps.join(' and ')} exclude each other`]: bootstraps.length > 1 && !settings.file,
    'peer-cert-allowed-cn and peer-cert-allowed-hostname exclude each other':
      has('peer-cert-file') && has('peer-cert-allowed-cn') && has('peer-cert-allowed-hostname'),
    'tls-min-version is above tls-max-version':
      isTls13Only && settingText(settings, 'tls-max-version') === 'TLS1.2',
    'cipher-suites cannot be set if tls-min-version is TLS1.3': isTls13Only && has('cipher-suites'),
    'log-outputs cannot have default together with another output':
      outputs.includes('default') && new Set(outputs).size > 1,
  };
  return Object.keys(rules).filter((text) => rules[text]);
}

/** The settings that accept only a few words. */
const WORDS: Partial<Record<ServeFlag, readonly string[]>> = {
  'initial-cluster-state': ['new', 'existing'],
  'auto-compaction-mode': ['periodic', 'revision'],
  'tls-min-version': ['TLS1.2', 'TLS1.3'],
  'tls-max-version': ['TLS1.2', 'TLS1.3'],
  'log-format': ['json', 'console'],
};

/** Returns undefined if the text is valid. */
function expectedForm(name: ServeFlag, text: string): string | undefined {
  const { kind } = SERVE_FLAGS[name];
  if (kind === 'boolean') return parseGoBoolean(text) === undefined ? 'true or false' : undefined;
  if (kind === 'integer') return /^[-+]?(?:\d+|0[box])[\da-f_]*$/i.test(text) ? undefined : 'a whole number';
  if (kind === 'duration')
    return typeof parseDuration(text) === 'number' ? undefined : 'a duration with a unit';
  const words = WORDS[name];
  if (words)
    return ['', ...words].includes(text) ? undefined : `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`;
  if (name === 'cipher-suites')
    return /^(?:TLS_[A-Z\d_]+(?:,|$))*$/.test(text) ? undefined : "Go's names, which start with TLS_";
  if (name === 'auto-compaction-retention')
    return /^\d*$/.test(text) || typeof parseDuration(text) === 'number'
      ? undefined
      : 'a number, or a duration in h, m or s';
  if (!name.endsWith('-urls') || text === '') return undefined;
  try {
    const urls = parseUrls(text.split(','), (message) => new UsageError('usage', message));
    const isBindable = (address: Address): boolean =>
      address.kind === 'unix' || ['', 'localhost'].includes(address.host) || isIP(address.host) > 0;
    const isChecked = name.startsWith('listen-') && name !== 'listen-metrics-urls';
    return !isChecked || urls.map(addressOf).every(isBindable)
      ? undefined
      : 'URLs with IP addresses, not host names';
  } catch {
    return 'URLs of the form https://host:port';
  }
}

/** Returns whether the key can be removed from the file without changing the server's behaviour. */
function asksForNothing(name: ServeFlag, given: string): boolean {
  const { treatment, kind } = SERVE_FLAGS[name];
  const text = kind === 'boolean' ? String(parseGoBoolean(given) ?? given) : given;
  if (treatment.kind === 'refused') return treatment.harmless.includes(text);
  // TxnModeWriteWithSharedBuffer is the only legacy switch that is on by default.
  if (treatment.kind === 'gate') return text === String(treatment.of === 'TxnModeWriteWithSharedBuffer');
  return text === '' || (kind === 'boolean' && text === 'false');
}

interface Refusal {
  name: ServeFlag;
  message: string;
  hint: string;
}

/** Values that left with the v2 API, although their flags remain. etcd ignores them in a configuration file. */
const V2_VALUES: ReadonlyArray<readonly [ServeFlag, string]> = [
  ['v2-deprecation', 'not-yet'],
  ['discovery-fallback', 'proxy'],
];

const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal'];

function refusalsOf(settings: Settings, to: Version): Refusal[] {
  const refusals: Refusal[] = [];
  const isSet = (name: ServeFlag): boolean => settings.has(name) && isKnownTo(to, name);
  const gates = isKnownTo(to, 'feature-gates') ? gateNames(settings.get('feature-gates')) : [];
  for (const gate of gates) {
    if (gatesOf(to).includes(gate)) continue;
    const message = `etcd ${to} does not start with a feature gate that it does not know: ${gate}`;
    refusals.push({ name: 'feature-gates', message, hint: `remove ${gate} from feature-gates` });
  }
  for (const name of settings.keys()) {
    const { treatment } = SERVE_FLAGS[name];
    const successor =
      treatment.kind === 'gate' && gates.includes(treatment.of)
        ? `the feature gate ${treatment.of}`
        : treatment.kind === 'alias' && isSet(treatment.of as ServeFlag) && treatment.of;
    if (!successor || !isKnownTo(to, name)) continue;
    const message = `etcd ${to} does not start with both ${name} and ${successor}`;
    refusals.push({ name, message, hint: `remove ${name}` });
  }
  const persists = settingThatEnables('LeaseCheckpointPersist', settings, to);
  if (persists && !settingThatEnables('LeaseCheckpoint', settings, to)) {
    const message = `etcd ${to} does not start with persisted lease checkpoints, unless lease checkpoints are on`;
    refusals.push({ name: persists, message, hint: 'turn on both, or neither' });
  }
  if (FLAG_RULES[to].requiresCompactionMode && settings.get('auto-compaction-mode')?.text === '') {
    const message = `etcd ${to} does not start with an empty auto-compaction-mode`;
    refusals.push({ name: 'auto-compaction-mode', message, hint: 'set it to periodic, the former default' });
  }
  const level = settings.get('log-level')?.text.toLowerCase() || 'info';
  if (!LOG_LEVELS.includes(level) && !(level === 'warning' && FLAG_RULES[to].hasWarningLevel)) {
    const message = `etcd ${to} does not start with an unknown log-level`;
    refusals.push({ name: 'log-level', message, hint: 'set it to debug, info, warn or error' });
  }
  const logger = settings.get('logger')?.text;
  if (logger !== undefined && logger !== 'zap') {
    const message = `etcd ${to} has no logger but zap, and does not start with ${JSON.stringify(logger)}`;
    refusals.push({ name: 'logger', message, hint: 'remove logger' });
  }
  return refusals;
}

/** Returns the setting that turns on a feature which is off by default: its own flag, or `feature-gates`. */
function settingThatEnables(gate: string, settings: Settings, to: Version): ServeFlag | undefined {
  const enables = ([name, { text }]: [ServeFlag, Setting]): boolean => {
    const { treatment } = SERVE_FLAGS[name];
    const value =
      name === 'feature-gates'
        ? new RegExp(`(?:^|,) *${gate} *= *(\\w+)`).exec(text)?.[1]
        : treatment.kind === 'gate' && treatment.of === gate && text;
    return isKnownTo(to, name) && parseGoBoolean(value || '') === true;
  };
  return [...settings].find(enables)?.[0];
}

function gateNames(setting: Setting | undefined): string[] {
  const parts = setting?.text.split(',') ?? [];
  return parts.map((part) => part.split('=')[0]!.trim()).filter((name) => name !== '');
}

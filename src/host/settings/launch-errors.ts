/**
 * Finds the values and the combinations of settings at which etcd exits. test/oracle/setting-values.test.ts compares
 * the rules with real etcd for every setting. No message repeats a value that can be a secret.
 */
import { isIP } from 'node:net';
import { parseDuration } from '../../base/text/duration.ts';
import { UsageError } from '../../errors.ts';
import { checkCipherSuites, checkHttp2CipherSuites } from '../../format/tls/cipher-suites.ts';
import { addressOf, parseUrls } from '../../format/urls.ts';
import { SUPPORTED_VERSIONS, type Version } from '../../store/versions.ts';
import { isServeFlag, SERVE_FLAGS, type ServeFlag } from './flags.ts';
import { FLAG_RULES, gateNamesIn, gatesOf, isKeyIn, isKnownTo } from './known-flags.ts';
import { type EtcdSettings, isSwitchedOn, parseGoBoolean, settingList, settingText } from './launch.ts';

/** Returns the reasons why each of the versions exits at these settings. */
export function launchErrorsOf(
  settings: EtcdSettings,
  versions: readonly Version[] = SUPPORTED_VERSIONS,
): string[] {
  const [first = [], ...others] = versions.map((version) => errorsIn(version, settings));
  return first.filter((error) => others.every((errors) => errors.includes(error)));
}

function errorsIn(version: Version, given: EtcdSettings): string[] {
  const { errors, file, mistyped = [], valueless = [] } = given;
  const isRead = (name: ServeFlag): boolean => (file ? isKeyIn : isKnownTo)(version, name);
  const known = [...given.values].filter(([name]) => isRead(name));
  const settings = { ...given, values: new Map(known.map(([name, value]) => [newNameOf(name), value])) };
  // The conversion of an old switch to a feature gate panics at a key without a value.
  const unconvertible = valueless.filter(
    (name) => SERVE_FLAGS[name].treatment.kind === 'gate' && isKnownTo(version, 'feature-gates'),
  );
  return [
    ...errors,
    ...[...mistyped, ...unconvertible].filter(isRead).map((name) => `${name} in ${file} has the wrong type`),
    ...[...settings.values].flatMap(([name, { text, origin }]) => {
      // In a file, an empty value stands for the default.
      const broken =
        file && text === '' ? undefined : formsOf(name).find(([, isMet]) => !isMet(text, { version, file }));
      return broken ? `${origin} must be ${broken[0]}` : [];
    }),
    ...errorsInReplaced(given, version),
    ...doubledPorts(settings),
    ...contradictions(settings, version),
  ];
}

/** Flags whose parser already checks the value. */
const PARSED_WITH_FORM: readonly ServeFlag[] = [
  'initial-cluster-state',
  'v2-deprecation',
  'discovery-fallback',
  'proxy',
  'feature-gates',
];

/** etcd parses each flag, and validates only the values that take effect. */
function errorsInReplaced({ replacedFlags = [], file }: EtcdSettings, version: Version): string[] {
  return replacedFlags.flatMap(([name, text]) => {
    if (!isServeFlag(name) || !isKnownTo(version, name)) return [];
    const ofKind = name.endsWith('-urls') ? [URLS] : (BY_KIND[SERVE_FLAGS[name].kind] ?? []);
    const ofName = PARSED_WITH_FORM.includes(name) ? formsOf(name) : [];
    const forms = [...ofKind, ...ofName, ...(name === 'feature-gates' && file ? [KNOWN_GATES] : [])];
    const broken = forms.find(([, isMet]) => !isMet(text, { version, file: undefined }));
    return broken ? `--${name} must be ${broken[0]}, even if a later flag or a file replaces it` : [];
  });
}

function newNameOf(name: ServeFlag): ServeFlag {
  const { treatment } = SERVE_FLAGS[name];
  return treatment.kind === 'alias' ? (treatment.of as ServeFlag) : name;
}

/** A description of valid values, and its test. */
type Form = readonly [
  string,
  (text: string, launch: { version: Version; file: string | undefined }) => boolean,
];

function succeeds(run: () => unknown): boolean {
  try {
    run();
    return true;
  } catch (error) {
    if (error instanceof UsageError || error instanceof SyntaxError) return false;
    throw error;
  }
}

/** Parses an integer in any base of Go's syntax. Returns NaN for another text. */
export function parseGoInteger(text: string): number {
  const [, sign, digits] = /^([-+]?)(\d(?:_?\d)*|0[box](?:_?[\da-f])+)$/i.exec(text) ?? [];
  return Number(digits?.replaceAll('_', '').replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1 : 1);
}

/** Returns NaN for an invalid duration. */
const millisecondsIn = (text: string): number => Number(parseDuration(text));
const urlsIn = (text: string): string[] =>
  text === '' ? [] : parseUrls(text.split(','), (message) => new UsageError('usage', message));

const oneOf = (...words: string[]): Form => [
  `${words.filter(Boolean).slice(0, -1).join(', ')} or ${words.at(-1)}`,
  (text) => words.includes(text),
];

const URLS: Form = [
  'URLs of the form https://host:port',
  (text) => succeeds(() => urlsIn(text).map(addressOf)),
];
const BINDABLE: Form = [
  'URLs with IP addresses, not host names, and with ports up to 65535',
  (text) =>
    urlsIn(text)
      .map(addressOf)
      .every(
        (one) =>
          one.kind === 'unix' ||
          (one.port < 2 ** 16 && (['', 'localhost'].includes(one.host) || isIP(one.host) > 0)),
      ),
];
const CALLABLE: Form = [
  'URLs with a host and a port',
  (text, { version }) =>
    urlsIn(text).every(
      (url) =>
        /\/\/[^:/].*:/.test(url) || (url.startsWith('unix') && FLAG_RULES[version].advertisesSocketPaths),
    ),
];
/** The ids and the shortest URL in the request that a member sends before it serves. */
const PUBLISH_BYTES_MIN = 40;
const UNSIGNED: Form = ['0 or more', (text) => parseGoInteger(text) >= 0];
const POSITIVE: Form = ['above 0', (text) => parseGoInteger(text) > 0];
const V2_STAGES = oneOf('not-yet', 'write-only', 'write-only-skip-check', 'write-only-drop-data', 'gone');

const KNOWN_GATES: Form = [
  'a list of gates that this version knows',
  (text, { version }) => gateNamesIn(text).every((gate) => gatesOf(version).includes(gate)),
];

const BY_KIND: Record<string, Form[]> = {
  boolean: [['true or false', (text) => parseGoBoolean(text) !== undefined]],
  integer: [['a whole number', (text) => Math.abs(parseGoInteger(text)) <= 2 ** 64]],
  duration: [['a duration with a unit', (text) => !Number.isNaN(millisecondsIn(text))]],
};

/** Each pattern matches whole names. A value is tested only until it fails, first by its kind. */
const BY_NAME: ReadonlyArray<readonly [pattern: string, ...Form[]]> = [
  ['listen-.*-urls', URLS, BINDABLE],
  ['.*advertise-.*-urls', URLS, CALLABLE],
  ['cors', [`* or ${URLS[0]}`, (text) => text === '*' || (text !== '' && succeeds(() => urlsIn(text)))]],
  [
    'max-.*|proxy-.*|snapshot-.*|bootstrap-defrag-.*|auth-token-ttl|bcrypt-cost|self-signed-cert-validity',
    UNSIGNED,
  ],
  ['heartbeat-interval', POSITIVE],
  [
    'max-request-bytes',
    [
      'a size in bytes in which etcd can publish its own URLs',
      (text, { version }) => !FLAG_RULES[version].hasLowerBounds || parseGoInteger(text) >= PUBLISH_BYTES_MIN,
    ],
  ],
  ['max-concurrent-streams', ['below 4294967296', (text) => parseGoInteger(text) < 2 ** 32]],
  ['compact-hash-check-time', ['above 0', (text) => millisecondsIn(text) > 0]],
  [
    'corrupt-check-time',
    ['0 or more', (text, { version }) => !FLAG_RULES[version].hasLowerBounds || millisecondsIn(text) >= 0],
  ],
  ['initial-cluster-state', oneOf('new', 'existing')],
  ['auto-compaction-mode', oneOf('', 'periodic', 'revision')],
  [
    'auto-compaction-retention',
    [
      'a number, or a duration in h, m or s',
      (text) => /^\+?\d*$/.test(text) || !Number.isNaN(millisecondsIn(text)),
    ],
  ],
  ['tls-m..-version', oneOf('', 'TLS1.2', 'TLS1.3')],
  [
    'cipher-suites',
    ["Go's names of cipher suites", (text) => succeeds(() => checkCipherSuites(text.split(',')))],
  ],
  ['log-format', oneOf('', 'json', 'console')],
  ['log-outputs', ['a list without an empty item', (text) => !text.split(',').includes('')]],
  ['proxy', oneOf('off', 'readonly', 'on')],
  ['discovery-fallback', oneOf('exit', 'proxy')],
  [
    'v2-deprecation',
    [V2_STAGES[0], (text, launch) => launch.file !== undefined || V2_STAGES[1](text, launch)],
  ],
  [
    'feature-gates',
    [
      'a list of Name=true or Name=false',
      (text) =>
        text
          .split(',')
          .every((gate) => gate === '' || parseGoBoolean(gate.split('=')[1]?.trim() ?? '') !== undefined),
    ],
  ],
  [
    'auth-token',
    [
      'simple, or jwt with sign-method and a key',
      (text) => /^(?:simple|jwt(?=.*,sign-method=)(?=.*-key=)|)(?:,[^=,]*=[^=,]*)*$/.test(text),
    ],
  ],
];

const formsOf = (name: ServeFlag): Form[] => [
  ...(BY_KIND[SERVE_FLAGS[name].kind] ?? []),
  ...BY_NAME.flatMap(([pattern, ...forms]) => (new RegExp(`^(?:${pattern})$`).test(name) ? forms : [])),
];

/** Returns a sentence for each address that two listeners want. */
function doubledPorts(settings: EtcdSettings): string[] {
  if (isSwitchedOn(settings, 'socket-reuse-port')) return [];
  const names = [
    'listen-peer-urls',
    'listen-client-urls',
    'listen-client-http-urls',
    'listen-metrics-urls',
  ] as const;
  const ends = names.flatMap((name) =>
    settingList(settings, name).flatMap((url) => {
      const end = /^https?:\/\/([^/@]+:[1-9]\d*)$/.exec(url)?.[1];
      return end === undefined ? [] : { name, written: end, end: end.replace('localhost', '127.0.0.1') };
    }),
  );
  return ends.flatMap(({ name, written, end }, at) => {
    const other = ends
      .slice(0, at)
      .find((one) =>
        one.end === end ? one.name !== name || one.written !== written : overlap(one.end, end),
      );
    if (!other) return [];
    return other.end === end && other.name !== name
      ? `${other.name} and ${name} both have ${end}`
      : `${other.written} in ${other.name} overlaps ${written} in ${name}`;
  });
}

/** The unspecified address occupies its port on every other address too. */
function overlap(...ends: [string, string]): boolean {
  const ports = new Set(ends.map((end) => end.split(':').at(-1)));
  return ports.size === 1 && ends.some((end) => /^(?:0\.0\.0\.0|\[::\]):/.test(end));
}

/** Returns a sentence for each combination of settings that etcd rejects. */
function contradictions(settings: EtcdSettings, version: Version): string[] {
  const { values, file } = settings;
  const textOf = (name: ServeFlag): string => settingText(settings, name);
  const has = (name: ServeFlag): boolean => textOf(name) !== '';
  const bootstraps = (
    ['initial-cluster', 'discovery', 'discovery-srv', 'discovery-endpoints'] as const
  ).filter(has);
  const isTls13Only = textOf('tls-min-version') === 'TLS1.3';
  const heartbeatMs = parseGoInteger(textOf('heartbeat-interval') || '100');
  const electionMs = parseGoInteger(textOf('election-timeout') || '1000');
  const samplingRate = parseGoInteger(textOf('distributed-tracing-sampling-rate'));
  const outputs = settingList(settings, 'log-outputs');
  const rotates = isSwitchedOn(settings, 'enable-log-rotation');
  // Where the mode is optional, its default in a file is empty.
  const lacksMode =
    !FLAG_RULES[version].requiresCompactionMode &&
    (values.get('auto-compaction-mode')?.text ?? (file && '')) === '';
  const rules = {
    [`${bootstraps.join(' and ')} exclude each other`]:
      bootstraps.length > 1 && !(file && textOf('initial-cluster') === 'default=http://localhost:2380'),
    'discovery-token and discovery-endpoints need each other':
      has('discovery-token') !== values.has('discovery-endpoints'),
    'election-timeout must be from five times heartbeat-interval to 50000':
      5 * heartbeatMs > electionMs || electionMs > 50_000,
    'a duration in auto-compaction-retention needs auto-compaction-mode':
      lacksMode && Boolean(millisecondsIn(textOf('auto-compaction-retention'))),
    'peer-cert-allowed-cn and peer-cert-allowed-hostname exclude each other':
      has('peer-cert-file') && has('peer-cert-allowed-cn') && has('peer-cert-allowed-hostname'),
    'https in listen-metrics-urls needs cert-file':
      textOf('listen-metrics-urls').includes('https:') &&
      !has('cert-file') &&
      !isSwitchedOn(settings, 'auto-tls'),
    'tls-min-version is above tls-max-version': isTls13Only && textOf('tls-max-version') === 'TLS1.2',
    'cipher-suites cannot be set if tls-min-version is TLS1.3': isTls13Only && has('cipher-suites'),
    'cipher-suites lacks a suite with ECDHE and AES_128_GCM_SHA256, which HTTP/2 requires':
      (textOf('listen-client-http-urls') || textOf('listen-client-urls')).includes('https:') &&
      !succeeds(() => checkHttp2CipherSuites(settingList(settings, 'cipher-suites'))),
    'log-outputs cannot have default together with another output':
      outputs.includes('default') && new Set(outputs).size > 1,
    'enable-log-rotation needs exactly one file in log-outputs':
      rotates && outputs.filter((one) => !['default', 'stdout', 'stderr'].includes(one)).length !== 1,
    'log-rotation-config-json is not valid JSON':
      rotates && !succeeds(() => JSON.parse(textOf('log-rotation-config-json') || '{}')),
    'distributed-tracing-sampling-rate must be from 0 to 1000000':
      isSwitchedOn(settings, 'enable-distributed-tracing') && (samplingRate < 0 || samplingRate > 1e6),
    'enable-v2 needs v2-deprecation to be not-yet':
      isSwitchedOn(settings, 'enable-v2') && (textOf('v2-deprecation') || 'not-yet') !== 'not-yet',
    [`${values.get('listen-client-urls')?.origin} needs --advertise-client-urls`]:
      !file && values.has('listen-client-urls') && !values.has('advertise-client-urls'),
  };
  return Object.keys(rules).filter((text) => rules[text]);
}

/**
 * Checks settings against an etcd version. etcd exits at an unknown flag, ignores an unknown key or variable, and refuses
 * to start with a few values. Tested with etcd 3.5.37, 3.6.18 and 3.7.5.
 */
import { type ErrorCode, type Finding, type Severity, UsageError } from '../../errors.ts';
import { isSupportedVersion, type Version } from '../../store/versions.ts';
import { ConfigFileError, readConfigFileLeniently, type Setting } from './config-file.ts';
import { hasEffect } from './effect.ts';
import { isServeFlag, SERVE_FLAGS, type ServeFlag, variableOf } from './flags.ts';
import { V2_CHECK_SKIP } from '../../datadir/upgrade.ts';
import { FLAG_RULES, gateNamesIn, gatesOf, isKnownTo, settingIn } from './known-flags.ts';
import { launchErrorsOf, parseGoInteger } from './launch-errors.ts';
import { type EtcdSettings, parseGoBoolean } from './launch.ts';

export interface ConfigVerdict {
  findings: Finding[];
  /** Quota in bytes, or undefined if it is not set. */
  quotaBytes: number | undefined;
  learnersMax: number | undefined;
  /** Whether a setting lets etcd start despite v2 data. */
  skipsV2Check: boolean;
}

type Settings = ReadonlyMap<ServeFlag, Setting>;

const CODE: ErrorCode = 'upgrade.setting';

/** Checks a configuration file against version `to`. Throws `usage` if that version could not read it. */
export function judgeConfigFile(file: string, to: Version): ConfigVerdict {
  const { settings: values, unknown: unknownKeys, mistyped, valueless } = readConfigFileLeniently(file);
  // The key `name` of a Compose file is also a setting of etcd.
  if (unknownKeys.includes('services'))
    throw new UsageError('usage', 'cannot read the settings of etcd from a Compose file', {
      where: { file },
      hint: 'pass a file with one line for each flag and variable of the service, such as quota-backend-bytes: 4294967296',
    });
  for (const [name, error] of mistyped) if (isKnownTo(to, name)) throw error;
  // The file of another program says nothing about the settings of etcd.
  if (values.size + mistyped.size + valueless.length === 0)
    throw new ConfigFileError(file, 'it has no setting of etcd');
  return judgeSettings({ values, unknownKeys, valueless, file, flags: new Map(), errors: [] }, to, file);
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
    found(
      'fatal',
      name,
      `etcd ${to} has no flag --${name}`,
      other ? `write ${respelled(other, (one) => `--${one}`)} instead` : `correct or remove --${name}`,
    );
  }
  for (const [flag, { text }] of settings) {
    if (isKnownTo(to, flag) || (!given.file && flags.has(flag))) continue;
    const name = given.file ? flag : variableOf(flag);
    const key = settingIn(to, flag, text);
    const other = given.file ? key : key && respelled(key, variableOf);
    if (!hasEffect(flag, settings))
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
    const number = parseGoInteger(text ?? '');
    return Number.isNaN(number) ? undefined : number;
  };
  return {
    findings,
    quotaBytes: numberOf('quota-backend-bytes'),
    learnersMax: numberOf('max-learners'),
    skipsV2Check: settings.get(V2_CHECK_SKIP.flag)?.text === V2_CHECK_SKIP.value,
  };
}

/** Turns a key, or keys with their values, from a configuration file into flags or variables. */
function respelled(keys: string, spell: (name: ServeFlag) => string): string {
  return keys.replaceAll(
    /(?<=^|, )([\w-]+)(: |$)/g,
    (_, name: ServeFlag, colon: string) => spell(name) + (colon && '='),
  );
}

/** Returns the flags at which version `to` exits. The flags of 3.4 are not recorded. */
export function unknownFlagsOf({ flags }: EtcdSettings, to: Version): string[] {
  if (!isSupportedVersion(to)) return [];
  return [...flags.keys()].filter((name) => !isServeFlag(name) || !isKnownTo(to, name));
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
  const gates = isKnownTo(to, 'feature-gates') ? gateNamesIn(settings.get('feature-gates')?.text ?? '') : [];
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
        ? new RegExp(`^(?:.*,)? *${gate} *= *(\\w+)`).exec(text)?.[1]
        : treatment.kind === 'gate' && treatment.of === gate && text;
    return isKnownTo(to, name) && parseGoBoolean(value || '') === true;
  };
  return [...settings].find(enables)?.[0];
}

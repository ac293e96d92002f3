/**
 * Collects server settings from flags and environment variables, or from a configuration file that replaces both (etcd
 * v3.6 server/etcdmain/config.go, pkg/flags/flag.go). Rejects unsupported flags, and logs every setting that has no
 * effect.
 */
import { UnsupportedError, UsageError } from '../../errors.ts';
import { DEFAULT_VERSION, SUPPORTED_VERSIONS } from '../../store/versions.ts';
import { flagText, flagValues } from '../../ui/flags.ts';
import { readConfigFile, type Setting } from '../../host/settings/config-file.ts';
import { describeDeprecation } from './deprecations.ts';
import {
  isServeFlag,
  OWN_FLAGS,
  SERVE_FLAG_NAMES,
  SERVE_FLAGS,
  type ServeFlag,
  variableOf,
} from '../../host/settings/flags.ts';
import { FLAG_RULES } from '../../host/settings/known-flags.ts';
import { parseGoBoolean } from '../../host/settings/launch.ts';

/** A message to log once the logger exists. */
export interface SettingNote {
  level: 'info' | 'warn';
  fields: Record<string, unknown>;
  message: string;
}

/** Feature gates by name. */
export type Gates = ReadonlyMap<string, boolean>;

export interface Given {
  /** Flags of the command line. */
  flags: ReadonlyMap<string, string>;
  environment: Readonly<Record<string, string | undefined>>;
}

/** Converted values of the settings, with etcd's defaults for unset ones. */
export class Settings {
  readonly #given: ReadonlyMap<ServeFlag, Setting>;
  readonly gates: Gates;
  /** Whether the settings come from a configuration file. */
  readonly isFromFile: boolean;

  constructor(given: ReadonlyMap<ServeFlag, Setting>, gates: Gates, isFromFile: boolean) {
    this.#given = given;
    this.gates = gates;
    this.isFromFile = isFromFile;
  }

  isGiven(name: ServeFlag): boolean {
    return this.#given.has(name);
  }

  /** Returns the flag, variable or file key that set the value, for messages. */
  origin(name: ServeFlag): string {
    return this.#given.get(name)?.origin ?? flagText(name);
  }

  text(name: ServeFlag): string | undefined {
    return this.#value(name) as string | undefined;
  }

  /** Returns an integer setting. The flag must have a default. */
  integer(name: ServeFlag): number {
    return this.#value(name) as number;
  }

  /** Returns a duration in milliseconds, or undefined if it is unset and has no default. */
  duration(name: ServeFlag): number | undefined {
    return this.#value(name) as number | undefined;
  }

  boolean(name: ServeFlag): boolean {
    return this.#value(name) as boolean;
  }

  list(name: ServeFlag): readonly string[] {
    return this.#value(name) as readonly string[];
  }

  #value(name: ServeFlag): unknown {
    return convert(name, this.#given.get(name));
  }
}

function convert(name: ServeFlag, setting: Setting | undefined): unknown {
  const given = setting === undefined ? [] : [{ name, value: setting.text }];
  return flagValues({ [name]: SERVE_FLAGS[name] }, given, () => setting?.origin ?? flagText(name))[name];
}

/** Returns the settings and the messages to log about them. */
export function collectSettings(given: Given): { settings: Settings; notes: SettingNote[] } {
  const notes: SettingNote[] = [];
  const file = given.flags.get('config-file') || given.environment[variableOf('config-file')] || undefined;
  const raw = file === undefined ? fromFlags(given, notes) : fromFile(file, given, notes);
  const gates = new Map<string, boolean>();
  const settled = new Map<ServeFlag, Setting>();
  for (const [name, setting] of raw) settle(name, setting, { raw, settled, gates, notes });
  checkDeprecated(raw, file !== undefined, notes);
  readGates(settled.get('feature-gates'), gates);
  return { settings: new Settings(settled, gates, file !== undefined), notes };
}

function fromFlags({ flags, environment }: Given, notes: SettingNote[]): Map<ServeFlag, Setting> {
  const found = new Map<ServeFlag, Setting>();
  const known = new Set<string>();
  for (const name of SERVE_FLAG_NAMES) {
    const variable = variableOf(name);
    const text = flags.get(name);
    const isOwn = OWN_FLAGS.includes(name) || name === 'version';
    if (!isOwn) known.add(variable);
    if (text !== undefined) {
      if (!isOwn && environment[variable] !== undefined) throw shadowed(variable);
      found.set(name, { text, origin: flagText(name) });
      continue;
    }
    const value = isOwn ? undefined : environment[variable];
    if (value === undefined || value === '') continue;
    found.set(name, { text: checkedVariable(name, value), origin: variable });
    const fields = { 'variable-name': variable, 'variable-value': value };
    notes.push({ level: 'info', fields, message: 'recognized and used environment variable' });
  }
  for (const [variable, value] of Object.entries(environment)) {
    if (!variable.startsWith('ETCD_') || known.has(variable) || value === undefined) continue;
    // Only the variable's name is logged, because container images store passwords in such variables. etcd also logs
    // the value.
    const fields = { 'environment-variable': variable };
    notes.push({ level: 'warn', fields, message: 'unrecognized environment variable' });
  }
  return found;
}

function shadowed(variable: string): UsageError {
  return new UsageError(
    'usage',
    `conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag)): ${variable}`,
  );
}

/** Returns the value of a variable, with booleans normalized to `true` or `false`. */
function checkedVariable(name: ServeFlag, value: string): string {
  if (SERVE_FLAGS[name].kind !== 'boolean') return value;
  const isOn = parseGoBoolean(value);
  if (isOn === undefined)
    throw new UsageError(
      'usage',
      `invalid value ${JSON.stringify(value)} for ${variableOf(name)}: it is neither true nor false`,
    );
  return String(isOn);
}

function fromFile(
  file: string,
  { flags, environment }: Given,
  notes: SettingNote[],
): Map<ServeFlag, Setting> {
  const { settings, unknown } = readConfigFile(file);
  for (const name of OWN_FLAGS) {
    const text = flags.get(name);
    if (text !== undefined) settings.set(name, { text, origin: flagText(name) });
  }
  notes.push({
    level: 'info',
    fields: { path: file },
    message:
      'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided',
  });
  const passedOver = [...flags.keys()].filter(
    (name) => isServeFlag(name) && name !== 'config-file' && !OWN_FLAGS.includes(name),
  );
  const variables = SERVE_FLAG_NAMES.map(variableOf).filter((name) => environment[name]);
  const ignored = [...passedOver.map((name) => `--${name}`), ...variables].filter(
    (name) => name !== variableOf('config-file'),
  );
  if (ignored.length > 0)
    notes.push({
      level: 'warn',
      fields: { ignored },
      message: 'ignored in favour of the configuration file',
    });
  for (const key of unknown)
    notes.push({ level: 'warn', fields: { key, path: file }, message: 'unknown key in configuration file' });
  // etcd's sample file enables profiling, and many files are copies of it.
  const profiling = settings.get('enable-pprof');
  if (profiling?.text === 'true') {
    settings.delete('enable-pprof');
    const fields = { setting: profiling.origin, value: 'true', reason: SERVE_FLAGS['enable-pprof'].text };
    notes.push({ level: 'warn', fields, message: 'setting has no effect' });
  }
  return settings;
}

interface Settling {
  raw: ReadonlyMap<ServeFlag, Setting>;
  settled: Map<ServeFlag, Setting>;
  gates: Map<string, boolean>;
  notes: SettingNote[];
}

/** Uses, ignores, rejects or translates a setting, according to the `Treatment` of its flag. */
function settle(name: ServeFlag, setting: Setting, into: Settling): void {
  const { treatment } = SERVE_FLAGS[name];
  switch (treatment.kind) {
    case 'alias':
      settleAlias(name, treatment.of as ServeFlag, into);
      return;
    case 'gate':
      settleGate(name, treatment.of, into);
      return;
    case 'refused':
      if (treatment.harmless.includes(setting.text)) return;
      throw new UnsupportedError('server.config', `${setting.origin}: ${treatment.reason}`);
    case 'idle':
      convert(name, setting);
      into.notes.push({
        level: 'info',
        fields: { setting: setting.origin, value: setting.text, reason: treatment.reason },
        message: 'setting has no effect',
      });
      return;
    default:
      into.settled.set(name, setting);
  }
}

function settleAlias(name: ServeFlag, of: ServeFlag, into: Settling): void {
  if (into.raw.has(of)) {
    throw new UsageError(
      'usage',
      `cannot set ${flagText(name)} and ${flagText(of)} at the same time, please use ${flagText(of)} only`,
    );
  }
  settle(of, into.raw.get(name)!, into);
}

function settleGate(name: ServeFlag, of: string, into: Settling): void {
  const { text } = into.raw.get(name)!;
  const other = into.raw.get('feature-gates')?.text ?? '';
  if (other.includes(of)) {
    const both = `${flagText(name)}=${text} and ${flagText('feature-gates')}=${other}`;
    throw new UsageError(
      'usage',
      `cannot specify both flags: ${both} at the same time, please just use ${flagText('feature-gates')}`,
    );
  }
  into.gates.set(of, text === 'true');
}

/** Warns about deprecated flags, and rejects a stage of `--v2-deprecation` that the emulated version does not have. */
function checkDeprecated(
  raw: ReadonlyMap<ServeFlag, Setting>,
  isFromFile: boolean,
  notes: SettingNote[],
): void {
  const emulated = SUPPORTED_VERSIONS.find((version) => version === raw.get('emulate')?.text);
  const { hasDeprecations } = FLAG_RULES[emulated ?? DEFAULT_VERSION];
  const stage = raw.get('v2-deprecation');
  const stages = hasDeprecations ? V2_STAGES : ['not-yet', ...V2_STAGES];
  // etcd does not check the stage in a configuration file.
  if (stage && !isFromFile && !stages.includes(stage.text))
    throw new UsageError('usage', `invalid value ${JSON.stringify(stage.text)} for ${stage.origin}`, {
      hint: `remove it, or use one of ${stages.join(', ')}`,
    });
  if (!hasDeprecations) return;
  for (const [name, { text }] of raw) {
    const message = describeDeprecation(name, text);
    if (message !== undefined) notes.push({ level: 'warn', fields: {}, message });
  }
}

const V2_STAGES = ['write-only', 'write-only-skip-check', 'write-only-drop-data', 'gone'];

/** Parses `Name=true,Other=false` (etcd v3.6 pkg/featuregate). */
function readGates(setting: Setting | undefined, gates: Map<string, boolean>): void {
  for (const part of setting?.text.split(',') ?? []) {
    if (part.trim() === '') continue;
    const [name = '', value] = part.split('=').map((text) => text.trim());
    if (value === undefined) throw new UsageError('usage', `missing bool value for ${name}`);
    const isOn = parseGoBoolean(value);
    if (isOn === undefined)
      throw new UsageError('usage', `invalid value of ${name}=${value}: it is neither true nor false`);
    gates.set(name, isOn);
  }
}

/**
 * Determines the settings with which etcd starts. A configuration file replaces all flags and variables; otherwise a
 * setting is either a flag or a variable (etcd v3.6 server/etcdmain/config.go). No message repeats a value, which can be a secret.
 */
import { ToolError } from '../../errors.ts';
import { ConfigFileError, readConfigFileLeniently, type Setting } from './config-file.ts';
import {
  isServeFlag,
  OWN_FLAGS,
  SERVE_FLAG_NAMES,
  SERVE_FLAGS,
  type ServeFlag,
  variableOf,
} from './flags.ts';

/** The arguments after the program's name, and the environment. */
export interface Launch {
  args: readonly string[];
  environment: Readonly<Record<string, string>>;
}

export interface EtcdSettings {
  /** The settings that take effect. */
  values: ReadonlyMap<ServeFlag, Setting>;
  /** All flags of the command line. etcd parses them even if a file replaces them. */
  flags: ReadonlyMap<string, string>;
  /** The flags that a later one or the file replaces, with their values. */
  replacedFlags?: ReadonlyArray<readonly [name: string, text: string]>;
  /** Path of the configuration file on this machine, if there is one. */
  file: string | undefined;
  /** Keys of that file which no etcd knows. */
  unknownKeys: readonly string[];
  /** Settings of that file whose values have the wrong type. They are not in `values`. */
  mistyped?: readonly ServeFlag[];
  /** Settings that the file names without a value. */
  valueless?: readonly ServeFlag[];
  /** Set if that file could not be parsed, so that `values` is empty. */
  fileFault?: string;
  /** Reasons why every version of etcd rejects the launch. */
  errors: readonly string[];
}

const TRUE_WORDS = ['1', 't', 'T', 'TRUE', 'true', 'True'];
const FALSE_WORDS = ['0', 'f', 'F', 'FALSE', 'false', 'False'];

/** Returns the value of a boolean in one of Go's spellings, or undefined for another text. */
export function parseGoBoolean(text: string): boolean | undefined {
  return TRUE_WORDS.includes(text) || (FALSE_WORDS.includes(text) ? false : undefined);
}

/** Returns whether the arguments start a member, and not a proxy. */
export const startsMember = (args: readonly string[]): boolean =>
  !['gateway', 'grpc-proxy'].includes(args[0] ?? '');

/** `resolve` maps the path of a configuration file to this machine. Throws `io.` errors if that file is unreadable here. */
export function readLaunch({ args, environment }: Launch, resolve: (path: string) => string): EtcdSettings {
  const errors: string[] = [];
  const given = parseFlags(args, errors);
  const flags = new Map(given);
  const named = flags.get('config-file') || environment[variableOf('config-file')];
  if (named) return { ...withFile(resolve(named), { flags, errors }), replacedFlags: given };

  const values = new Map<ServeFlag, Setting>();
  for (const name of SERVE_FLAG_NAMES.filter((one) => !OWN_FLAGS.includes(one))) {
    const variable = variableOf(name);
    const uses = given.flatMap(([one, value]) => (one === name ? value : []));
    // The last use of a flag wins, except that feature gates add up.
    const flag = name === 'feature-gates' && uses.length > 0 ? uses.join(',') : uses.at(-1);
    const text = environment[variable];
    if (flag !== undefined && text !== undefined) errors.push(`--${name} and ${variable} are both set`);
    if (flag !== undefined) values.set(name, { text: flag, origin: `--${name}` });
    else if (text && name !== 'version') values.set(name, { text, origin: variable });
  }
  const replacedFlags = given.filter(([name], at) => given.findLastIndex(([one]) => one === name) > at);
  return { values, flags, replacedFlags, file: undefined, unknownKeys: [], errors };
}

function withFile(file: string, { flags, errors }: Pick<EtcdSettings, 'flags' | 'errors'>): EtcdSettings {
  try {
    const { settings, unknown, mistyped, valueless } = readConfigFileLeniently(file);
    return {
      values: settings,
      flags,
      file,
      unknownKeys: unknown,
      mistyped: [...mistyped.keys()],
      valueless,
      errors,
    };
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    const { code } = (error.cause ?? {}) as NodeJS.ErrnoException;
    if (code === 'EACCES') throw new ToolError('io.permission', error.message, error);
    const { fault } = error;
    const reason = `cannot read the configuration file ${file}: ${fault}`;
    return { values: new Map(), flags, file, unknownKeys: [], fileFault: fault, errors: [...errors, reason] };
  }
}

/** Parses like Go's package flag, but continues after an error. */
function parseFlags(args: readonly string[], errors: string[]): Array<[name: string, text: string]> {
  const flags: Array<[string, string]> = [];
  const rest = [...args];
  let previous = 'the name of the program';
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--' && rest.length === 0) break;
    const [, name, value] = /^--?([\w.][\w.-]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) {
      const isBoolean = parseGoBoolean(word) !== undefined;
      const spaced = /^--[\w-]+(?=\s)/.exec(word)?.[0];
      errors.push(
        isBoolean
          ? `${previous} ${word} must be written ${previous}=${word}`
          : spaced
            ? `${spaced} needs = instead of the space before its value`
            : `the argument after ${previous} is not a flag`,
      );
      continue;
    }
    previous = `--${name}`;
    // YAML appends such a line of a manifest to the argument above it.
    const folded = /^--[\w-]+(?:-file|-dir|-urls)=\S* - (--[\w-]+)/.exec(word)?.[1];
    if (folded) errors.push(`the line of ${folded} is indented too far`);
    const takesValue = isServeFlag(name) ? SERVE_FLAGS[name].kind !== 'boolean' : !rest[0]?.startsWith('-');
    if (value === undefined && takesValue && rest.length === 0 && isServeFlag(name))
      errors.push(`${previous} has no value`);
    flags.push([name, value ?? (takesValue ? (rest.shift() ?? '') : 'true')]);
  }
  return flags;
}

/** etcd's defaults for the settings that have no row default, or another one in the bundled server. */
const DEFAULTS: Partial<Record<ServeFlag, string>> = {
  name: 'default',
  'listen-peer-urls': 'http://localhost:2380',
  'listen-client-urls': 'http://localhost:2379',
  'initial-advertise-peer-urls': 'http://localhost:2380',
  'initial-cluster-state': 'new',
  'initial-cluster-token': 'etcd-cluster',
};

/** Returns a setting or its default, or else an empty string. */
export function settingText({ values }: EtcdSettings, name: ServeFlag): string {
  return values.get(name)?.text || (DEFAULTS[name] ?? '');
}

export const settingList = (settings: EtcdSettings, name: ServeFlag): string[] =>
  settingText(settings, name)
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');

export const isSwitchedOn = (settings: EtcdSettings, name: ServeFlag): boolean =>
  parseGoBoolean(settingText(settings, name)) === true;

/** Returns the peer URLs of each member in `--initial-cluster`. By default, that is only this member. */
export function initialMembersOf(settings: EtcdSettings): Map<string, string[]> {
  const members = new Map<string, string[]>();
  for (const item of settingList(settings, 'initial-cluster')) {
    const [name = '', url = ''] = item.split('=');
    members.getOrInsert(name, []).push(url);
  }
  const own = settingList(settings, 'initial-advertise-peer-urls');
  return members.size > 0 ? members : members.set(settingText(settings, 'name'), own);
}

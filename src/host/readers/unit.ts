/** Reads etcd from the files of a systemd unit. Source: systemd.unit(5), systemd.service(5), systemd.exec(5). */
import { basename, posix } from 'node:path';
import { isFile } from '../../base/fs/directory.ts';
import { ToolError } from '../../errors.ts';
import { dataDirOf, HOLD_DROP_IN, type Host, localPathIn, type Service, shownPathOf } from '../host.ts';
import { findProgram, isWrapperScript } from '../program.ts';
import { linkAt, type Root } from '../root.ts';
import { readLaunch, startsMember } from '../settings/launch.ts';
import { apiServerOf } from './static-pod.ts';
import { parseCommand, parseVariables, readServiceSection, wordsOf } from './unit-syntax.ts';

/** In the order of their precedence. */
const DIRECTORIES = ['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map(
  (at) => `${at}/systemd/system`,
);
const MAIN_UNIT = 'etcd.service';
/** The commands that run between an edit and the next start of etcd. */
const HOOKS = ['ExecCondition', 'ExecStartPre'];
/** Programs that write the content of no file. */
const INERT_PROGRAMS = ['mkdir', 'chown', 'chgrp', 'chmod', 'sleep', 'test', 'mountpoint'];
/** Programs that run their arguments with another priority or on other cores. */
const WRAPPERS = ['nice', 'ionice', 'chrt', 'taskset', 'numactl'];
/** The start and the end of a line for a shell that have no effect on the settings. */
const SHELL_START = /^\s*(?:GO[A-Z]+=\S+\s+)*(?:exec\s+)?/;
const REDIRECTIONS = /(?:\s+[12&]?>>?\s*(?:&[12]|[\w./-]+))*\s*$/;
const SHELL_SYNTAX = /[$`;&|<>(){}~#\n]/;

/** Returns whether a word names the program etcd, as in `/opt/bin/etcd-3.6`. */
export const isEtcdProgram = (word: string): boolean => /^etcd(?:-v?[\d.]+)?$/.test(basename(word));

/** Returns the links by which one unit wants another, also those that a stop has hidden. */
function listWantLinks(root: Root): string[] {
  const [own] = DIRECTORIES as [string];
  return root
    .list(own)
    .filter((name) => name.endsWith('.wants'))
    .map((name) => root.resolve(`${own}/${name}`))
    .flatMap((directory) => root.list(directory).map((name) => `${directory}/${name}`));
}

/** Returns the names of the units that another one wants. */
export const listEnabledUnits = (root: Root): string[] =>
  listWantLinks(root).map((path) => basename(shownPathOf(path)));

/** Returns the links that start a unit at a boot, or with `isHidden` those that a stop has hidden. */
export const listBootLinks = (root: Root, unit: string, { isHidden = false } = {}): string[] =>
  listWantLinks(root).filter(
    (path) => basename(shownPathOf(path)) === `${unit}.service` && isHidden === (shownPathOf(path) !== path),
  );

/** Returns the units that start a member, and whether each is enabled. */
export function readUnits(root: Root): Array<Host & { isEnabled: boolean }> {
  const names = DIRECTORIES.flatMap((directory) => root.list(directory)).filter((name) =>
    /^etcd[^@]*\.service$/.test(name),
  );
  const wanted = listEnabledUnits(root);
  const instances = wanted.filter((name) => /^etcd[^@]*@.+\.service$/.test(name));
  const aliases = aliasesOf(root);
  const unitOf = (name: string): string => aliases.get(name) ?? name;
  const hosts = [...new Set([...names.map(unitOf), ...instances])]
    .sort((a, b) => a.length - b.length)
    .flatMap((name) => {
      const host = readUnit(root, name);
      return host ? { ...host, isEnabled: wanted.map(unitOf).includes(name) } : [];
    });
  // A copy of a unit file is not a second installation.
  const ranked = hosts.toSorted((a, b) => Number(b.isEnabled) - Number(a.isEnabled));
  const isCopyOf = (copy: (typeof hosts)[number], unit: typeof copy): boolean =>
    dataDirOf(copy) === dataDirOf(unit) &&
    (unit.isEnabled !== copy.isEnabled || root.read(copy.source) === root.read(unit.source));
  return ranked.filter((host, at) => !ranked.slice(0, at).some((unit) => isCopyOf(host, unit)));
}

/** Returns the unit for each alias, which is a link to the file of another unit. Debian has `etcd2.service`. */
function aliasesOf(root: Root): Map<string, string> {
  const paths = new Map(
    DIRECTORIES.toReversed()
      .map((one) => root.resolve(one))
      .flatMap((directory) => root.list(directory).map((name) => [name, `${directory}/${name}`] as const)),
  );
  return new Map(
    [...paths].flatMap(([name, path]) => {
      const target = basename(linkAt(path) ?? name);
      return target !== name && paths.has(target) && !target.includes('@.') ? [[name, target] as const] : [];
    }),
  );
}

interface UnitCommand {
  /** Path of the unit file. */
  source: string;
  words: string[];
  /** Reads the variables, whose files may need more permissions than the unit. */
  readVariables(): Pick<UnitVariables, 'environment' | 'sources'>;
}

/** Returns undefined if the unit does not exist or has no command. */
export function readUnitCommand(root: Root, name: string): UnitCommand | undefined {
  const paths = filesOf(root, name);
  const { directives } = readServiceSection(root, name, paths);
  const words = wordsOf(directives.get('ExecStart')?.at(-1) ?? '');
  if (words.length === 0) return undefined;
  return { source: paths[0]!, words, readVariables: () => variablesOf(root, directives) };
}

interface UnitVariables {
  environment: Record<string, string>;
  /** The environment file of each variable that comes from one. */
  sources: Map<string, string>;
  /** The environment files that exist. */
  paths: string[];
  /** The required ones that do not exist. */
  missingPaths: string[];
}

function variablesOf(root: Root, directives: ReadonlyMap<string, string[]>): UnitVariables {
  const [stateDirectory] = wordsOf(directives.get('StateDirectory')?.at(-1) ?? '');
  const environment = Object.fromEntries([
    ...(stateDirectory === undefined ? [] : [['STATE_DIRECTORY', `/var/lib/${stateDirectory}`]]),
    ...(directives.get('Environment') ?? []).flatMap(wordsOf).map((word) => word.split(/=(.*)/s, 2)),
  ]) as Record<string, string>;
  const found: UnitVariables = { environment, sources: new Map(), paths: [], missingPaths: [] };
  for (const listed of (directives.get('EnvironmentFile') ?? []).flatMap((one) => expandGlob(root, one))) {
    const path = root.resolve(listed.replace(/^-/, ''));
    const bytes = root.readBytes(path);
    if (bytes) found.paths.push(path);
    else if (!listed.startsWith('-')) found.missingPaths.push(path);
    for (const [key, value] of bytes ? parseVariables(bytes) : []) {
      environment[key] = value;
      found.sources.set(key, path);
    }
  }
  for (const word of (directives.get('UnsetEnvironment') ?? []).flatMap(wordsOf)) {
    const [key = '', value = environment[key]] = word.split(/=(.*)/s, 2);
    if (environment[key] === value) delete environment[key];
  }
  return found;
}

/** Returns whether `etcd.service` is masked, so that systemd refuses to start it. */
export const isUnitMasked = (root: Root): boolean =>
  DIRECTORIES.some((directory) => linkAt(`${root.resolve(directory)}/${MAIN_UNIT}`) === '/dev/null');

/** Returns the program through which `etcd.service` starts etcd, such as docker, if that unit exists. */
export function launcherOfUnit(root: Root): { source: string; program: string } | undefined {
  const unit = readUnitCommand(root, MAIN_UNIT);
  return !unit || isEtcdProgram(unit.words[0]!)
    ? undefined
    : { source: unit.source, program: basename(unit.words[0]!) };
}

function readUnit(root: Root, name: string): Host | undefined {
  const paths = filesOf(root, name);
  const { directives, unknown } = readServiceSection(root, name, paths);
  const last = (key: string): string | undefined => directives.get(key)?.at(-1);
  // systemd copies each credential to a directory that exists only while the unit runs.
  const credentials = new Map(
    (directives.get('LoadCredential') ?? []).map((one) => one.split(/:(.*)/, 2) as [string, string]),
  );
  const withCredentials = (text: string): string =>
    text.replaceAll(
      /(?:%d|\$\{CREDENTIALS_DIRECTORY\}|\/run\/credentials\/[\w@.-]+)\/([\w.-]+)/g,
      (whole, id: string) => credentials.get(id) ?? whole,
    );
  const [stateDirectory] = wordsOf(last('StateDirectory') ?? '');
  directives.set('Environment', (directives.get('Environment') ?? []).map(withCredentials));
  const { environment, missingPaths, paths: variablePaths } = variablesOf(root, directives);
  const errors = missingPaths.map((path) => `the EnvironmentFile ${path} is missing`);
  const dropIn = paths.find((path) => basename(path) === HOLD_DROP_IN);
  const files: Service['files'] = [
    ...paths.filter((path) => path !== dropIn).map((path) => ({ path, form: 'unit' as const })),
    ...variablePaths.map((path) => ({ path, form: 'variables' as const })),
  ];
  const { command, isPlain } = findEtcdCommand(
    parseCommand(withCredentials(last('ExecStart') ?? ''), environment),
  );
  const [program, ...args] = command;
  if (program === undefined || !startsMember(args)) return undefined;
  if (directives.get('ExecStart')!.length > 1 && last('Type') !== 'oneshot')
    errors.push('systemd refuses a second ExecStart, unless an empty ExecStart= comes before it');

  const binds = (directives.get('BindPaths') ?? []).flatMap(wordsOf).map((word) => {
    const [outside = '', inside = outside] = word.replace(/^-/, '').split(':');
    return { inside, outside };
  });
  const mounts = binds.length > 0 ? [{ inside: '/', outside: '/' }, ...binds] : [];
  const view = { root, workingDirectory: last('WorkingDirectory')?.replace(/^-/, '') ?? '/', mounts };
  const settings = readLaunch({ args, environment }, (file) => localPathIn(view, file));
  const [caFile, certFile, keyFile] = ['CACERT', 'CERT', 'KEY']
    .map((part) => environment[`ETCDCTL_${part}`])
    .map((path) => path && localPathIn(view, path));
  const groups = (directives.get('SupplementaryGroups') ?? []).flatMap(wordsOf);
  // A command with + or ! runs as root.
  const bypassesModes =
    /CAP_DAC_/.test(directives.get('AmbientCapabilities')?.join() ?? '') ||
    /^[-@:]*[+!]/.test(last('ExecStart') ?? '');
  const isPreparedAsRoot = (line: string): boolean =>
    /^[-@:]*[+!]/.test(line) || /^(?:true|yes|on|1)$/.test(last('PermissionsStartOnly') ?? '');
  const setsOwner = (directives.get('ExecStartPre') ?? []).some(
    (line) => isPreparedAsRoot(line) && /\bchown\b/.test(line),
  );
  const writesSettings = (directives.get('EnvironmentFile') ?? []).some(
    (listed) => last('ExecStartPre') && /^-?(?:\/var)?\/run\//.test(listed),
  );
  const programPath = findProgram(root, program);
  const obstacles = [
    [last('RootDirectory') ?? last('RootImage'), 'gives etcd a root of its own'],
    [last('NetworkNamespacePath'), 'gives etcd a network of its own'],
    [unknown, `uses ${unknown}, which etcdkit does not expand`],
    [
      /\bETCD_/.test(directives.get('PassEnvironment')?.join(' ') ?? ''),
      'passes settings of systemd to etcd',
    ],
    [writesSettings, 'writes settings of etcd at each start'],
    [!isPlain, 'starts etcd through a shell'],
    [programPath !== undefined && isWrapperScript(programPath), `starts etcd through the script ${program}`],
  ] as const;
  const unit = name.replace(/\.service$/, '');
  const hiddenLinks = listBootLinks(root, unit, { isHidden: true });
  return {
    kind: 'systemd',
    root,
    source: paths[0]!,
    settings: { ...settings, errors: [...errors, ...settings.errors] },
    view,
    version: { program },
    unresolved: obstacles.find(([isFound]) => isFound)?.[1],
    account:
      last('User') === undefined || bypassesModes || setsOwner
        ? undefined
        : root.account(last('User')!, last('Group'), groups),
    credentialFiles: [...credentials.values()].flatMap((path) => (path ? localPathIn(view, path) : [])),
    stateDirectory: stateDirectory && root.resolve(`/var/lib/${stateDirectory}`),
    clients: [
      ...(certFile && keyFile ? [{ caFile, certFile, keyFile }] : []),
      ...(apiServerOf(root)?.clients ?? []),
    ],
    service: {
      control: {
        kind: 'unit',
        unit,
        ...(dropIn && { dropIn }),
        ...(hiddenLinks.length > 0 && { hiddenLinks }),
      },
      files,
      override: overrideOf(directives),
    },
    log: { unit },
  };
}

/** Returns a directive that can change the settings after they were read here. It quotes no argument, which may be a secret. */
function overrideOf(directives: ReadonlyMap<string, string[]>): string | undefined {
  if (directives.get('UnsetEnvironment')?.some((line) => line.includes('ETCD_'))) return 'UnsetEnvironment';
  const programOf = (line: string): string => basename(wordsOf(line.replace(/^[-@:+!]+/, ''))[0] ?? '');
  return HOOKS.find((hook) =>
    directives.get(hook)?.some((line) => !INERT_PROGRAMS.includes(programOf(line))),
  );
}

/** Expands a `*` in the name of an EnvironmentFile. */
function expandGlob(root: Root, listed: string): string[] {
  const [start, end] = basename(listed).split('*') as [string, string?];
  if (end === undefined) return [listed];
  const directory = posix.dirname(listed.replace(/^-/, ''));
  const names = root
    .list(directory)
    .filter((name) => name.startsWith(start) && name.endsWith(end) && !name.startsWith('.'));
  return names.sort().map((name) => `${directory}/${name}`);
}

/** Returns the unit file and its drop-ins, in the order in which they apply. A masked unit has none. */
function filesOf(root: Root, name: string): string[] {
  const first = (file: string, within = ''): string | undefined => {
    const directory = DIRECTORIES.map((one) => posix.join(one, within)).find((one) =>
      root.list(one).includes(file),
    );
    return directory && root.resolve(`${directory}/${file}`);
  };
  const template = name.replace(/@.+\./, '@.');
  const unit = first(name) ?? first(template);
  if (unit === undefined || !isFile(unit)) return [];
  const aliases = [...aliasesOf(root)].flatMap(([alias, target]) => (target === name ? alias : []));
  // `etcd-.service.d` applies to every unit whose name begins with `etcd-`.
  const prefixes = [...name.matchAll(/(?<!@.*)-/g)].map(({ index }) => `${name.slice(0, index + 1)}.service`);
  const folders = [name, template, ...prefixes.toReversed(), ...aliases, 'service'].map((one) => `${one}.d`);
  const dropIns = new Set(
    DIRECTORIES.flatMap((directory) => folders.flatMap((one) => root.list(`${directory}/${one}`))),
  );
  const sorted = [...dropIns].filter((file) => file.endsWith('.conf')).sort();
  return [unit, ...sorted.map((file) => folders.flatMap((one) => first(file, one) ?? [])[0]!).filter(isFile)];
}

/** Returns the words of each `ExecStart` of a unit. Variables are empty if this user may not read their files. */
export function readStartCommands(root: Root, name: string): string[][] {
  const { directives } = readServiceSection(root, name, filesOf(root, name));
  const lines = directives.get('ExecStart') ?? [];
  let environment: Record<string, string> = {};
  try {
    ({ environment } = variablesOf(root, directives));
  } catch (error) {
    if (!(error instanceof ToolError) || error.code !== 'io.permission') throw error;
  }
  return lines.map((line) => parseCommand(line, environment));
}

/**
 * Returns etcd and its arguments, or nothing if the words start another program. `isPlain` is false if a shell may change
 * the arguments, the variables or the directory.
 */
export function findEtcdCommand(words: readonly string[]): { command: string[]; isPlain: boolean } {
  const isShell = /^(?:ba)?sh$/.test(basename(words[0] ?? '')) && words[1] === '-c';
  const script = isShell ? (words[2] ?? '').replace(SHELL_START, '').replace(REDIRECTIONS, '') : '';
  const command = isShell ? wordsOf(script) : words;
  // The arguments of other programs, such as docker, are not those of etcd.
  const isWrapped = WRAPPERS.includes(basename(command[0] ?? ''));
  const at = command.findIndex((word, index) => (isShell || isWrapped || index === 0) && isEtcdProgram(word));
  const isPlain = (at === 0 || isWrapped) && !SHELL_SYNTAX.test(script);
  return { command: at < 0 ? [] : command.slice(at), isPlain };
}

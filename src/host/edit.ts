/**
 * Plans changes to the files that hold the settings of etcd. Each change is derived from the text that its file has now. If
 * any setting cannot be changed with certainty, nothing is changed.
 */
import { basename } from 'node:path';
import { firstDocumentOf } from '../format/yaml.ts';
import { type Host, isPackagedUnit, isRancher, type Service } from './host.ts';
import { type ServeFlag, variableOf } from './settings/flags.ts';

export type SettingChanges = ReadonlyMap<ServeFlag, string>;

/** The whole text of each file, by its path. */
export type FileTexts = Map<string, string>;

interface Change {
  name: ServeFlag;
  value: string;
}

/** Returns the text of a file, with the earlier changes. */
type Read = (path: string) => string;
type Edit = readonly [path: string, text: string] | undefined;

/** Values that need no quoting in YAML and in a unit. */
const PLAIN_VALUE = /^[\w=,:/.[\]-]+$/;
const DROP_IN = 'zz-etcdkit.conf';

/** Returns the new texts of the files that change, or undefined if the operator must edit them. `readText` returns the current text of a file. */
export function editSettings(
  host: Host,
  changes: SettingChanges,
  readText: Read = (path) => host.root.read(path) ?? '',
): FileTexts | undefined {
  const { service, settings } = host;
  // With an error, a setting can be both a flag and a variable.
  if (!service?.files.length || isRancher(host) || settings.errors.length > 0) return undefined;
  const texts: FileTexts = new Map();
  const read: Read = (path) => texts.get(path) ?? readText(path);
  for (const [name, value] of changes) {
    if (settings.values.get(name)?.text === value) continue;
    const edit = PLAIN_VALUE.test(value) ? editSetting(host, { name, value }, read) : undefined;
    if (!edit) return undefined;
    texts.set(...edit);
  }
  return texts;
}

function editSetting(host: Host, change: Change, read: Read): Edit {
  const { file, flags, values } = host.settings;
  const { files } = host.service!;
  if (file !== undefined) return editKey(file, change, read);
  if (flags.has(change.name)) return editFlag(files, { ...change, old: flags.get(change.name)! }, read);
  if (files[0]!.form !== 'manifest') return editVariable(host, change, read);
  return values.has(change.name) ? undefined : addPodFlag(host, change, read);
}

/** Replaces the only use of a flag. A second use can be that of another container, or the one that counts. */
function editFlag(files: Service['files'], { name, value, old }: Change & { old: string }, read: Read): Edit {
  const use = new RegExp(`(?<!^\\s*#.*)--${name}(?:=| +)(["']?)${RegExp.escape(old)}\\1(?=["'\\s]|$)`, 'gm');
  const holders = files.flatMap(({ path }) => Array.from(read(path).matchAll(use), () => path));
  const [path] = holders;
  return holders.length === 1 ? [path!, read(path!).replace(use, `--${name}=${value}`)] : undefined;
}

/** Adds a line below that of a flag which only etcd's container has. */
function addPodFlag({ source: path, settings }: Host, { name, value }: Change, read: Read): Edit {
  const text = read(path);
  const anchor = [...settings.flags.keys()]
    .map((flag) => `--${flag}=`)
    .find((one) => text.split(one).length === 2);
  const line = new RegExp(`^( *- +)["']?${anchor}.*$`, 'm');
  return anchor && line.test(text) ? [path, text.replace(line, `$&\n$1--${name}=${value}`)] : undefined;
}

/** Appends an assignment, because the last one wins. An environment file overrides all units. */
function editVariable({ service, root }: Host, { name, value }: Change, read: Read): Edit {
  const assignment = `${variableOf(name)}=${value}`;
  const last = service!.files.at(-1)!;
  if (last.form === 'variables') {
    const earlier = new RegExp(`^${variableOf(name)}=(["']?)[^\\s"'\\\\]*\\1(?:\\n|$)`, 'gm');
    return [last.path, withLine(read(last.path).replace(earlier, ''), assignment)];
  }
  const dropIn = root.resolve(`/etc/systemd/system/${basename(service!.files[0]!.path)}.d/${DROP_IN}`);
  const path = isPackagedUnit(last.path) ? dropIn : last.path;
  return [path, withLine(read(path), `[Service]\nEnvironment=${assignment}`)];
}

function editKey(path: string, { name, value }: Change, read: Read): Edit {
  const text = read(path);
  const line = new RegExp(`^${name}: +[^\\s>|].*\\n(?![ \\t]+[^\\s#])`, 'm');
  const rest = withLine(text, '').replace(line, '');
  const firstKey = text.split('\n').find((one) => !/^\s*(?:#|---|$)/.test(one)) ?? name;
  // etcd also reads the key in quotes and in capitals, and ignores a line after the first document.
  const isStillSet = new RegExp(`^["']?${name}["']? *:`, 'im').test(rest);
  const isPlain = /^["'\w]/.test(firstKey) && firstDocumentOf(text) === text;
  return isPlain && !isStillSet ? [path, withLine(rest, `${name}: ${value}`)] : undefined;
}

const withLine = (text: string, line: string): string => `${`${text.trimEnd()}\n${line}`.trim()}\n`;

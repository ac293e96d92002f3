/**
 * Builds the commands that change settings of a stopped etcd. Each command is derived from the text that its file has
 * now. If any setting cannot be changed with certainty, there are no commands at all.
 */
import { argument, sh, type ShellText } from '../bytes/text/shell.ts';
import { firstDocumentOf } from '../format/yaml.ts';
import { type Host, isRancher, type Service } from './host.ts';
import { type ServeFlag, variableOf } from './settings/flags.ts';
import type { EtcdSettings } from './settings/launch.ts';

/** New values by flag name. Undefined removes a setting. */
export type SettingChanges = ReadonlyMap<ServeFlag, string | undefined>;

type TextFile = Service['files'][number] & { text: string };

/** Values that need no quoting in YAML, in a unit and in sed. */
const PLAIN_VALUE = /^[\w=,:/.[\]-]+$/;

/** Returns the commands, or undefined if the operator must edit the files. */
export function editCommands(host: Host, changes: SettingChanges): ShellText[] | undefined {
  const { service, root, settings } = host;
  // With an error, a setting can be both a flag and a variable.
  if (!service || isRancher(host) || settings.errors.length > 0) return undefined;
  const files = service.files.map((file) => ({
    ...file,
    text: (root.read(file.path) ?? '').replaceAll(/^\s*#.*$/gm, ''),
  }));
  const commands: ShellText[] = [];
  // A new flag of a pod is placed beside an old one, so removals come last.
  for (const [name, value] of [...changes].sort(
    ([, a], [, b]) => Number(a === undefined) - Number(b === undefined),
  )) {
    const isFlag = settings.flags.has(name) && !settings.file;
    const old = isFlag ? settings.flags.get(name) : settings.values.get(name)?.text;
    if (old === value) continue;
    // An earlier use would take the place of the changed one.
    if (isFlag && settings.replacedFlags?.some(([one]) => one === name)) return undefined;
    if (value !== undefined && !PLAIN_VALUE.test(value)) return undefined;
    // A newline would end the command of sed.
    if (isFlag && old?.includes('\n')) return undefined;
    const found = isFlag
      ? changeFlag(files, { name, old: old!, value })
      : settings.file
        ? changeKey(host, name, value)
        : changeOther(files, settings, { name, old, value });
    if (found.length === 0) return undefined;
    commands.push(...found);
  }
  return commands;
}

interface Change {
  name: ServeFlag;
  old: string | undefined;
  value: string | undefined;
}

const sed = (script: string, file: Pick<TextFile, 'stoppedPath'>): ShellText =>
  sh`sed -i ${argument(script)} ${argument(file.stoppedPath)}`;

const append = (line: string, file: Pick<TextFile, 'stoppedPath'>): ShellText =>
  sh`printf '\\n%s\\n' ${argument(line)} >> ${argument(file.stoppedPath)}`;

const literal = (text: string): string => text.replaceAll(/[[\]*^$\\#]/g, '\\$&');

function changeFlag(files: readonly TextFile[], { name, old, value }: Change): ShellText[] {
  const forms = ['=', ' '].flatMap((gap) =>
    ['', '"', "'"].map((quote) => `--${name}${gap}${quote}${old}${quote}`),
  );
  return files.flatMap((file) => {
    const words = [...forms, ...(old === 'true' ? [`--${name}`] : [])];
    const [written, other] = words.filter((word) =>
      file.text
        .split(word)
        .slice(1)
        .some((rest) => /^(?:["'\s]|$)/.test(rest)),
    );
    // A second use can be that of another container, or the one that counts.
    const isRepeated = other !== undefined && other !== `--${name}`;
    if (
      written === undefined ||
      isRepeated ||
      (file.form === 'manifest' && file.text.split(written).length > 2)
    )
      return [];
    if (value !== undefined) return sed(`s#${literal(written)}#--${name}=${value}#`, file);
    if (file.form !== 'manifest') return sed(`s#${literal(written)}##`, file);
    return isListItem(file, written) ? sed(`\\#${literal(written)}#d`, file) : [];
  });
}

/** Returns whether a word is the only item of its line in a YAML list. */
const isListItem = ({ text }: TextFile, word: string): boolean =>
  text.split('\n').some((line) => /^\s*- +(["']?)(.*?)\1\s*$/.exec(line)?.[2] === word);

function changeKey({ root, settings }: Host, name: ServeFlag, value: string | undefined): ShellText[] {
  const file = { stoppedPath: settings.file! };
  const text = root.read(settings.file!) ?? '';
  const isOneLine = new RegExp(`^${name}: +[^\\s>|].*\\n(?![ \\t]+[^\\s#])`, 'm').test(`${text}\n`);
  const isUnindentedBlock = /^["'\w]/.test(
    text.split('\n').find((line) => !/^\s*(?:#|---|$)/.test(line)) ?? name,
  );
  // etcd also reads the key in quotes and in capitals.
  const useCount = text.match(new RegExp(`^["']?${name}["']? *:`, 'gim'))?.length ?? 0;
  if (useCount > 1) return [];
  // A line at the end of the file would be outside of the first document.
  if (!isUnindentedBlock || firstDocumentOf(text) !== text || (settings.values.has(name) && !isOneLine))
    return [];
  return [sed(`/^${name}:/d`, file), ...(value === undefined ? [] : [append(`${name}: ${value}`, file)])];
}

/** Changes a variable, or adds a setting. */
function changeOther(
  files: readonly TextFile[],
  { flags }: EtcdSettings,
  { name, old, value }: Change,
): ShellText[] {
  const last = files.at(-1)!;
  const variable = variableOf(name);
  if (last.form === 'manifest') {
    // Only a flag of etcd that occurs once cannot be in another container of the pod.
    const anchor = ['data-dir', 'name']
      .filter((flag) => flags.has(flag) && last.text.split(`--${flag}`).length === 2)
      .map((flag) => `--${flag}=`)
      .find((start) => new RegExp(`^\\s*- +["']?${start}`, 'm').test(last.text));
    if (old !== undefined || anchor === undefined || last.text.includes(variable)) return [];
    return [sed(`s#^\\( *- *\\).*${anchor}.*#&\\n\\1--${name}=${value}#`, last)];
  }
  // The last assignment wins, and etcd ignores an empty variable.
  const line = `${variable}=${value ?? ''}`;
  return [
    append(last.form === 'unit' ? '[Service]' : line, last),
    ...(last.form === 'unit' ? [append(`Environment=${line}`, last)] : []),
  ];
}

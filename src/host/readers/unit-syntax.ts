/** The grammar of systemd's files. Source: systemd.syntax(7), "Specifiers" in systemd.unit(5), and systemd.exec(5). */
import { hostname } from 'node:os';
import type { Root } from '../root.ts';

const WORD = /(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.?|[^\s"'\\])+/gs;
/** A name, the quoted parts at the start of its value, and the rest, in which quotes and `#` are ordinary text. */
const ASSIGNMENT =
  /^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*((?:(?:"(?:[^"\\]|\\.)*"|'[^']*')[ \t]*)*)((?:[^\n\\]|\\.)*)/gms;
/** The directives from which the settings of etcd come. */
const SETTING_DIRECTIVES = [
  'ExecStart',
  'Environment',
  'EnvironmentFile',
  'WorkingDirectory',
  'StateDirectory',
];
/** A specifier, or an escape as in C. Each alternative takes both characters, so that `%%m` and `\\n` are neither. */
const SPECIAL = /%(.)|\\([^%])/g;
const C_ESCAPE = /[abfnrstvxuU0-7]/;
/** `readUnit` replaces the directory of credentials. */
const CREDENTIALS = 'd';

/** The specifiers that are the same for every unit of the system's manager. */
const FIXED_SPECIFIERS = {
  C: '/var/cache',
  D: '/usr/share',
  E: '/etc',
  g: 'root',
  G: '0',
  h: '/root',
  L: '/var/log',
  S: '/var/lib',
  t: '/run',
  u: 'root',
  U: '0',
  '%': '%',
};

export interface UnitSection {
  /** The values of each directive. An empty value has dropped the earlier ones. */
  directives: Map<string, string[]>;
  /** A piece of syntax in the settings whose meaning is not known here, such as `%b`. */
  unknown: string | undefined;
}

/** Reads the section `Service` from a unit file and its drop-ins. */
export function readServiceSection(root: Root, name: string, paths: readonly string[]): UnitSection {
  const specifiers = specifiersOf(root, name);
  const written = new Map<string, string[]>();
  for (const path of paths) {
    let section = '';
    for (const line of listLines(root.read(path)!)) {
      if (line.startsWith('[')) section = line;
      const [, key, value] = /^(\w+)\s*=\s*(.*)$/s.exec(line) ?? [];
      if (key === undefined || section !== '[Service]') continue;
      if (value === '' || !written.has(key)) written.set(key, []);
      if (value !== '') written.get(key)!.push(value!);
    }
  }
  const isUnknown = ([, letter, escaped]: RegExpExecArray): boolean =>
    letter === undefined
      ? C_ESCAPE.test(escaped!)
      : /[a-z\d]/i.test(letter) && letter !== CREDENTIALS && specifiers[letter] === undefined;
  const settings = SETTING_DIRECTIVES.flatMap((key) => written.get(key) ?? []).join('\n');
  const expand = (value: string): string =>
    value.replaceAll(/%(.)/g, (whole, letter: string) => specifiers[letter] ?? whole);
  return {
    directives: new Map([...written].map(([key, values]) => [key, values.map(expand)])),
    unknown: [...settings.matchAll(SPECIAL)].find(isUnknown)?.[0],
  };
}

/** Joins continued lines. A comment does not end one, but a blank line does. */
function listLines(text: string): string[] {
  const lines = [''];
  for (const line of text.split(/\r\n?|\n/)) {
    if (/^\s*[#;]/.test(line)) continue;
    const isContinued = line.replaceAll('\\\\', '').endsWith('\\');
    lines[lines.length - 1] += isContinued ? `${line.slice(0, -1)} ` : line;
    if (!isContinued) lines.push('');
  }
  return lines.map((line) => line.trim());
}

function specifiersOf(root: Root, name: string): Record<string, string | undefined> {
  const stem = name.replace(/\.service$/, '');
  const [prefix = stem, instance = ''] = stem.split('@');
  const host = (root.path === '/' ? undefined : root.read('/etc/hostname')?.trim()) ?? hostname();
  return {
    ...FIXED_SPECIFIERS,
    H: host,
    l: host.split('.')[0],
    m: /^[\da-f]{32}$/m.exec(root.read('/etc/machine-id') ?? '')?.[0],
    n: name,
    N: stem,
    p: prefix,
    j: prefix.split('-').at(-1),
    i: instance,
    I: instance.replaceAll('-', '/'),
  };
}

/** Returns the assignments of an EnvironmentFile. systemd takes a byte-order mark as a part of the first name, and ignores that line. */
export function parseVariables(bytes: Buffer): Array<[name: string, value: string]> {
  const matches = bytes.toString().replaceAll('\r', '\n').matchAll(ASSIGNMENT);
  return [...matches].map(([, name, quoted, rest]) => [
    name!,
    wordsOf(quoted!).join('') + rest!.replaceAll(/\\\n|\\(.)/g, '$1').trim(),
  ]);
}

const unquote = (word: string): string =>
  word.replaceAll(
    /"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)/gs,
    (_, double?: string, single?: string, escaped?: string) =>
      double?.replaceAll(/\\\n|\\(["\\$`])/g, '$1') ?? single ?? escaped!,
  );

/** Splits a value at white space, and removes the quotes. */
export const wordsOf = (text: string): string[] => (text.match(WORD) ?? []).map(unquote);

/** Replaces the variables in the words of a command. `$NAME` can become several words, and `${NAME}` cannot. */
export function expandWords(
  words: readonly string[],
  environment: Readonly<Record<string, string>>,
): string[] {
  return words.flatMap((word) => {
    const name = /^\$(\w+)$/.exec(word)?.[1];
    if (name !== undefined) return wordsOf(environment[name] ?? '');
    return word.replaceAll(/\$\$|\$\{(\w+)\}/g, (_, inner?: string) =>
      inner === undefined ? '$' : (environment[inner] ?? ''),
    );
  });
}

/** Returns the words of an `Exec` line. The prefix `@` makes the second word a name, and `:` leaves variables alone. */
export function parseCommand(line: string, environment: Readonly<Record<string, string>>): string[] {
  const [prefix] = /^[-@:+!]*/.exec(line)!;
  const words = wordsOf(line.slice(prefix.length)).toSpliced(1, prefix.includes('@') ? 1 : 0);
  return prefix.includes(':') ? words : expandWords(words, environment);
}

/**
 * Reads the two files of the AWS CLI. Source: Python's `configparser.RawConfigParser`, and botocore's `configloader.py`.
 *
 * Differs from the AWS CLI: a byte-order mark and a comment after a value are dropped, and nested names have no case either.
 */
import { join } from 'node:path';
import { readTextFile } from '../../base/fs/small-file.ts';
import { ToolError } from '../../errors.ts';
import type * as Sdk from './sdk.ts';

/** Values by their name in lower case. A nested one has a name such as `s3.addressing_style`. */
export type Section = Record<string, string>;

interface Option {
  /** The value, and then its continuation lines. */
  lines: string[];
  lineNumber: number;
  indent: number;
}

/** The section whose values all others inherit. */
const INHERITED = 'DEFAULT';
const CONFIG_SECTION = /^(profile|services|sso-session)\s+(?:"([^"]*)"|'([^']*)'|([^\s"']+))\s*$/;

/**
 * Returns the sections of both files by names such as `profile.default`, and makes the SDK use them for credentials.
 * Throws `s3.failed` for a file that the AWS CLI rejects.
 */
export function loadProfiles(sdk: typeof Sdk): Map<string, Section> {
  const home = sdk.getHomeDir();
  const configPath = process.env['AWS_CONFIG_FILE'] || join(home, '.aws/config');
  const credentialsPath = process.env['AWS_SHARED_CREDENTIALS_FILE'] || join(home, '.aws/credentials');
  const expandHome = (path: string): string => (path.startsWith('~/') ? join(home, path.slice(2)) : path);

  const sections = new Map<string, Section>();
  for (const [title, values] of readSections(expandHome(expandVariables(configPath)))) {
    const [, kind, ...names] = CONFIG_SECTION.exec(title === 'default' ? 'profile default' : title) ?? [];
    if (kind !== undefined) sections.set(`${kind}.${names.join('')}`, values);
  }
  for (const [name, values] of readSections(expandHome(expandVariables(credentialsPath))))
    sections.set(`profile.${name}`, { ...sections.get(`profile.${name}`), ...values });

  // The SDK has another grammar, and expands `~` for only some of its reads.
  const texts = new Map([
    [credentialsPath, ''],
    [configPath, formatForSdk(sections)],
  ]);
  for (const [path, text] of texts)
    for (const spelling of [path, expandHome(path)])
      sdk.externalDataInterceptor.interceptFile(spelling, text);
  return sections;
}

const expandVariables = (path: string): string =>
  path.replaceAll(/\$(\w+)|\$\{(\w+)\}/g, (whole, a?: string, b?: string) => process.env[a ?? b!] ?? whole);

function formatForSdk(sections: ReadonlyMap<string, Section>): string {
  const lines: string[] = [];
  for (const [title, values] of sections) {
    lines.push(`[${title}]`);
    for (const [name, value] of Object.entries(values)) lines.push(`${name} = ${value}`);
  }
  return lines.join('\n');
}

/** A missing or unreadable file has no sections, as in the AWS CLI. */
function readSections(path: string): Map<string, Section> {
  let text = '';
  try {
    text = readTextFile(path);
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'usage') throw error;
  }
  const parsed = parseOptions(text, path);
  const inherited = parsed.get(INHERITED) ?? [];
  parsed.delete(INHERITED);
  const sections = new Map<string, Section>();
  for (const [title, options] of parsed)
    sections.set(title, toSection(new Map([...inherited, ...options]), path));
  return sections;
}

function parseOptions(text: string, path: string): Map<string, Map<string, Option>> {
  const sections = new Map<string, Map<string, Option>>();
  let section: Map<string, Option> | undefined;
  let option: Option | undefined;
  for (const [index, written] of text.split(/\r\n?|\n/).entries()) {
    const line = written.trim();
    if (/^(?:[#;]|$)/.test(line)) continue;
    const lineNumber = index + 1;
    const indent = written.search(/\S/);
    if (option && indent > option.indent) {
      option.lines.push(line);
      continue;
    }
    const title = /^\[(.+)\]/.exec(dropComment(line))?.[1];
    if (title !== undefined) {
      if (sections.has(title) && title !== INHERITED)
        throw syntaxError(path, lineNumber, 'repeats a section');
      section = sections.get(title) ?? new Map();
      sections.set(title, section);
      option = undefined;
      continue;
    }
    const separator = line.search(/[=:]/);
    if (!section) throw syntaxError(path, lineNumber, 'comes before the first [section]');
    if (separator < 1) throw syntaxError(path, lineNumber, 'is not NAME = VALUE');
    const name = line.slice(0, separator).trim().toLowerCase();
    if (section.has(name)) throw syntaxError(path, lineNumber, 'repeats a name of its section');
    option = { lines: [line.slice(separator + 1)], lineNumber, indent };
    section.set(name, option);
  }
  return sections;
}

function toSection(options: ReadonlyMap<string, Option>, path: string): Section {
  const values = new Map<string, string>();
  for (const [name, option] of options) {
    const lines = option.lines.map(dropComment);
    if (lines[0] !== '') {
      values.set(name, lines.join(' '));
      continue;
    }
    for (const line of lines.slice(1)) {
      const [, inner, value] = /^(.*?)\s*=\s*(.*)$/.exec(line) ?? [];
      if (inner === undefined) throw syntaxError(path, option.lineNumber, 'has a nested line without =');
      if (value) values.set(`${name}.${inner.toLowerCase()}`, value);
    }
  }
  // botocore prefers this older name, which the SDK does not know.
  const token = values.get('aws_security_token');
  if (token !== undefined) values.set('aws_session_token', token);
  return Object.fromEntries(values);
}

const dropComment = (text: string): string => text.replace(/\s[#;].*/, '').trim();

/** The message quotes nothing, because the line may hold a key. */
function syntaxError(path: string, lineNumber: number, problem: string): ToolError {
  return new ToolError('s3.failed', `cannot read ${path}: line ${lineNumber} ${problem}`, {
    where: { file: path },
    hint: 'correct that line; the AWS CLI rejects it too',
  });
}

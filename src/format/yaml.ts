/**
 * The only import of the YAML library. It follows the specification, but etcd, kubectl, the kubelet and k3s read their
 * files with go-yaml v2, which has other rules for white space and numbers. Reading and writing both follow those rules.
 */
import { CST, Lexer, parse, type ScalarTag, stringify, type Tags, type YAMLError } from 'yaml';
import { type JsonObject, stringifyJson } from './proto/json-ids.ts';

export { parse as parseYaml } from 'yaml';

/** Limit on the characters that are scanned for missing white space. Each insertion restarts the scan. */
const SCAN_LENGTH_MAX = 1 << 20;
const INDENT = ' '.repeat(32);
const MARKERS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];
const CLOSED_QUOTE = /^(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')$/s;
const CONTROL_CHARACTER = /[^\t\n\x85\P{Cc}]/u;

const GO_FLOAT: ScalarTag = {
  tag: 'tag:yaml.org,2002:float',
  default: true,
  test: /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/,
  resolve: Number,
};

/** In YAML 1.1, `yes` and `on` mean true. Unlike that schema, go-yaml reads `e1`, `1:30` and dates as texts. */
const OPTIONS = {
  version: '1.1',
  uniqueKeys: false,
  // A warning would quote the file.
  logLevel: 'error',
  customTags: (tags: Tags): Tags => [
    ...(tags as ScalarTag[]).filter(({ tag, format }) => format !== 'TIME' && !/float|timestamp/.test(tag)),
    GO_FLOAT,
  ],
} as const;

/** Returns the first document of a file. etcd and the kubelet ignore the others. */
export function firstDocumentOf(text: string): string {
  const start = text.search(/^ *[^\s#%-]/m);
  const length = start < 0 ? -1 : text.slice(start + 1).search(/\n(?:---|\.\.\.)(?:\s|$)/);
  return length < 0 ? text : text.slice(0, start + length + 2);
}

const lineStartAt = (text: string, offset: number): number =>
  offset === 0 ? 0 : text.lastIndexOf('\n', offset - 1) + 1;

interface Token {
  type: CST.TokenType | null;
  source: string;
  offset: number;
  /** Whether it lies in brackets or braces. */
  isInFlow: boolean;
}

function* tokensOf(text: string): Generator<Token> {
  let [offset, depth, isScalar] = [0, 0, false];
  for (const source of new Lexer().lex(text)) {
    const type: Token['type'] = isScalar ? 'scalar' : CST.tokenType(source);
    yield { type, source, offset, isInFlow: depth > 0 };
    if (type === 'flow-map-start' || type === 'flow-seq-start') depth++;
    if (type === 'flow-map-end' || type === 'flow-seq-end') depth--;
    if (isScalar || !MARKERS.includes(source)) offset += source.length;
    isScalar = !isScalar && source === CST.SCALAR;
  }
}

/** Returns the first offset at which only the specification needs more white space: before a comment, or in brackets or quotes. */
function findMissingSpace(text: string): number | undefined {
  for (const { type, source, offset } of tokensOf(text)) {
    if (type === 'flow-error-end') return lineStartAt(text, offset);
    if (type === 'comment' && /\S/.test(text[offset - 1] ?? '')) return offset;
    const isQuoted = type === 'single-quoted-scalar' || type === 'double-quoted-scalar';
    if (isQuoted && !CLOSED_QUOTE.test(source))
      return text.indexOf('\n', offset + source.length) + 1 || undefined;
  }
  return undefined;
}

function withMissingSpaces(original: string): string {
  let text = original;
  for (let scannedLength = 0; scannedLength < SCAN_LENGTH_MAX;) {
    const offset = findMissingSpace(text);
    if (offset === undefined) return text;
    text = text.slice(0, offset) + INDENT + text.slice(offset);
    scannedLength += offset + INDENT.length;
  }
  return original;
}

/** Returns the offset of a tab in the indentation. go-yaml rejects it even if the line is blank or a comment. */
function findLeadingTab(text: string): number | undefined {
  // A line that is indented deeper than that of an unquoted value can continue it, and may have tabs.
  let continuationDepth = Infinity;
  for (const { type, source, offset, isInFlow } of tokensOf(text)) {
    if (isInFlow) continue;
    const before = text.slice(lineStartAt(text, offset), offset);
    if (type === 'space') {
      const depth = (before + source).search(/(?<=^ *)\t/);
      if (depth >= 0 && depth < continuationDepth) return offset;
    } else if (type !== 'newline') continuationDepth = type === 'scalar' ? before.search(/\S/) + 1 : Infinity;
  }
  return undefined;
}

/** The value of a file, or why it has none. `fault` quotes nothing, because the file can hold secrets. */
type YamlResult = { value: unknown; fault?: undefined } | { value?: undefined; fault: string };

function faultAt(text: string, offset: number, reason = ''): YamlResult {
  return { fault: `line ${text.slice(0, offset).split('\n').length} is not valid YAML${reason}` };
}

function tryParse(text: string): YamlResult {
  try {
    return { value: parse(text, OPTIONS) };
  } catch (error) {
    // The error of an unknown alias has no position.
    const [offset] = (error as Partial<YAMLError>).pos ?? [];
    return offset === undefined ? { fault: 'it is not valid YAML' } : faultAt(text, offset);
  }
}

/** Parses the first document of a file as go-yaml v2 does. The last of two equal keys wins. */
export function parseGoYaml(file: string): YamlResult {
  const original = firstDocumentOf(file.replaceAll(/\r\n?/g, '\n'));
  const control = original.search(CONTROL_CHARACTER);
  if (control >= 0) return faultAt(original, control, ': it has a control character');
  const text = withMissingSpaces(original);
  const tab = findLeadingTab(text);
  if (tab !== undefined) return faultAt(text, tab, ': it starts with a tab');
  const result = tryParse(text);
  // The original shows the line on which a bracket or a quote was left open.
  return result.fault === undefined ? result : tryParse(original);
}

/** Characters that the library does not escape, although go-yaml reads them as line breaks or rejects them. */
const UNESCAPED = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff\p{Surrogate}]/gu;
/** go-yaml ignores underscores in numbers, and knows more forms of them than either version of YAML. */
const GO_NUMBER = /^[-+]?(?:0x[\da-f]+|0o[0-7]+|0b[-+]?[01]+|(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?)$/i;

/** Strings that go-yaml would misread in the library's own style. It cannot find the indentation before a leading tab. */
const QUOTED_STRING: ScalarTag = {
  tag: 'tag:yaml.org,2002:str',
  default: true,
  identify: (value) =>
    typeof value === 'string' &&
    (value.search(UNESCAPED) >= 0 || /^\s/.test(value) || GO_NUMBER.test(value.replaceAll('_', ''))),
  resolve: (text) => text,
  stringify: ({ value }) => toFlowStyle(value as string),
};

const WRITE_OPTIONS = {
  compat: 'yaml-1.1',
  customTags: (tags: Tags): Tags => [QUOTED_STRING, ...tags],
  sortMapEntries: true,
  aliasDuplicateObjects: false,
  indentSeq: false,
  lineWidth: 0,
  blockQuote: 'literal',
  doubleQuotedAsJSON: true,
} as const;

/** Prints a value as JSON that is also valid YAML. */
function toFlowStyle(value: string | JsonObject): string {
  const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return stringifyJson(value).replaceAll(UNESCAPED, escape);
}

/** Prints an object in the layout of kubectl. go-yaml and parsers of YAML 1.1 and 1.2 read the same values from it. */
export function toYaml(object: JsonObject): string {
  try {
    return stringify(object, WRITE_OPTIONS);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    // The library overflows the stack at several hundred levels, which a custom resource may have.
    return `${toFlowStyle(object)}\n`;
  }
}

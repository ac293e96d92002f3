/**
 * The only import of the YAML library. It follows the specification, but etcd, kubectl, the kubelet and k3s read their
 * files with go-yaml v2, which has other rules for white space and numbers. Reading and writing both follow those rules.
 */
import {
  CST,
  Document,
  Lexer,
  parse,
  parseDocument,
  Parser,
  type Scalar,
  visit,
  type ScalarTag,
  stringify,
  type Tags,
  type YAMLError,
} from 'yaml';
import { withCommas } from '../base/text/humanize.ts';
import { canIndent } from './proto/json-indentation.ts';
import { type JsonObject, type JsonValue, stringifyJson } from './proto/json-ids.ts';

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

/** The library needs about a kilobyte of memory for each token. A line such as `a: b` has five. */
const TOKENS_MAX = 300_000;
/** The library is recursive, and V8 aborts if it compiles a regular expression on a full stack. */
const DEPTH_MAX = 100;

/** Returns the limit that a text exceeds, if there is one. */
function describeExcess(text: string): string | undefined {
  const parser = new Parser();
  let count = 0;
  for (const source of new Lexer().lex(text)) {
    Array.from(parser.next(source));
    if (!MARKERS.includes(source)) count++;
    if (count > TOKENS_MAX) return `it has more than the limit of ${withCommas(TOKENS_MAX)} tokens of YAML`;
    if (parser.stack.filter(CST.isCollection).length > DEPTH_MAX)
      return `it is nested deeper than the limit of ${DEPTH_MAX} levels`;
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
    const value: unknown = parse(text, OPTIONS);
    // This throws if an anchor contains itself, as go-yaml does.
    JSON.stringify(value);
    return { value };
  } catch (error) {
    // The error of an alias has no position.
    const [offset] = (error as Partial<YAMLError>).pos ?? [];
    return offset === undefined ? { fault: 'it is not valid YAML' } : faultAt(text, offset);
  }
}

/** Parses the first document of a file as go-yaml v2 does. The last of two equal keys wins. */
export function parseGoYaml(file: string): YamlResult {
  const original = firstDocumentOf(file.replaceAll(/\r\n?/g, '\n'));
  const control = original.search(CONTROL_CHARACTER);
  if (control >= 0) return faultAt(original, control, ': it has a control character');
  const excess = describeExcess(original);
  if (excess !== undefined) return { fault: excess };
  const text = withMissingSpaces(original);
  const tab = findLeadingTab(text);
  if (tab !== undefined) return faultAt(text, tab, ': it starts with a tab');
  const result = tryParse(text);
  // The original shows the line on which a bracket or a quote was left open.
  return result.fault === undefined ? result : tryParse(original);
}

/**
 * Parses a stored value. Returns undefined if it is too large, or if a tree would hide a part of it, such as a duplicate key.
 * Throws for an alias.
 */
export function parseYamlValue(text: string, revive: (value: unknown) => unknown): unknown {
  if (describeExcess(text) !== undefined) return undefined;
  // The library compares each key with all others, and copies the line of each error.
  const options = { uniqueKeys: false, prettyErrors: false, stringKeys: true, intAsBigInt: true } as const;
  const document = parseDocument(text, { ...options, logLevel: 'error' });
  if (document.errors.length > 0) return undefined;
  let hasDuplicate = false;
  visit(document, {
    Map(_, { items }) {
      hasDuplicate ||= new Set(items.map(({ key }) => (key as Scalar | null)?.value)).size < items.length;
    },
  });
  if (hasDuplicate) return undefined;
  return document.toJS({ maxAliasCount: 0, reviver: (_, value) => revive(value) });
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

/** Like {@link toYaml}, with the library alone. It takes ten times as long. */
export function toYamlByLibrary(object: JsonObject): string {
  return stringify(object, WRITE_OPTIONS);
}

/** A text in which no character has a meaning in YAML. Only the text as a whole can have one, such as `true`. */
const SIMPLE_TEXT = /^[\w/](?:[\w./=@+,()-]| (?=[\w(/])|:(?=[\w/]))*$/;
const SIMPLE_LENGTH_MAX = 1 << 16;
/** A key whose form depends on its place: a marker of documents, or one that may be too long for a line. */
const IRREGULAR_KEY = /^(?:%|---|\.\.\.)|^.{150}|[\n\r\u2028\u2029]/;
const KNOWN_COUNT_MAX = 4096;
const KNOWN_LENGTH_MAX = 256;

let nonTextTests: RegExp[] | undefined;

/** Returns whether a parser would read the text as another type, if it had no quotes. */
function looksLikeOtherType(text: string): boolean {
  if (!nonTextTests) {
    const { tags, compat } = new Document(null, WRITE_OPTIONS).schema;
    nonTextTests = [...tags, ...(compat ?? [])].flatMap((tag) => (tag.default && tag.test ? [tag.test] : []));
  }
  return nonTextTests.some((test) => test.test(text)) || GO_NUMBER.test(text.replaceAll('_', ''));
}

/** Returns a printer of strings, which leaves all but the simple ones to `printByLibrary`, and remembers short ones. */
function textPrinter(printByLibrary: (text: string) => string): (text: string) => string {
  const known = new Map<string, string>();
  const print = (text: string): string => {
    if (text.length > SIMPLE_LENGTH_MAX || !SIMPLE_TEXT.test(text)) return printByLibrary(text);
    return looksLikeOtherType(text) ? `"${text}"` : text;
  };
  return (text) => {
    if (text.length > KNOWN_LENGTH_MAX) return print(text);
    let printed = known.get(text);
    if (printed !== undefined) return printed;
    if (known.size === KNOWN_COUNT_MAX) known.clear();
    known.set(text, (printed = print(text)));
    return printed;
  };
}

/** Returns a scalar as it stands after a key of the top level. */
const printScalarByLibrary = (value: JsonValue): string =>
  stringify({ k: value }, WRITE_OPTIONS).slice('k: '.length, -1);

const printText = textPrinter(printScalarByLibrary);
const printKey = textPrinter((key) => stringify({ [key]: 0 }, WRITE_OPTIONS).slice(0, -': 0\n'.length));

/** Lays out maps and lists. The library spends most of its time on a tree of nodes, which this avoids. */
class BlockWriter {
  text = '';
  /** Whether the object has a part that only the library can lay out. */
  isIrregular = false;

  /** Appends a map or a list that has items. Its first line begins with `start`, and the others with `margin`. */
  collection(value: JsonObject | JsonValue[], start: string, margin: string): void {
    if (this.isIrregular) return;
    let lead = start;
    if (Array.isArray(value))
      for (const item of value) {
        if (hasItems(item)) this.collection(item, `${lead}- `, `${margin}  `);
        else this.text += `${lead}- ${printLeaf(item, margin)}\n`;
        lead = margin;
      }
    else
      for (const key of Object.keys(value).sort()) {
        if (value[key] === undefined) continue;
        this.#pair(key, value[key], lead, margin);
        lead = margin;
      }
  }

  #pair(key: string, value: JsonValue, lead: string, margin: string): void {
    this.isIrregular ||= IRREGULAR_KEY.test(key);
    this.text += `${lead}${printKey(key)}:`;
    if (hasItems(value)) {
      const inner = Array.isArray(value) ? margin : `${margin}  `;
      this.collection(value, `\n${inner}`, inner);
    } else this.text += ` ${printLeaf(value, margin)}\n`;
  }
}

function hasItems(value: JsonValue): value is JsonObject | JsonValue[] {
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(value)) return value.length > 0;
  for (const key in value) if (value[key] !== undefined) return true;
  return false;
}

/** Prints a scalar or an empty collection, after a key or a dash that stands at `margin`. */
function printLeaf(value: JsonValue, margin: string): string {
  if (typeof value === 'string') {
    const printed = printText(value);
    return printed.includes('\n') ? printed.replaceAll('\n  ', `\n  ${margin}`) : printed;
  }
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? '[]' : '{}';
  const isSimple = typeof value !== 'number' || (Number.isSafeInteger(value) && !Object.is(value, -0));
  return isSimple ? String(value) : printScalarByLibrary(value);
}

/**
 * Prints an object in the layout of kubectl, or in flow style if the indentation would be out of proportion. go-yaml and
 * parsers of YAML 1.1 and 1.2 read the same values from it.
 */
export function toYaml(object: JsonObject): string {
  if (!canIndent(object)) return `${toFlowStyle(object)}\n`;
  const writer = new BlockWriter();
  writer.collection(object, '', '');
  return writer.isIrregular || writer.text === '' ? toYamlByLibrary(object) : writer.text;
}

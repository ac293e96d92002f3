/** Generates the JSON Schema and its page from the types of the library, and checks the types of the options. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as library from '../../src/index.ts';
import type { Command } from '../../src/ui/command.ts';
import { optionName, selectOptionFlags } from '../../src/ui/options.ts';
import { GOLDEN_VARIABLE } from '../support/golden.ts';
import {
  FOREIGN_FORMS,
  functionName,
  listFields,
  listParts,
  OPERAND_OPTIONS,
  referredName,
  SCHEMA_PATH,
  type Shape,
  typeName,
} from '../support/json-schema.ts';
import {
  checker,
  definitions,
  documented,
  exported,
  FAILURE,
  functions,
  listRoots,
} from '../support/library-types.ts';
import { projectRoot } from '../support/project.ts';

const REWRITE = `${GOLDEN_VARIABLE}=write .ci/run package/reference`;
const MARK = `<!-- The rest of this page is generated. To update: ${REWRITE} -->\n`;

/** The commands that share the type of their options with others. */
const SHARED_OPTIONS: Readonly<Record<string, string>> = {
  'member ls': 'SchemaOptions',
  'alarm ls': 'SchemaOptions',
  'meta ls': 'SchemaOptions',
  'db info': 'DbOptions',
  'db buckets': 'DbOptions',
  'db pages': 'DbOptions',
  'db hash': 'RunOptions',
};

const optionsName = (command: Command): string =>
  SHARED_OPTIONS[command.name] ?? typeName(command, 'Options');

function assertCurrent(name: string, generate: (old: string) => string): void {
  const path = join(projectRoot(), name);
  const text = generate(readFileSync(path, 'utf8'));
  if (process.env[GOLDEN_VARIABLE] === 'write') writeFileSync(path, text);
  assert.ok(readFileSync(path, 'utf8') === text, `${name} is out of date; run ${REWRITE}`);
}

const isObject = (name: string): boolean => listFields(definitions[name]!).length > 0;
const toCell = (text = ''): string => text.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|');

function describeType(shape: Shape): string {
  const name = referredName(shape);
  if (name) return isObject(name) ? `[${name}](#${name.toLowerCase()})` : describeType(definitions[name]!);
  if (shape.anyOf) return [...new Set(shape.anyOf.map(describeType))].join(', ');
  const words = 'const' in shape ? [shape.const] : shape.enum;
  if (words) return words.map((word) => (word === null ? 'null' : `\`${word}\``)).join(', ');
  const inner = listParts(shape).map(describeType).join(', ');
  const describe = (type: string): string => {
    if (type === 'array') return `list of ${inner}`;
    return type === 'object' && inner !== '' ? `map of ${inner}` : type;
  };
  return [shape.type ?? 'any'].flat().map(describe).join(', ');
}

/** Returns the definitions that these lead to, including themselves. */
function listReachable(roots: readonly string[]): string[] {
  const names = new Set(roots);
  const visit = (shape: Shape): void => {
    const name = referredName(shape);
    if (name) names.add(name);
    for (const part of [...Object.values(shape.properties ?? {}), ...listParts(shape)]) visit(part);
  };
  // Iterating a set also visits the items that are added meanwhile.
  for (const name of names) visit(definitions[name]!);
  return [...names].filter(isObject);
}

function describeShape(name: string): string[] {
  const shape = definitions[name]!;
  const rows = listFields(shape).map(({ path, shape: field }) => {
    const target = referredName(field) ?? '';
    const more = target in definitions && !isObject(target) ? definitions[target]!.description : undefined;
    const meaning = [...new Set([field.description, more])].join(' ').trim();
    return `| \`${path}\` | ${describeType(field)} | ${toCell(meaning)} |`;
  });
  const table = ['| field | type | meaning |', '|---|---|---|', ...new Set(rows)].join('\n');
  return [`### ${name}`, ...(shape.description ? [toCell(shape.description)] : []), table];
}

function describeCommands(): string[] {
  const reached = documented.map((command) => listReachable(listRoots(command)));
  const failure = listReachable([FAILURE]);
  const uses = [...reached, failure].flat();
  const shared = [...new Set(uses)].filter((name) => uses.indexOf(name) !== uses.lastIndexOf(name));
  const describeOwn = (names: string[]): string[] =>
    names.filter((name) => !shared.includes(name)).flatMap(describeShape);
  const foreign = Object.entries(FOREIGN_FORMS).map(([name, form]) => `| \`${name}\` | ${form} |`);
  return [
    '## Forms of other tools',
    ['| command | prints |', '|---|---|', '| `ctl` | the JSON of etcdctl |', ...foreign].join('\n'),
    '## Failures',
    ...describeOwn(failure),
    ...documented.flatMap((command, at) => {
      const links = listRoots(command).map((name) => describeType({ $ref: name }));
      const summary = `Prints ${links.join(' and ')}.`;
      return [`## ${command.name}`, summary, ...describeOwn(reached[at]!)];
    }),
    '## Shared shapes',
    ...shared.sort().flatMap(describeShape),
  ];
}

test(`${SCHEMA_PATH} is up to date`, () => {
  const names = Object.keys(definitions).sort();
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    $comment: `Generated from the types of the library. To update: ${REWRITE}`,
    definitions: Object.fromEntries(names.map((name) => [name, definitions[name]])),
  };
  assertCurrent(SCHEMA_PATH, () => `${JSON.stringify(schema, null, 1)}\n`);
});

test('docs/reference/json.md is up to date', () => {
  assertCurrent('docs/reference/json.md', (page) => {
    assert.ok(page.includes(MARK));
    return `${page.split(MARK)[0]}${MARK}\n${describeCommands().join('\n\n')}\n`;
  });
});

test('the library exports the function of each command, with its types', () => {
  const missing = functions.flatMap((command) => [
    ...(functionName(command) in library ? [] : [functionName(command)]),
    ...(exported.has(optionsName(command)) ? [] : [optionsName(command)]),
    ...(documented.includes(command) && listRoots(command).length === 0 ? [typeName(command, 'Result')] : []),
  ]);
  assert.deepEqual(missing, []);
});

function listOptions(name: string): ReturnType<typeof checker.getPropertiesOfType> {
  const symbol = exported.get(name);
  return symbol
    ? checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(checker.getAliasedSymbol(symbol)))
    : [];
}

test('each option has a doc comment', () => {
  const bare = functions.flatMap((command) =>
    listOptions(optionsName(command))
      .filter((option) => option.getDocumentationComment(checker).length === 0)
      .map(({ name }) => `${optionsName(command)}.${name}`),
  );
  assert.deepEqual(bare, []);
});

/** The flags that apply only to the text of etcd-dump-logs. */
const TEXT_FLAGS = ['wal dump --start-snap', 'wal dump --stream-decoder'];

test('the options of each function are the flags of its command', () => {
  const common = listOptions('RunOptions').map(({ name }) => name);
  const selectOwn = (names: string[]): string[] =>
    [...new Set(names)].filter((name) => !common.includes(name) && !/^on[A-Z]/.test(name)).sort();
  const differences = functions.flatMap((command) => {
    const flags = Object.entries(selectOptionFlags(command.flags))
      .filter(([name]) => !TEXT_FLAGS.includes(`${command.name} --${name}`))
      .filter(([, flag]) => !flag.isOperand && !(command.ignoresConnection && flag.isHidden))
      .map(([name]) => optionName(name));
    const expected = selectOwn([...flags, ...(OPERAND_OPTIONS[command.name] ?? [])]);
    const options = selectOwn(listOptions(optionsName(command)).map(({ name }) => name));
    return [
      ...expected
        .filter((name) => !options.includes(name))
        .map((name) => `${command.name}: no option ${name}`),
      ...options.filter((name) => !expected.includes(name)).map((name) => `${command.name}: no flag ${name}`),
    ];
  });
  assert.deepEqual(differences, []);
});

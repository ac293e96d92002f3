/** The types that `src/index.ts` exports, and the JSON Schema of the results, both read from the source. */
import { join } from 'node:path';
import {
  createFormatter,
  createParser,
  createProgram,
  DEFAULT_CONFIG,
  LiteralType,
  SchemaGenerator,
  type ts,
  UnionType,
} from 'ts-json-schema-generator';
import { loadCommands } from '../../src/cli/commands.ts';
import { CAUSE_IDS } from '../../src/host/doctor/causes.ts';
import type { Command } from '../../src/ui/command.ts';
import { type Definitions, FOREIGN_FORMS, typeName } from './json-schema.ts';
import { projectRoot } from './project.ts';

export const FAILURE = 'FailureJson';

const config = {
  ...DEFAULT_CONFIG,
  path: join(projectRoot(), 'src/{index,cli/failure,commands/runbook/command,ui/print/version}.ts'),
  tsconfig: join(projectRoot(), 'tsconfig.json'),
  skipTypeCheck: true,
  encodeRefs: false,
  sortProps: false,
};
export const program: ts.Program = createProgram(config);
export const checker: ts.TypeChecker = program.getTypeChecker();
// The generator cannot follow the keys of a table that holds functions.
const parser = createParser(program, config, (chain) =>
  chain.addNodeParser({
    supportsNode: (node) => node.pos >= 0 && node.getText() === 'keyof typeof ALL',
    createType: () => new UnionType(CAUSE_IDS.map((id) => new LiteralType(id))),
  }),
);
const generator = new SchemaGenerator(program, parser, createFormatter(config), config);
const index = checker.getSymbolAtLocation(program.getSourceFile(join(projectRoot(), 'src/index.ts'))!)!;
export const exported: ReadonlyMap<string, ts.Symbol> = new Map(
  checker.getExportsOfModule(index).map((symbol) => [symbol.name, symbol]),
);

/** The commands without a library function, and the types of their JSON. */
const WITHOUT_FUNCTION: Readonly<Record<string, string[]>> = {
  runbook: ['RunbookItem'],
  version: ['VersionResult'],
  completion: [],
};

export const listRoots = (command: Command): string[] =>
  WITHOUT_FUNCTION[command.name] ??
  [typeName(command, 'Result'), typeName(command, 'Item')].filter((name) => exported.has(name));

// `serve` and `k8s serve` print no result.
const commands = (await loadCommands()).filter(({ name }) => !name.endsWith('serve'));
export const functions = commands.filter(({ name }) => !(name in WITHOUT_FUNCTION));
export const documented = commands.filter(({ name }) => !(name in FOREIGN_FORMS) && name !== 'completion');

export const definitions: Definitions = Object.assign(
  {},
  ...[FAILURE, ...documented.flatMap(listRoots)].map((name) => generator.createSchema(name).definitions),
);

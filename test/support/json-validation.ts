/** Validates the JSON that a command has printed against the published schema. */
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { Ajv, type ValidateFunction } from 'ajv';
import { readCommandLine } from '../../src/cli/argv.ts';
import type { GoldenCall } from './golden.ts';
import { FOREIGN_FORMS, readSchema, typeName } from './json-schema.ts';

const schema = readSchema();
const ajv = new Ajv({ allowUnionTypes: true }).addSchema(schema, 'etcdkit');

/** Compiling takes longer than most commands. */
const validators = new Map<string, ValidateFunction>();

function assertMatches(document: unknown, names: readonly string[]): void {
  const known = names.filter((name) => name in schema.definitions);
  const anyOf = known.map((name) => ({ $ref: `etcdkit#/definitions/${name}` }));
  assert.ok(known.length > 0, `the schema lacks ${names.join(' and ')}`);
  const validate = validators.getOrInsertComputed(known.join(), () => ajv.compile({ anyOf }));
  assert.ok(validate(document), `not a ${known.join(' or ')}: ${ajv.errorsText(validate.errors)}`);
}

/** Ignores a call that asks for text, or for the form of another tool. */
export async function assertValidJson({ programPath, argv, environment, stdout }: GoldenCall): Promise<void> {
  const program = basename(programPath);
  const { command, given, wantsHelp } = await readCommandLine(argv, program);
  const format = given.get('json') === 'true' ? 'json' : given.get('write-out');
  const isCompatible = program === 'etcdutl' || given.has('compat') || 'ETCDKIT_COMPAT' in environment;
  if (!command || wantsHelp || isCompatible || stdout === '' || !format?.startsWith('json')) return;
  const [result, item] = [typeName(command, 'Result'), typeName(command, 'Item')];
  // `verify` prints a line for each input.
  const otherLines = command.name === 'snapshot verify' ? ['VerifiedInput'] : [typeName(command, 'Group')];
  for (const text of format === 'json' ? [stdout] : stdout.trimEnd().split('\n')) {
    if (text.startsWith('{"error":')) assertMatches(JSON.parse(text), ['FailureJson']);
    else if (command.name in FOREIGN_FORMS) continue;
    else if (format === 'jsonl') assertMatches(JSON.parse(text), [item, result, ...otherLines]);
    else if (result in schema.definitions) assertMatches(JSON.parse(text), [result]);
    else for (const listed of JSON.parse(text) as unknown[]) assertMatches(listed, [item]);
  }
}

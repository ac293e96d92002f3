/** The published JSON Schema, and the links between a command, its library function and its types. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from '../../src/ui/command.ts';
import { optionName } from '../../src/ui/options.ts';
import { projectRoot } from './project.ts';

export const SCHEMA_PATH = 'docs/reference/schema.json';

type Literal = string | number | boolean | null;

/** The part of JSON Schema that the generator writes. */
export interface Shape {
  $ref?: string;
  description?: string;
  type?: string | string[];
  const?: Literal;
  enum?: Literal[];
  anyOf?: Shape[];
  items?: Shape | Shape[];
  properties?: Record<string, Shape>;
  required?: string[];
  additionalProperties?: Shape | boolean;
}

export type Definitions = Record<string, Shape>;

/** Commands whose JSON is that of another tool, and so is not in the schema. */
export const FOREIGN_FORMS: Readonly<Record<string, string>> = {
  'kv get': 'the JSON of `etcdctl get`',
  'kv events': 'the JSON of `etcdctl watch`',
};

/** The options that a command takes from its operands, after the inputs. */
export const OPERAND_OPTIONS: Readonly<Record<string, readonly string[]>> = {
  'backup prune': ['names'],
  'kv get': ['rangeEnd'],
  'kv restore': ['rangeEnd'],
  'kv ls': ['prefix'],
  'kv events': ['key', 'rangeEnd'],
  'member restore': ['backup'],
  'k8s get': ['kind', 'name'],
  'k8s deleted': ['kind', 'name'],
  'k8s diff': ['kind', 'name'],
  'k8s extract': ['kind', 'name'],
};

/** Returns the name of a command's library function: `walLs` for `wal ls`. */
export function functionName({ name }: Command): string {
  return optionName(name.replace('snapshot ', '').replaceAll(' ', '-'));
}

/** Returns the name of one of a command's types: `WalLsItem`. */
export function typeName(command: Command, suffix: 'Options' | 'Result' | 'Item' | 'Group'): string {
  return functionName(command).replace(/^./, (letter) => letter.toUpperCase()) + suffix;
}

export function readSchema(): { definitions: Definitions } {
  return JSON.parse(readFileSync(join(projectRoot(), SCHEMA_PATH), 'utf8')) as { definitions: Definitions };
}

/** Returns the name of the definition that a shape refers to. */
export const referredName = ({ $ref }: Shape): string | undefined => $ref?.replace('#/definitions/', '');

/** Returns the alternatives, the items and the values of a shape, without its fields. */
export function listParts({ anyOf = [], items = [], additionalProperties }: Shape): Shape[] {
  return [
    ...anyOf,
    ...[items].flat(),
    ...(typeof additionalProperties === 'object' ? [additionalProperties] : []),
  ];
}

export interface Field {
  /** The names that lead to it, such as `members.name`. */
  path: string;
  name: string;
  shape: Shape;
  isRequired: boolean;
}

/** Returns the fields of a shape and of the objects in it, without following references. */
export function listFields(shape: Shape, prefix = ''): Field[] {
  const own = Object.entries(shape.properties ?? {}).flatMap(([name, inner]) => [
    { path: prefix + name, name, shape: inner, isRequired: shape.required?.includes(name) === true },
    ...listFields(inner, `${prefix}${name}.`),
  ]);
  return [...own, ...listParts(shape).flatMap((part) => listFields(part, prefix))];
}

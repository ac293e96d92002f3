/** The fields of the JSON, from the schema that the source yields now. */
import { referredName, type Shape } from '../../support/json-schema.ts';
import { definitions, documented, FAILURE, listRoots } from '../../support/library-types.ts';
import { entry, type Entry } from './entry.ts';
import { describeWords } from './words.ts';

/** Returns the fields. A type that is not in `typeNames` has no name of its own, and is part of each field that holds it. */
export function describeJson(typeNames: ReadonlySet<string>): Entry[] {
  const roots = new Set([FAILURE, ...documented.flatMap(listRoots)]);
  const isNamed = (name: string): boolean =>
    roots.has(name) || (typeNames.has(name) && definitions[name]!.enum === undefined);

  function describe(path: string, shape: Shape, trail: readonly string[]): Entry[] {
    const target = referredName(shape);
    if (target !== undefined) {
      if (isNamed(target)) return [entry('field', path, target)];
      if (trail.includes(target)) return [entry('field', path, 'recursive')];
      return describe(path, definitions[target]!, [...trail, target]);
    }
    if (shape.anyOf) return shape.anyOf.flatMap((alternative) => describe(path, alternative, trail));
    const words = 'const' in shape ? [shape.const] : shape.enum;
    if (words) return describeWords('field', path, words);
    const { type = 'any', items = [], properties = {}, required = [], additionalProperties: values } = shape;
    return [
      entry('field', path, ...[type].flat()),
      ...[items].flat().flatMap((item) => describe(`${path}[]`, item, trail)),
      ...(typeof values === 'object' ? describe(`${path}[key]`, values, trail) : []),
      ...Object.entries(properties).flatMap(([name, field]) => [
        ...describe(`${path}.${name}`, field, trail),
        ...(required.includes(name) ? [] : [entry('field', `${path}.${name}`, 'undefined')]),
      ]),
    ];
  }

  const names = Object.keys(definitions).filter((name) => roots.has(name) || typeNames.has(name));
  return [
    ...documented.map((command) => entry('field', `etcdkit ${command.name} --json`, ...listRoots(command))),
    ...names.flatMap((name) => describe(name, definitions[name]!, [])),
  ];
}

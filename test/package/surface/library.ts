/** The exports of the library, with their parameters, options and members. `json.ts` has the fields of the results. */
import { ts } from 'ts-json-schema-generator';
import * as library from '../../../src/index.ts';
import { checker, definitions, exported, program } from '../../support/library-types.ts';
import { entry, type Entry, REQUIRED } from './entry.ts';
import { describeWords } from './words.ts';

/** The place of a type. The caller supplies an `option`, and receives an `export`. */
interface Place {
  kind: 'export' | 'option';
  path: string;
  /** The types that contain this one. */
  trail: readonly ts.Type[];
  /** The types that have entries under their own name. */
  names: ReadonlyMap<ts.Type, string>;
}

const below = (place: Place, step: string): Place => ({ ...place, path: place.path + step });

const listAlternatives = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);

/** Reports whether JavaScript, Node or a dependency declares the symbol. */
function isForeign({ declarations = [] }: ts.Symbol): boolean {
  return declarations
    .map((declaration) => declaration.getSourceFile())
    .some(
      (file) => program.isSourceFileDefaultLibrary(file) || program.isSourceFileFromExternalLibrary(file),
    );
}

function isPublic(member: ts.Symbol): boolean {
  const isHidden = (declaration: ts.Declaration): boolean =>
    (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0;
  if (member.name.startsWith('#') || member.name === 'prototype' || isForeign(member)) return false;
  if (member.getJsDocTags().some(({ name }) => name === 'internal')) return false;
  return !member.declarations?.some(isHidden);
}

/** A member or a parameter. */
interface Slot {
  type: ts.Type;
  isOptional: boolean;
}

function describeSlot(place: Place, { type, isOptional }: Slot): Entry[] {
  const { kind, path } = place;
  return [
    ...describeType(place, type),
    ...(isOptional ? [entry(kind, path, 'undefined')] : []),
    ...(!isOptional && kind === 'option' ? [entry(kind, path, REQUIRED)] : []),
  ];
}

/** Returns the parameter, or the parameters that a rest parameter spreads. */
function expandParameter(parameter: ts.Symbol): Slot[] {
  const declaration = parameter.valueDeclaration as ts.ParameterDeclaration;
  const type = checker.getTypeOfSymbol(parameter);
  if (!ts.isRestParameter(declaration))
    return [{ type, isOptional: checker.isOptionalParameter(declaration) }];
  if (!checker.isTupleType(type)) return [{ type, isOptional: true }];
  const tuple = type as ts.TupleTypeReference;
  return checker
    .getTypeArguments(tuple)
    .map((element, index) => ({ type: element, isOptional: index >= tuple.target.minLength }));
}

function describeSignature(place: Place, signature: ts.Signature): Entry[] {
  // The library supplies the arguments of a callback.
  const kind = place.kind === 'export' ? 'option' : 'export';
  const parameters = signature.parameters
    .flatMap(expandParameter)
    .flatMap((slot, index) => describeSlot({ ...below(place, `(#${index + 1})`), kind }, slot));
  return [...parameters, ...describeType(below(place, '()'), signature.getReturnType())];
}

function describeObject(outer: Place, type: ts.Type): Entry[] {
  const place = { ...outer, trail: [...outer.trail, type] };
  const signatures = [...type.getCallSignatures(), ...type.getConstructSignatures()];
  const values = type.getStringIndexType();
  const members = type.getProperties().filter(isPublic);
  return [
    entry(place.kind, place.path, signatures.length > 0 ? 'function' : 'object'),
    ...signatures.flatMap((signature) => describeSignature(place, signature)),
    ...(values ? describeType(below(place, '[key]'), values) : []),
    ...members.flatMap((member) => {
      const name = checker.symbolToString(member);
      const step = name.startsWith('[') ? name : `.${name}`;
      const isOptional = (member.flags & ts.SymbolFlags.Optional) !== 0;
      return describeSlot(below(place, step), { type: checker.getTypeOfSymbol(member), isOptional });
    }),
  ];
}

function describeAlternative(place: Place, type: ts.Type): Entry[] {
  const named = (name: string): Entry[] => [entry(place.kind, place.path, name)];
  if (type.flags & ts.TypeFlags.BooleanLiteral) return named('boolean');
  if (type.flags & ts.TypeFlags.Instantiable) return named('generic');
  if (!(type.flags & ts.TypeFlags.StructuredType)) return named(checker.typeToString(type));
  // A branded primitive is that primitive for a caller.
  const primitive = type.isIntersection() && type.types.find(({ flags }) => !(flags & ts.TypeFlags.Object));
  if (primitive) return describeAlternative(place, primitive);
  if (place.trail.includes(type)) return named('recursive');
  // The parameter of a command's function is a copy of its type `…Options`, which has the fields.
  if (place.trail.length > 0 && type.getProperty('onProgress')) return named('options');
  const symbol = type.getSymbol();
  const isList = checker.isArrayLikeType(type);
  const isBuiltIn = symbol !== undefined && isForeign(symbol) && !symbol.name.startsWith('__');
  if (!isList && !isBuiltIn) return describeObject(place, type);
  // The first type argument is the content of a list, a promise or an iterable.
  const content = isList ? type.getNumberIndexType() : checker.getTypeArguments(type as ts.TypeReference)[0];
  const name = isList ? 'array' : symbol!.name;
  if (name === 'Promise') return [...named(name), ...describeType(place, content!)];
  const hasItems = isList || /Itera|Generator/.test(name);
  return [...named(name), ...(hasItems ? describeType(below(place, '[]'), content!) : [])];
}

function describeContent(place: Place, type: ts.Type): Entry[] {
  const alternatives = listAlternatives(type);
  const words = alternatives.filter((part) => part.isLiteral()).map(({ value }) => value);
  const others = alternatives.filter((part) => !part.isLiteral());
  const describe = type.isUnion() ? describeType : describeAlternative;
  return [
    ...describeWords(place.kind, place.path, words),
    ...others.flatMap((part) => describe(place, part)),
  ];
}

function describeType(place: Place, type: ts.Type): Entry[] {
  const name = place.names.get(type);
  return name === undefined ? describeContent(place, type) : [entry(place.kind, place.path, name)];
}

const isInput = (name: string): boolean => name.endsWith('Options') || ['KeySelection', 'Log'].includes(name);

/** Returns the exports. A type that is not in `typeNames` has no name of its own, and is part of each place that holds it. */
export function describeLibrary(typeNames: ReadonlySet<string>): Entry[] {
  const symbols = [...exported].map(([name, alias]) => [name, checker.getAliasedSymbol(alias)] as const);
  const types = symbols
    .filter(([name, { flags }]) => flags & ts.SymbolFlags.Type && typeNames.has(name))
    .map(([name, symbol]) => [checker.getDeclaredTypeOfSymbol(symbol), name] as const);
  const names = new Map(types.filter(([type]) => !listAlternatives(type).some((part) => part.isLiteral())));
  const at = (kind: Place['kind'], path: string): Place => ({ kind, path, trail: [], names });

  const values = symbols
    .filter(([name]) => name in library)
    .flatMap(([name, symbol]) => {
      // Programs catch errors, and do not construct them.
      if (name.endsWith('Error')) return [entry('export', `etcdkit.${name}`, 'function')];
      // The keys of this table are the words of `ErrorCode`.
      if (name === 'CODES') return [entry('export', `etcdkit.${name}`, 'object')];
      return describeContent(at('export', `etcdkit.${name}`), checker.getTypeOfSymbol(symbol));
    });
  const members = types
    .filter(([, name]) => !(name in definitions))
    .flatMap(([type, name]) => describeContent(at(isInput(name) ? 'option' : 'export', name), type));
  return [...values, ...types.map(([, name]) => entry('type', name)), ...members];
}

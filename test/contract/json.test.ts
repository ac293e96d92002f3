/** Checks the rules of docs/reference/json.md on every shape of the published schema. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Field,
  listFields,
  listParts,
  readSchema,
  referredName,
  type Shape,
} from '../support/json-schema.ts';
import { readPage } from '../support/pages.ts';

const { definitions } = readSchema();
/** The shapes with the names that the tools of etcd use. */
const GO_FORMS = ['StatusResult', 'HashkvResult', 'VersionResult'];
const FIELDS = Object.entries(definitions)
  .filter(([name]) => !GO_FORMS.includes(name))
  .flatMap(([name, shape]) => listFields(shape, `${name}.`));
/** The fields that hold stored data, whose type varies. */
const STORED_DATA = ['MetaLsItem.value', 'ValueChangeJson.before', 'ValueChangeJson.after'];
const RULES = readPage('docs/reference/json.md').split('<!--')[0]!;

/** Names that earlier shapes had, and the name to use instead. */
const RETIRED: Readonly<Record<string, string>> = {
  size: 'sizeBytes',
  bytes: 'sizeBytes',
  totalSize: 'sizeBytes',
  sizeAfter: 'sizeBytes',
  sizeAfterBytes: 'sizeBytes',
  sizeBefore: 'sizeBeforeBytes',
  sizeInUse: 'sizeInUseBytes',
  totalKey: 'keyCount',
  liveKeys: 'keyCount',
  liveKeyCount: 'keyCount',
  hashKV: 'hashKv',
  hashkv: 'hashKv',
  rev: 'revision',
  compactedRevision: 'compactRevision',
  commit: 'commitIndex',
  committedIndex: 'commitIndex',
  uncoveredCount: 'unconfirmedValueCount',
  peerURLs: 'peerUrls',
  clientURLs: 'clientUrls',
  nextSteps: 'steps',
  lease: 'leaseId',
  nodeId: 'memberId',
  durationMs: 'tookMs',
};

/** The type that each form of a name promises. */
const NAME_TYPES: ReadonlyArray<readonly [RegExp, string]> = [
  [/(?:Count|Bytes|Ms|Revision|Index)$/, 'number'],
  [/At$/, 'string'],
  [/^id$|(?:^member|^cluster|^lease|^leader|Member|Cluster|Lease|Leader)Id$/, 'string'],
  [/^(?:warnings|notes|next)$|Urls$/, 'list of string'],
];

/** Returns the alternatives of a shape other than null, with references resolved. */
function listAlternatives(shape: Shape): Shape[] {
  const name = referredName(shape);
  if (name) return listAlternatives(definitions[name]!);
  return shape.anyOf?.flatMap(listAlternatives) ?? (shape.type === 'null' ? [] : [shape]);
}

/** Returns the JSON type of a shape, such as `list of string`. */
function describeType(shape: Shape): string {
  const types = listAlternatives(shape).flatMap((alternative) =>
    alternative.type === 'array'
      ? `list of ${listParts(alternative).map(describeType).join()}`
      : (alternative.type ?? 'any'),
  );
  return [...new Set(types)]
    .filter((type) => type !== 'null')
    .sort()
    .join(' or ');
}

function assertNoField(isWrong: (field: Field) => boolean): void {
  assert.deepEqual([...new Set(FIELDS.filter(isWrong).map(({ path }) => path))], []);
}

test('every field has a doc comment', () => assertNoField(({ shape }) => !shape.description));

test('no field is optional', () => assertNoField(({ isRequired }) => !isRequired));

test('names are in camel case, and booleans have no prefix is', () => {
  assertNoField(({ name }) => !/^[a-z][a-z\d]*(?:[A-Z][a-z\d]+)*$/.test(name) || /^is[A-Z]/.test(name));
});

test('no field has a retired name', () => assertNoField(({ name }) => Object.hasOwn(RETIRED, name)));

test('counts, sizes, times and ids have the type that their name promises', () => {
  assertNoField(({ name, shape }) =>
    NAME_TYPES.some(([pattern, type]) => pattern.test(name) && describeType(shape) !== type),
  );
});

test('a name has one type in all shapes', () => {
  const uses = new Map<string, Record<string, string>>();
  for (const { name, path, shape } of FIELDS.filter((field) => !STORED_DATA.includes(field.path)))
    uses.set(name, { ...uses.get(name), [describeType(shape)]: path });
  const mixed = [...uses.values()].filter((byType) => Object.keys(byType).length > 1);
  assert.deepEqual(mixed, []);
});

test('the verdicts are the words that the page lists', () => {
  const words = FIELDS.filter(({ name }) => name === 'verdict')
    .flatMap(({ shape }) => listAlternatives(shape))
    .flatMap((shape) => shape.enum ?? [shape.const ?? 'any text']);
  const section = RULES.split('## Verdicts')[1]!;
  const listed = Array.from(section.matchAll(/^\| `([a-z-]+)` \|/gm), ([, word]) => word);
  assert.deepEqual(new Set(words.filter((word) => word !== null)), new Set(listed));
});

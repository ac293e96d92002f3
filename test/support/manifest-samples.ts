/** Objects whose YAML a parser could misread. */
import { gunzipSync } from 'node:zlib';
import { type JsonObject, parseJson } from '../../src/format/proto/json-ids.ts';
import * as fc from './fast-check.ts';
import { readFixture } from './fixtures.ts';
import { kubernetesVectors } from './kubernetes.ts';

const WORDS =
  'y N yes No ON off null ~ = << 1:30 190:20:30.15 0o17 0O17 017 0x_1F 0X1f 0b-1 1_000 +.5 1e999 1E3 .inf .NaN 2001-12-14 --- ...';
const CHARACTERS = Array.from(
  ' \t\n\r\0\x7f\x85\xa0\u2028\u2029\ufeff\uffff\u{1f30d}\\"\'#:-?,[]{}&*!|>%@`_.+01aex',
);

/** Puts a string into each position that has its own rules. */
const place = (text: string): JsonObject => ({ [text]: text, list: [text, { [text]: [text] }], z: text });

/** Returns recorded objects, fixed hard cases, and `count` objects with random strings. */
export async function manifestSamples(count: number): Promise<JsonObject[]> {
  const recorded = gunzipSync(readFixture('kubernetes/k8s-yaml.jsonl.gz')).toString().trim().split('\n');
  const words = WORDS.split(' ');
  const unit = fc.oneof(
    fc.constantFrom(...words),
    fc.constantFrom(' ', '\n'),
    fc.constantFrom(...CHARACTERS),
    fc.constantFrom(...CHARACTERS),
  );
  const texts = [...words, '\ta\nb', '\n\ta\n', 'k'.repeat(2000), '\u2028'.repeat(200)];
  return [
    ...recorded.map((line) => (parseJson(line) as { object: JsonObject }).object),
    ...kubernetesVectors().map(({ object }) => object),
    { numbers: [2n ** 63n - 1n, -(2n ** 63n), 2n ** 64n - 1n, 1e21, 1e-7, 0.5] },
    parseJson('{"__proto__":{"a":1},"toJSON":1,"constructor":2,"<<":{"b":1}}') as JsonObject,
    ...[...texts, ...(await fc.sample(fc.string({ unit, maxLength: 6 }), { numRuns: count }))].map(place),
  ];
}

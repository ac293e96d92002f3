import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { CorruptError } from '../../../src/errors.ts';
import { type JsonValue, parseJson, stringifyJson } from '../../../src/format/proto/json-ids.ts';
import * as fc from '../../support/fast-check.ts';

const plain = (value: JsonValue): unknown => JSON.parse(stringifyJson(value));

test('parses unsafe integers as bigints and other numbers as numbers', () => {
  assert.equal(parseJson('9007199254740991'), 9007199254740991);
  assert.equal(parseJson('9007199254740992'), 9007199254740992n);
  assert.equal(parseJson('18446744073709551615'), 18446744073709551615n);
  assert.equal(parseJson('-9223372036854775808'), -9223372036854775808n);
  assert.equal(parseJson('1e20'), 1e20);
  assert.equal(parseJson('-0.5'), -0.5);
});

test('agrees with JSON.parse on valid input', async () => {
  await fc.assert(
    fc.property(fc.json({ stringUnit: 'binary' }), (text) => {
      assert.deepEqual(plain(parseJson(text)), JSON.parse(JSON.stringify(JSON.parse(text))));
    }),
  );
  const spaced = ' { "a" : [ 1 , true , false , null , "\\u00e9\\n\\/" ] , "b" : { } , "c" : [ ] } ';
  assert.deepEqual(plain(parseJson(spaced)), JSON.parse(spaced));
});

test('throws json.malformed for invalid JSON', () => {
  const bad = [
    '',
    '{',
    '[1,]',
    '{"a":1,}',
    '{a:1}',
    '01',
    '1.',
    '.5',
    '+1',
    'nul',
    '"',
    '"\\x"',
    '"\\u12g4"',
    '"\n"',
    '1 2',
    '[1}',
    "'a'",
    'NaN',
    '\ufeff1',
  ];
  for (const text of bad) {
    assert.throws(
      () => parseJson(text, { file: 'x' }),
      (error: unknown) => {
        assert.ok(error instanceof CorruptError, text);
        assert.equal(error.code, 'json.malformed');
        assert.equal(error.where?.file, 'x');
        return true;
      },
    );
  }
  assert.throws(() => parseJson(Uint8Array.of(0x22, 0xff, 0x22)), /UTF-8/);
});

test('returns a value or throws CorruptError for any bytes, and limits depth', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      try {
        parseJson(bytes);
      } catch (error) {
        assert.ok(error instanceof CorruptError);
      }
    }),
  );
  assert.throws(() => parseJson('['.repeat(100_000)), { code: 'json.malformed' });
  assert.throws(() => parseJson('{"a":'.repeat(100_000) + 1 + '}'.repeat(100_000)), /exceeded max depth/);
});

test('keeps the last duplicate key and treats __proto__ as an ordinary key', () => {
  const value = parseJson('{"a":1,"a":2,"__proto__":{"b":3}}') as Record<string, JsonValue>;
  assert.equal(value['a'], 2);
  assert.deepEqual(Object.keys(value), ['a', '__proto__']);
  assert.equal(value['b'], undefined);
});

for (const number of ['1', '18446744073709551615']) {
  test(`applies the same rules to a document with the number ${number}`, () => {
    const nested = (depth: number): string => `${'['.repeat(depth)}${number}${']'.repeat(depth)}`;
    assert.equal(stringifyJson(parseJson(nested(1000))), nested(1000));
    assert.throws(() => parseJson(nested(1001)), /exceeded max depth/);
    assert.throws(() => parseJson(nested(100_000)), /exceeded max depth/);
    const value = parseJson(`{"a":[],"a":{},"b":1,"b":null,"__proto__":{"c":${number}}}`);
    assert.equal(stringifyJson(value), `{"a":{},"b":null,"__proto__":{"c":${number}}}`);
    assert.ok(!('constructor' in (value as object)));
  });
}

test('parses numbers beyond the range of a double', () => {
  assert.equal(parseJson(`1${'0'.repeat(400)}`), 10n ** 400n);
  assert.equal(parseJson('1e400'), Infinity);
});

test('describes a fault without the text around it or a control character', () => {
  assert.throws(() => parseJson('{"password":"secret\u001b"}'), {
    message: 'JSON: Bad control character in string literal in JSON at position 19',
  });
  for (const text of ['{"password":secret}', 'secret in JSON at position 1', '["secret",]'])
    assert.throws(
      () => parseJson(text),
      (error) => !inspect(error).includes('secret'),
    );
});

test('escapes strings like Go', async () => {
  assert.equal(
    stringifyJson('a<b>&"\\\u2028\u2029\n\r\t\u0001\u007fé'),
    String.raw`"a\u003cb\u003e\u0026\"\\\u2028\u2029\n\r\t\u0001` + '\u007fé"',
  );
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => assert.equal(JSON.parse(stringifyJson(text)), text)),
  );
});

test('omits undefined members and keeps the order of a Map', () => {
  assert.equal(stringifyJson({ b: undefined, a: [1n, 2, 'x', null, true] }), '{"a":[1,2,"x",null,true]}');
  assert.equal(
    stringifyJson(
      new Map([
        ['20', 1],
        ['3', 2],
      ]),
    ),
    '{"20":1,"3":2}',
  );
});

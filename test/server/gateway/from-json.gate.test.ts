import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CorruptError } from '../../../src/errors.ts';
import type { Field, Message } from '../../../src/format/proto/field.ts';
import { jsonNamesOf } from '../../../src/format/proto/json-names.ts';
import { compare, putRequest, rangeRequest, txnRequest } from '../../../src/format/proto/rpcpb.ts';
import { jsonOf } from '../../../src/format/proto/to-json.ts';
import { watchRequest } from '../../../src/format/proto/watchpb.ts';
import { RpcError } from '../../../src/rpc/status.ts';
import { messageFromJson } from '../../../src/server/gateway/from-json.ts';
import { ROUTES } from '../../../src/server/gateway/routes.ts';
import * as fc from '../../support/fast-check.ts';

const decode = <V>(of: Message<V>, json: string): V => of.decode(messageFromJson(of, Buffer.from(json)));

function refusalOf(of: Message<unknown>, json: string): string {
  try {
    messageFromJson(of, Buffer.from(json));
    return '';
  } catch (error) {
    assert.ok(error instanceof RpcError);
    return error.message;
  }
}

/** Returns an arbitrary for the values of a field. */
function anyOf(field: Field): fc.Arbitrary<unknown> {
  const one = anyOne(field);
  return field.isRepeated ? fc.array(one, { maxLength: 3 }) : one;
}

function anyOne(field: Field): fc.Arbitrary<unknown> {
  switch (field.kind) {
    case 'message':
      return anyMessage(typeof field.of === 'function' ? field.of() : field.of!);
    case 'bytes':
      return fc.uint8Array({ maxLength: 20 });
    case 'text':
      return fc.string({ unit: 'binary' });
    case 'bool':
      return fc.boolean();
    case 'int64':
      return fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
    case 'uint64':
      return fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
    case 'count':
      return fc.nat({ max: Number.MAX_SAFE_INTEGER });
    case 'uint32':
      return fc.nat({ max: 2 ** 32 - 1 });
    default:
      return fc.integer({ min: -3, max: 8 });
  }
}

function anyMessage(of: Message<unknown>): fc.Arbitrary<unknown> {
  // Set at most one field of a oneof, and skip nested transactions to avoid endless recursion.
  const isChosen = ({ group }: Field, at: number): boolean => group === undefined || at % 2 === 0;
  const fields = Object.entries(of.fields).filter(([, field], at) => isChosen(field, at));
  const groups = new Set<string>();
  const alone = fields.filter(([, { group }]) => {
    if (group === undefined) return true;
    const isFirst = !groups.has(group);
    groups.add(group);
    return isFirst;
  });
  return fc.record(Object.fromEntries(alone.map(([key, field]) => [key, anyOf(field)])), {
    requiredKeys: [],
  });
}

test('round-trips every request type through JSON', async () => {
  for (const { method, request } of ROUTES.values()) {
    const property = fc.property(anyMessage(request), (value) => {
      const bytes = request.encode(value as never);
      const json = jsonOf(request, bytes);
      assert.deepEqual(messageFromJson(request, Buffer.from(json)), bytes, `${method} ${json}`);
      const camel = json.replaceAll(/"([a-z]+_[a-z_]+)":/g, (whole, name: string) => {
        const named = jsonNamesOf(request).byName.get(name);
        return named === undefined ? whole : `"${named.jsonName}":`;
      });
      assert.deepEqual(messageFromJson(request, Buffer.from(camel)), bytes, `${method} ${camel}`);
    });
    await fc.assert(property, { numRuns: 30 });
  }
});

test('accepts arbitrary JSON or rejects it with an RpcError', async () => {
  const property = fc.property(
    fc.json({ maxDepth: 4 }),
    fc.constantFrom('compare', 'success', 'key'),
    (json, name) => {
      for (const text of [json, `{"${name}":${json}}`, `{"success":[{"request_put":${json}}]}`]) {
        try {
          messageFromJson(txnRequest as Message<unknown>, Buffer.from(text));
        } catch (error) {
          assert.ok(error instanceof RpcError && !(error instanceof CorruptError), text);
        }
      }
    },
  );
  await fc.assert(property, { numRuns: 500 });
});

test('accepts both name spellings, nulls, and enums by name or number', () => {
  const read = (json: string) => decode(rangeRequest, json);
  assert.deepEqual(read('{"range_end":"Yg==","keysOnly":true}'), read('{"rangeEnd":"Yg","keys_only":true}'));
  assert.equal(read('{"sort_order":"DESCEND"}').sortOrder, 2);
  assert.equal(read('{"sortOrder":-7}').sortOrder, -7);
  assert.deepEqual(read('{"key":null,"sort_order":"SIDEWAYS","unknown":[{"key":1}]}'), read('{}'));
  const { createRequest } = decode(watchRequest, '{"create_request":{"filters":["NODELETE","NONE",0]}}');
  assert.deepEqual(createRequest?.filters, [1, 0]);
});

test('allows one field per oneof and treats null as unset', () => {
  const both = '{"version":1,"lease":2}';
  assert.match(
    refusalOf(compare as Message<unknown>, both),
    /oneof etcdserverpb.Compare.target_union is already set/,
  );
  assert.equal(decode(compare, '{"version":null,"lease":"2"}').lease, 2n);
  assert.match(refusalOf(compare as Message<unknown>, '{"lease":1,"lease":1}'), /duplicate key/);
  assert.match(refusalOf(compare as Message<unknown>, '{"range_end":null,"rangeEnd":""}'), /duplicate field/);
});

test('accepts both base64 alphabets', () => {
  const read = (text: string): string =>
    Buffer.from(decode(putRequest, JSON.stringify({ key: text })).key).toString('hex');
  assert.equal(read('+/8='), 'fbff');
  assert.equal(read('-_8'), 'fbff');
  assert.equal(read('-_8=\n\n\n\n'), 'fbff');
  for (const wrong of ['-/8=', '+/8==', 'A', '=', 'A===', 'é'])
    assert.match(
      refusalOf(putRequest as Message<unknown>, JSON.stringify({ key: wrong })),
      /invalid value for bytes/,
    );
});

test('parses 64-bit integers', () => {
  const read = (text: string): bigint => decode(rangeRequest, `{"limit":${text}}`).limit;
  assert.equal(read('9223372036854775807'), 2n ** 63n - 1n);
  assert.equal(read('"-9223372036854775808"'), -(2n ** 63n));
  assert.equal(read('9007199254740993.0'), 2n ** 53n + 1n);
  assert.equal(read('12.50e1'), 125n);
  assert.equal(read('1200e-2'), 12n);
  assert.equal(read('"7,"'), 7n);
  for (const wrong of [
    '9223372036854775808',
    '1.5',
    '1e30',
    '"1 "',
    '""',
    'true',
    '15e-1',
    '"0x1"',
    '{"text":"1"}',
    '1e99999999999',
  ])
    assert.match(
      refusalOf(rangeRequest as Message<unknown>, `{"limit":${wrong}}`),
      /invalid value for int64/,
      wrong,
    );
});

test('does not take a colon in a string for a key', () => {
  assert.equal(decode(rangeRequest, String.raw`{"a\\":"\":","b":[":"],"limit":1}`).limit, 1n);
});

test('rejects invalid UTF-8 and unpaired surrogates', () => {
  const refusal = (bytes: Buffer): string => {
    try {
      messageFromJson(rangeRequest as Message<unknown>, bytes);
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  };
  const damaged = Buffer.concat([Buffer.from('{"a":"'), Buffer.from([0xff]), Buffer.from('"}')]);
  assert.equal(refusal(damaged), 'JSON is not UTF-8');
  assert.match(refusal(Buffer.from(String.raw`{"a":"\ud800"}`)), /unpaired surrogate/);
  assert.match(refusal(Buffer.from(String.raw`{"\udc00":1}`)), /unpaired surrogate/);
  assert.equal(refusal(Buffer.from(String.raw`{"a":"\ud83d\ude00 \\ud800"}`)), '');
});

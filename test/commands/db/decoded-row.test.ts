import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quote } from '../../../src/base/text/go-text.ts';
import { role, user } from '../../../src/format/proto/authpb.ts';
import { decodeRow } from '../../../src/commands/db/decoded-row.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';

const textOf = (...row: Parameters<typeof decodeRow>): string =>
  decodeRow(...row)
    .text.map((part) => (typeof part === 'string' ? part : quote(part)))
    .join('');

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');

test('formats permissions as protobuf text, without zeros and with octal escapes', () => {
  const permissions = [
    { permType: 0, key: bytes('a"\n\xff'), rangeEnd: bytes('\0') },
    { permType: 1, key: bytes('w'), rangeEnd: bytes('') },
  ];
  const value = role.encode({ name: bytes('r'), keyPermission: permissions });
  assert.equal(
    textOf('authRoles', bytes('r'), value),
    String.raw`role="r", keyPermission=[key:"a\"\n\377" range_end:"\000"  permType:WRITE key:"w" ]`,
  );
});

test('formats users with set, empty and absent options', () => {
  const encode = (options?: { noPassword: boolean }): Uint8Array =>
    user.encode({
      name: bytes('u'),
      password: bytes(''),
      roles: ['a', 'b'],
      ...(options ? { options } : {}),
    });
  assert.equal(textOf('authUsers', bytes('u'), encode()), 'user="u", roles=["a" "b"], option=<nil>');
  assert.equal(
    textOf('authUsers', bytes('u'), encode({ noPassword: false })),
    'user="u", roles=["a" "b"], option=',
  );
  assert.equal(
    textOf('authUsers', bytes('u'), encode({ noPassword: true })),
    'user="u", roles=["a" "b"], option=no_password:true ',
  );
});

test('returns raw rows for an unknown bucket of any name', () => {
  assert.equal(textOf('constructor', bytes('k'), bytes('v')), 'key="k", value="v"');
  assert.equal(textOf('auth', bytes('authEnabled'), Uint8Array.of(1)), 'key="authEnabled", value=[1]');
});

test('throws on a malformed row', () => {
  assert.throws(() => decodeRow('key', bytes('short'), bytes('')), { code: 'mvcc.value' });
  assert.throws(() => decodeRow('key', encodeRevision(1, 0), bytes('\x0a\x7f')), { code: 'mvcc.value' });
  assert.throws(() => decodeRow('lease', bytes('short'), bytes('')), { code: 'schema.lease' });
  assert.throws(() => decodeRow('meta', bytes('term'), bytes('2')), { code: 'schema.meta' });
});

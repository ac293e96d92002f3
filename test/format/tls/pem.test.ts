import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pemBlocks } from '../../../src/format/tls/pem.ts';

test('reads blocks of any type with headers and CRLF, and ignores surrounding text', () => {
  const text = [
    'Bag Attributes',
    '-----BEGIN EC PARAMETERS-----\r\nAAAA\r\n-----END EC PARAMETERS-----\r',
    '-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nBBBB\n-----END RSA PRIVATE KEY-----',
    '-----BEGIN CERTIFICATE-----\nCCCC',
  ].join('\n');
  assert.deepEqual(
    pemBlocks(Buffer.from(text)).map(({ type }) => type),
    ['EC PARAMETERS', 'RSA PRIVATE KEY'],
  );
  assert.deepEqual(pemBlocks(Buffer.alloc(100)), []);
});

test('skips a block that is cut off or is not base64', () => {
  const [begin, end] = ['-----BEGIN CERTIFICATE-----\n', '-----END CERTIFICATE-----\n'];
  const sound = `${begin}AA==\n${end}`;
  for (const broken of [`${begin}BBBB\n`, `${begin}BBB\n${end}`, `${begin}B!BB\n${end}`])
    assert.deepEqual(pemBlocks(Buffer.from(broken + sound + broken)), [{ type: 'CERTIFICATE', text: sound }]);
});

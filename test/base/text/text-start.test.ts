import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { textStart } from '../../../src/base/text/text-start.ts';

const startOf = (text: string): string | undefined =>
  textStart(new MemorySource(Buffer.from(text, 'latin1'), 'x'));

test('distinguishes text from binary data', () => {
  assert.equal(
    startOf('<html>\r\n\t<body>403 Forbidden'),
    'text that begins with "<html> <body>403 Forbidden"',
  );
  assert.equal(startOf('correct horse battery staple'), 'text');
  for (const data of ['', 'short', `${'x'.repeat(30)}\0`, `${'x'.repeat(30)}\u00e9`])
    assert.equal(startOf(data), undefined);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyText } from '../../../src/base/text/key-text.ts';

test('prints a key as text if it is valid text', () => {
  const latin1 = (text: string): string => Buffer.from(text).toString('latin1');
  for (const text of ['/registry/pods/a', '', 'ключ/日本', 'a "b"'])
    assert.equal(keyText(latin1(text)), text);
  assert.equal(keyText('\xff\x01'), '0xff01');
  assert.equal(keyText('a\nb'), '0x610a62');
});

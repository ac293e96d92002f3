import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escapeText } from '../../../src/base/text/go-text.ts';
import { GoQuoter, hexText, shownText, visibleText } from '../../../src/base/text/shown-text.ts';
import * as fc from '../../support/fast-check.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');

test('returns the same text for any chunking', async () => {
  const part = fc.oneof(
    fc.uint8Array({ maxLength: 5 }),
    fc.string({ unit: 'grapheme' }).map((text) => new Uint8Array(Buffer.from(text))),
  );
  await fc.assert(
    fc.property(fc.array(part), (parts) => {
      const quoter = new GoQuoter();
      const buffer = new Uint8Array(100);
      let text = '';
      for (const one of parts) {
        // The next chunk reuses the same buffer.
        buffer.set(one.subarray(0, 100));
        text += quoter.add(buffer.subarray(0, one.length));
      }
      assert.equal(text + quoter.end(), escapeText(Buffer.concat(parts.map((one) => one.subarray(0, 100)))));
    }),
  );
});

test('leaves printable text unchanged', () => {
  assert.equal(shownText(bytes('a "b" \\')), 'a "b" \\');
  assert.equal(shownText(bytes('a "b"\n')), String.raw`a \"b\"\n`);
  assert.equal(visibleText(bytes('\xff')), undefined);
  assert.equal(visibleText(bytes('')), '');
  assert.equal(hexText(bytes('a\n')), String.raw`\x61\x0a`);
});

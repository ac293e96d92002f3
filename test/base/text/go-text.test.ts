import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPrintable, pieces, quote, readable, startOfText } from '../../../src/base/text/go-text.ts';

test("quotes bytes like Go's %q", () => {
  const known: Array<[bytes: string, text: string]> = [
    ['plain', 'plain'],
    ['"\\', String.raw`\"\\`],
    ['\x00\x07\b\t\n\v\f\r\x1b\x7f', String.raw`\x00\a\b\t\n\v\f\r\x1b\x7f`],
    ['\xe2\x82\xac\xf0\x9f\x98\x80', '€😀'],
    ['\xe2\x80\xa8\xc2\xa0\xc2\x85', String.raw`\u2028\u00a0\u0085`],
    ['\xf3\xa0\x80\x81', String.raw`\U000e0001`],
    ['\xef\xbf\xbd', '\ufffd'],
    // Truncated, overlong, a surrogate, above U+10FFFF.
    ['\xe2\x82', String.raw`\xe2\x82`],
    ['\xc0\x80a\xe0\x80\x80', String.raw`\xc0\x80a\xe0\x80\x80`],
    ['\xed\xa0\x80', String.raw`\xed\xa0\x80`],
    ['\xf4\x90\x80\x80', String.raw`\xf4\x90\x80\x80`],
  ];
  for (const [raw, text] of known) assert.equal(quote(Buffer.from(raw, 'latin1')), `"${text}"`);
});

test('shows printable bytes as text and others as hex', () => {
  assert.equal(readable(Buffer.from('Käse 日本')), 'Käse 日本');
  assert.equal(readable(Buffer.from('a\n')), '610a');
  assert.equal(readable(Uint8Array.of(0xff, 0x41)), 'ff41');
  assert.equal(readable(new Uint8Array()), '');
  assert.equal(isPrintable(Buffer.from(`${'日'.repeat(70_000)}\n`)), false);
  assert.equal(isPrintable(Buffer.from('日'.repeat(70_000))), true);
});

test('splits text at character boundaries without losing bytes', () => {
  const text = Buffer.from(`a${'日😀é'.repeat(20_000)}`);
  const parts = [...pieces(text)];
  assert.ok(parts.length > 1);
  assert.ok(Buffer.concat(parts).equals(text));
  for (const part of parts) assert.ok(isPrintable(part));
  // Invalid UTF-8 may be split anywhere.
  const noise = new Uint8Array(200_000).fill(0x80);
  assert.equal(Buffer.concat([...pieces(noise)]).length, noise.length);
  assert.equal(Buffer.from(startOfText(Buffer.from('é日'), 4)).toString(), 'é');
});

const cases: Array<[hex: string, quoted: string]> = [
  ['', '""'],
  [Buffer.from('key "a"\\b').toString('hex'), String.raw`"key \"a\"\\b"`],
  ['07080c0a0d090b', String.raw`"\a\b\f\n\r\t\v"`],
  ['001b7f', String.raw`"\x00\x1b\x7f"`],
  [Buffer.from('é漢😀').toString('hex'), '"é漢😀"'],
  [Buffer.from('\u00a0\u200b\u{e0001}').toString('hex'), String.raw`"\u00a0\u200b\U000e0001"`],
  [Buffer.from('\ufffd').toString('hex'), '"\ufffd"'],
  // Truncated, overlong, half a surrogate pair, above U+10FFFF.
  ['61e28262', String.raw`"a\xe2\x82b"`],
  ['c080', String.raw`"\xc0\x80"`],
  ['eda080', String.raw`"\xed\xa0\x80"`],
  ['f5808080', String.raw`"\xf5\x80\x80\x80"`],
];
for (const [hex, quoted] of cases) {
  test(quoted, () => {
    assert.equal(quote(Buffer.from(hex, 'hex')), quoted);
  });
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noteText } from '../../../src/commands/db/explained.ts';
import { displayWidth } from '../../../src/ui/print/table.ts';

test('prints eight bytes per line within the terminal width', () => {
  const note = {
    offset: 0x1000,
    size: 30,
    bytes: Uint8Array.from({ length: 20 }, (_, i) => i),
    field: '[3] value',
    value: '日本'.repeat(30),
    meaning: 'a long one',
  };
  for (const width of [70, 80, 120]) {
    const lines = noteText(note, { width, paint: (_colour, text) => text }).split('\n');
    assert.equal(lines.length, 5);
    assert.ok(lines.every((line) => displayWidth(line) <= width));
    assert.match(lines[0]!, /^00001000 {2}00 01 02 03 04 05 06 07 {2}\[3\] value .*…$/);
    assert.equal(lines[2], '00001010  10 11 12 13');
    assert.equal(lines[3], '00001014  … 10 more bytes');
  }
});

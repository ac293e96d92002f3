import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Columns } from '../../../src/ui/print/columns.ts';
import type { ReportEntry } from '../../../src/ui/report-entry.ts';

const entry = (name: string, size: number): ReportEntry => [
  { column: 'name', value: name },
  { value: 'not shown' },
  { column: 'size', value: size },
];

test('aligns columns as kubectl does', () => {
  const columns = new Columns([entry('web', 1), entry('日本', 20)]);
  assert.equal(columns.head(), 'NAME   SIZE\n');
  assert.equal(columns.row(entry('web', 1)), 'web    1\n');
  assert.equal(columns.row(entry('日本', 20)), '日本   20\n');
  assert.equal(columns.foot(), '');
});

test('truncates a late wide cell only on a terminal', () => {
  const first = [entry('web', 1)];
  const late = entry('a-name-that-is-far-longer', 2);
  assert.equal(new Columns(first).row(late), 'a-name-that-is-far-longer   2\n');
  assert.equal(new Columns(first, 80).row(late).length, new Columns(first, 80).row(entry('web', 2)).length);
});

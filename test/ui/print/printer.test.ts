import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flagValues } from '../../../src/ui/flags.ts';
import { printFields } from '../../../src/ui/print/fields.ts';
import { choosePrinter } from '../../../src/ui/print/printer.ts';
import type { Report } from '../../../src/ui/report-entry.ts';
import { printSimple } from '../../../src/ui/print/simple.ts';
import { GLOBAL_FLAGS } from '../../../src/ui/shared-flags.ts';
import { createStyle } from '../../../src/ui/style.ts';
import { UnsupportedError, UsageError } from '../../../src/errors.ts';

const REPORT: Report = {
  entries: [
    [
      { json: 'hash', field: 'Hash', column: 'hash', value: 255, cell: 'ff' },
      { json: 'only', value: 'json' },
      { field: 'Ids', column: 'ids', value: [1n, 2n] },
      { json: 'version', field: 'Version', column: 'version', value: '' },
    ],
  ],
};

test('simple ends with a space if the last value is empty, as in etcdutl', () => {
  assert.equal(printSimple(REPORT), 'ff, [1 2], \n');
});

test('fields prints unquoted values instead of cells', () => {
  assert.equal(printFields(REPORT), '"Hash" : 255\n"Ids" : [1 2]\n"Version" : \n');
});

test('rejects unknown formats', () => {
  const choose = (format: string, compat?: '3.6') => () =>
    choosePrinter({
      style: createStyle(compat),
      flags: flagValues(GLOBAL_FLAGS, [{ name: 'write-out', value: format }]),
      environment: {},
    });
  assert.throws(
    choose('xml'),
    (error) => error instanceof UsageError && error.message === 'unsupported output format',
  );
  assert.throws(choose('toString'), UsageError);
  assert.throws(
    choose('protobuf'),
    (error) =>
      error instanceof UnsupportedError && error.message === 'protobuf not supported as output format',
  );
  for (const format of ['simple', 'table', 'json', 'fields', 'jsonl']) assert.doesNotThrow(choose(format));
  assert.throws(choose('jsonl', '3.6'), UsageError, 'etcdutl has none');
});

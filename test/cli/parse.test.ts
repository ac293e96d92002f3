import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { flagValues, type RawFlags } from '../../src/cli/flags.ts';
import { parseFlags } from '../../src/cli/parse.ts';

async function parse(...argv: string[]): Promise<RawFlags> {
  const line = await readCommandLine(argv, 'etcdkit');
  return parseFlags(line, line.command!.flags);
}

test('passes values through unchanged', async () => {
  for (const value of [
    '5',
    '',
    '0x10',
    '-1',
    '--',
    '"quoted"',
    "'q'",
    '"',
    'a=b',
    'two\nlines',
    'true',
    '1e3',
    'ä b',
  ]) {
    assert.deepEqual(await parse('hashkv', `--rev=${value}`), { rev: value });
  }
});

test('keeps both values of a repeated flag and omits absent flags', async () => {
  assert.deepEqual(await parse('hashkv', '--rev=1', '--rev', '2'), { rev: ['1', '2'] });
});

test('keeps an empty value of a list in any position', async () => {
  for (const values of [
    ['', 'a'],
    ['a', ''],
    ['a', '', 'b'],
  ])
    assert.deepEqual(await parse('edit', ...values.flatMap((value) => ['--delete', value])), {
      delete: values,
    });
});

test('takes the last boolean and joins lists', async () => {
  const raw = await parse(
    'snap',
    'verify',
    'x',
    '--quick',
    '--layers',
    'file,pages',
    '--layers=log',
    '--quick=F',
  );
  const values = flagValues(
    { quick: { kind: 'boolean', text: '' }, layers: { kind: 'list', text: '' } },
    raw,
  );
  assert.deepEqual(values, { quick: false, layers: ['file', 'pages', 'log'] });
});

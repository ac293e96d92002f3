/** Each case is one that yargs misreads by default. An update of yargs must not bring it back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findCtlCommand } from '../../src/commands/ctl/line.ts';
import { CTL_COMMANDS } from '../../src/commands/ctl/table.ts';

const read = (...argv: string[]) => findCtlCommand(argv, CTL_COMMANDS, 'etcdctl');

const NUMBERS = ['1234e5', '0x10', '007', '1.0', '18446744073709551615'];
const TEXTS = ['', '-', 'true', 'false', 'help', '"a"', "'a'", ' a ', 'a=b', 'a.b', 'two\nlines', '$0', '*'];

test('passes operands through unchanged, before and after --', () => {
  for (const word of [...NUMBERS, ...TEXTS]) {
    for (const argv of [
      ['put', 'key', word],
      ['put', 'key', '--prev-kv', word],
      ['put', 'key', '--', word],
    ]) {
      const { command, words, wantsHelp, problem } = read(...argv);
      assert.deepEqual(
        [command?.name, words, wantsHelp, problem],
        ['put', ['put', 'key', word], false, undefined],
      );
    }
  }
});

test('passes values through unchanged, in both spellings', () => {
  for (const value of [...NUMBERS, ...TEXTS, '-1', '--', '--hex']) {
    assert.deepEqual(read('put', '--lease', value).flags, [{ name: 'lease', value }]);
    assert.deepEqual(read('put', `--lease=${value}`).flags, [{ name: 'lease', value }]);
  }
});

test('counts the words before --', () => {
  assert.equal(read('lock', 'a', '--', 'ls', '-l').dashAt, 2);
  assert.equal(read('lock', 'a', '--').dashAt, 2);
  assert.equal(read('lock', 'a', '--user', '--').dashAt, undefined);
});

test("accepts a command's flag before the command", () => {
  const { command, given, problem } = read('endpoint', '--cluster', 'health');
  assert.deepEqual(
    [command?.name, [...given], problem],
    ['endpoint health', [['cluster', 'true']], undefined],
  );
});

test('rejects the flags to which yargs gives a meaning', () => {
  const own = ['_', '$0', '-', '', 'version', 'get-yargs-completions', 'no-hex', 'prevKv', 'hex.a', 'hex\n'];
  for (const name of [...own, 'toString', 'constructor', '__proto__', '1']) {
    const { words, problem } = read('put', 'key', `--${name}=x`);
    assert.deepEqual([words, problem?.message], [['put', 'key'], `unknown flag: --${name}`]);
  }
});

test('repeats no password in a syntax error', () => {
  for (const word of [
    '-password=secret',
    '--pasword=secret',
    '--user:root:secret',
    '---password=secret',
    'root:secret',
  ]) {
    const { problem } = read(word, 'get', 'key');
    assert.doesNotMatch(`${problem!.message} ${problem!.hint}`, /secret/);
  }
});

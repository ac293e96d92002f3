/** Checks the golden files against the rules for text output. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { CTL_FLAGS } from '../../src/commands/ctl/global-flags.ts';
import { checkCtlOperands, findCtlCommand, readCtlArguments } from '../../src/commands/ctl/line.ts';
import { CTL_COMMANDS } from '../../src/commands/ctl/table.ts';
import { goldenFiles, parseGolden } from '../support/golden.ts';

const WIDTH = 100;
/** Commands whose standard output is stored data, or has the format of another tool. */
const PRINTS_DATA =
  /^(?:db\/|k8s\/(?:encryption|get|incident)|kv\/(?:events|get|history)|snap\/|wal\/(?:dump|explain))/;
const COMMAND = /^ +(?:etcd|etcdkit|etcdctl|kubectl|sed|mv|for \w in) /;
/** JSON, `fields`, `table`, metrics, a line of the log, and a row that ends in a key or in the name of a backup. */
const DATA = /^(?:[[{"+|]|,"|etcdkit_|<time>\t)| {2}(?:\/registry\/|etcd-\d{8}T)\S+$/;

const cases = goldenFiles().flatMap(({ name, path }) =>
  parseGolden(readFileSync(path, 'utf8'))
    .filter(({ script }) => !/--compat|_COMPAT|etcdutl /.test(script))
    .map((one) => ({ name, ...one })),
);

test('no line is longer than 100 characters, except for data and commands', () => {
  const long = cases.flatMap(({ name, expected }) => {
    const text = PRINTS_DATA.test(name) ? (expected.split('[stderr]\n')[1] ?? '') : expected;
    const lines = text
      .split('\n')
      .filter((line) => line.length > WIDTH && !COMMAND.test(line) && !DATA.test(line));
    return lines.map((line) => `${name}: ${line}`);
  });
  assert.deepEqual(long, []);
});

test('a good backup gets at most 6 lines, and a damaged input at most 12', () => {
  const reports = cases
    .filter(({ name, script }) => name.startsWith('snapshot/verify') && !script.includes('--verbose'))
    .flatMap(({ expected }) => expected.split(/^\[(?:stderr|exit)/m)[0]!.split(/^(?=\S.*: [A-Z]{4})/m));
  const countsOf = (pattern: RegExp): number[] =>
    reports.filter((one) => pattern.test(one)).map((one) => one.trimEnd().split('\n').length);
  const [good, damaged] = [countsOf(/^.*: GOOD.*\n {2}backup/), countsOf(/^.*: DAMAGED/)];
  assert.ok(good.length > 5 && damaged.length > 5);
  assert.ok(Math.max(...good) <= 6 && Math.max(...damaged) <= 12, `${good.join()}; ${damaged.join()}`);
});

test('every suggested command is valid', async () => {
  const commands = cases.flatMap(({ name, expected }) =>
    /^(?:help|version|completion)/.test(name) ? [] : (expected.match(/(?<=^ +etcdkit ).*/gm) ?? []),
  );
  assert.ok(commands.length > 50);
  for (const text of new Set(commands)) {
    if (text.startsWith('ctl ')) {
      const words = text.split(' ').slice(1);
      const { command, path } = findCtlCommand(words, CTL_COMMANDS, 'etcdkit ctl');
      assert.ok(command, text);
      const { operands } = readCtlArguments(words, { ...CTL_FLAGS, ...command.flags }, path.length);
      checkCtlOperands(command.operands, operands);
      continue;
    }
    const { problem, command, operands } = await readCommandLine(
      text
        .split(/ +#/)[0]!
        .match(/(?:'[^']*'|\\'|\S)+/g)!
        .map((word) => word.replaceAll("'", '')),
      'etcdkit',
    );
    assert.equal(problem, undefined, text);
    // A word in capitals is a placeholder.
    assert.ok(
      !command || operands.filter((one) => !/^[A-Z]+$/.test(one)).length <= command.operands.max,
      text,
    );
  }
});

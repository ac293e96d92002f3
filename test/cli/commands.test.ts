import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import {
  COMMAND_NAMES,
  listCommandsUnder,
  FIRST_WORDS,
  loadCommands,
  NOUNS,
} from '../../src/cli/commands.ts';
import { CTL_FLAGS } from '../../src/commands/ctl/global-flags.ts';
import { CTL_COMMANDS } from '../../src/commands/ctl/table.ts';
import { type Flags, flagValues } from '../../src/ui/flags.ts';
import { GLOBAL_FLAGS, SHARED_FLAGS } from '../../src/ui/shared-flags.ts';
import { withOneSpelling } from '../../src/cli/spellings.ts';
import { ROOT } from './program.ts';

const commands = await loadCommands();
const tables: Flags[] = [GLOBAL_FLAGS, ...commands.map(({ flags }) => flags)];
const allFlags = tables.flatMap((flags) => Object.entries(flags));

test('lists every command under its own name, with a short summary', () => {
  assert.deepEqual(
    commands.map(({ name }) => name),
    COMMAND_NAMES,
  );
  for (const { summary } of commands) assert.ok(summary.length <= 80, summary);
  for (const noun of FIRST_WORDS.filter((word) => !COMMAND_NAMES.includes(word)))
    if (listCommandsUnder(noun).length > 0) assert.ok(NOUNS[noun], noun);
});

test('every example is valid and fits on one line', async () => {
  for (const command of commands) {
    assert.ok(command.examples.length > 0, command.name);
    for (const [line] of command.examples) {
      assert.ok(line.length <= 90, line);
      // Splits the line as a shell would.
      const words = line.split(/ [|<>] /)[0]!.match(/'[^']*'|\S+/g)!;
      const read = await readCommandLine(words, 'etcdkit');
      assert.equal(read.problem, undefined, line);
      assert.equal(read.command, command, line);
      assert.ok(
        read.operands.length >= command.operands.min && read.operands.length <= command.operands.max,
        line,
      );
    }
  }
});

test('every command has golden cases', () => {
  for (const { name } of commands) {
    const golden = join('test', 'golden', `${name.replace(' ', '/')}.txt`);
    assert.ok(existsSync(join(ROOT, golden)), `${golden} is missing`);
  }
});

test('every shared flag is used by several commands', () => {
  for (const [name, shared] of Object.entries(SHARED_FLAGS)) {
    assert.ok(allFlags.filter(([, flag]) => flag.text === shared.text).length > 1, name);
  }
});

test('a flag has the same syntax in every command, and a letter belongs to one flag', () => {
  for (const [name, flag] of allFlags) {
    for (const [otherName, other] of allFlags) {
      if (name === otherName) assert.equal(flag.kind === 'boolean', other.kind === 'boolean', name);
      if (name === otherName) assert.equal(flag.short, other.short, name);
      else if (flag.short) assert.notEqual(flag.short, other.short, name);
    }
  }
});

test('every default is a valid value', () => {
  for (const flags of tables) assert.doesNotThrow(() => flagValues(flags, []));
});

test('messages name only flags that exist', () => {
  const names = new Set(
    [...tables, CTL_FLAGS, ...CTL_COMMANDS.map(({ flags }) => flags)].flatMap(Object.keys),
  );
  const folder = join(ROOT, 'src', 'cli');
  for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!path.endsWith('.ts')) continue;
    for (const [, name] of readFileSync(join(folder, path), 'utf8').matchAll(/flagText\('([^']+)'\)/g)) {
      assert.ok(names.has(name!), `${path}: ${name}`);
    }
  }
});

/** Commands that read no files, and the two whose `--data-dir` is the directory that they write. */
const WITHOUT_INPUT = [
  'doctor',
  'member replace',
  'member restore',
  'member stop',
  'member start',
  'member install',
  'backup',
  'backup ls',
  'backup prune',
  'version',
  'completion',
  'runbook',
];
const WRITERS = ['snapshot restore', 'serve'];

test('every command that reads takes its input as an argument or as --data-dir', async () => {
  for (const { name, operands } of commands.filter(
    (one) => ![...WITHOUT_INPUT, ...WRITERS].includes(one.name),
  )) {
    // The argument of `save` is its input only if the output is named.
    const start = [...name.split(' '), ...(name === 'snapshot save' ? ['-o', 'out'] : [])];
    const inputsOf = async (...words: string[]): Promise<unknown> => {
      const line = withOneSpelling(await readCommandLine([...start, ...words], 'etcdkit'));
      assert.equal(line.problem, undefined, name);
      return operands.flags ? [line.given.get('data-dir'), ...line.operands] : line.operands;
    };
    assert.ok(operands.max > 0, name);
    assert.deepEqual([await inputsOf('in'), await inputsOf('--data-dir', 'in')], [['in'], ['in']], name);
  }
});

test('every command takes --json, and a version as --target-version or --to', async () => {
  for (const { name, flags } of commands) {
    const read = async (...words: string[]): Promise<ReadonlyMap<string, string>> =>
      withOneSpelling(await readCommandLine([...name.split(' '), ...words], 'etcdkit')).given;
    assert.equal((await read('--json')).get('write-out'), 'json', name);
    if (name === 'serve') continue;
    const versions = Object.keys(flags).filter((flag) => flags[flag]!.words?.includes('3.6'));
    assert.deepEqual(versions, 'target-version' in flags ? ['target-version'] : [], name);
    if (versions.length > 0) assert.equal((await read('--to', '3.6')).get('target-version'), '3.6', name);
  }
});

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { COMMAND_NAMES, commandsOf, FIRST_WORDS, loadCommands, NOUNS } from '../../src/cli/commands.ts';
import { CTL_FLAGS } from '../../src/cli/ctl/global-flags.ts';
import { CTL_COMMANDS } from '../../src/cli/ctl/table.ts';
import { type Flags, flagValues } from '../../src/cli/flags.ts';
import { GLOBAL_FLAGS, SHARED_FLAGS } from '../../src/cli/shared-flags.ts';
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
  for (const noun of FIRST_WORDS) if (commandsOf(noun).length > 0) assert.ok(NOUNS[noun], noun);
});

test('every example is valid and fits on one line', async () => {
  for (const command of commands) {
    assert.ok(command.examples.length > 0, command.name);
    for (const [line] of command.examples) {
      assert.ok(line.length <= 90, line);
      // Splits the line as a shell would.
      const words = line.split(/ [|>] /)[0]!.match(/'[^']*'|\S+/g)!;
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
    assert.ok(allFlags.filter(([, flag]) => flag === shared).length > 1, name);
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

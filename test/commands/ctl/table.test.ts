import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CTL_FLAGS } from '../../../src/commands/ctl/global-flags.ts';
import { checkCtlOperands, findCtlCommand, readCtlArguments } from '../../../src/commands/ctl/line.ts';
import { CTL_COMMANDS, CTL_GROUPS } from '../../../src/commands/ctl/table.ts';

test('every command has a short summary, and every group has one', () => {
  for (const { name, summary } of CTL_COMMANDS) {
    assert.ok(summary.length <= 80, summary);
    assert.ok(CTL_GROUPS[name.split(' ').slice(0, -1).join(' ')], name);
  }
});

test('every example is valid', () => {
  for (const command of CTL_COMMANDS) {
    assert.ok(command.examples.length > 0, command.name);
    for (const [line] of command.examples) {
      const words = line.split(/ [|<>] /)[0]!.match(/'[^']*'|\S+/g)!;
      const { command: found, path, problem } = findCtlCommand(words, CTL_COMMANDS, 'etcdctl');
      assert.equal(problem, undefined, line);
      assert.equal(found, command, line);
      const { operands } = readCtlArguments(words, { ...CTL_FLAGS, ...command.flags }, path.length);
      checkCtlOperands(command.operands, operands);
    }
  }
});

test('a flag is boolean in all commands or in none', () => {
  const flags = [CTL_FLAGS, ...CTL_COMMANDS.map((command) => command.flags)].flatMap((table) =>
    Object.entries(table),
  );
  for (const [name, { kind }] of flags)
    assert.equal(kind === 'boolean', flags.find(([other]) => other === name)![1].kind === 'boolean', name);
});

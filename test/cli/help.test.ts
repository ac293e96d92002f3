import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { FIRST_WORDS, loadCommands } from '../../src/cli/commands.ts';
import { type Flags, flagText } from '../../src/ui/flags.ts';
import { helpText } from '../../src/cli/help.ts';
import { GLOBAL_FLAGS } from '../../src/ui/shared-flags.ts';

test('help lists every visible flag and every example of a command', async () => {
  for (const command of await loadCommands()) {
    const text = await helpText(await readCommandLine(command.name.split(' '), 'etcdkit'), 'etcdkit');
    const flags: Flags = { ...GLOBAL_FLAGS, ...command.flags };
    for (const [name, { isHidden }] of Object.entries(flags)) {
      assert.equal(new RegExp(`${flagText(name)}(?![\\w-])`).test(text), !isHidden, name);
    }
    for (const [line] of command.examples) assert.ok(text.includes(`\n  etcdkit ${line}\n`), line);
    assert.ok(text.startsWith(`etcdkit ${command.name}`));
  }
});

test('help for the program lists every command', async () => {
  const text = await helpText(await readCommandLine([], 'etcdutl'), 'etcdutl');
  for (const word of FIRST_WORDS) assert.ok(text.includes(`etcdutl ${word}`));
});

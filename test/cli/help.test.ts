import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { FIRST_WORDS, loadCommands } from '../../src/cli/commands.ts';
import { type Flags, flagText } from '../../src/ui/flags.ts';
import { inheritedFlags } from '../../src/ui/global-flags.ts';
import { helpText } from '../../src/cli/help.ts';
import { GLOBAL_FLAGS } from '../../src/ui/shared-flags.ts';
import { runCommand } from '../support/command.ts';

test('help lists every visible flag and every example of a command', async () => {
  for (const command of await loadCommands()) {
    const text = await helpText(await readCommandLine(command.name.split(' '), 'etcdkit'), 'etcdkit');
    const flags: Flags = { ...inheritedFlags(GLOBAL_FLAGS, command), ...command.flags };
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

test('help shows only the global flags and formats that a command has', async () => {
  const cases: ReadonlyArray<[line: string, shown: RegExp, omitted: RegExp]> = [
    ['version', /format: simple, json /, /--timeout|--identity|--log-level/],
    ['serve', /--identity/, /--write-out|--json|--compat /],
    ['k8s serve', /--identity/, /--write-out|--json|--compat /],
    ['check disk', /jsonl/, /--timeout|--identity|s3:|archive/],
    ['kv ls', /--identity/, /--compat /],
    ['snapshot status', /--compat /, /prometheus/],
    ['ctl put', /simple, json, protobuf, fields /, /table/],
    ['ctl member list', /fields, table/, /jsonl/],
    ['ctl defrag', /simple, prometheus/, /protobuf/],
    ['ctl snapshot status', /table/, /--endpoints|protobuf/],
  ];
  for (const [line, shown, omitted] of cases) {
    const { raw } = await runCommand([...line.split(' '), '--help']);
    const text = raw.stdout.toString().replaceAll(/\s+/g, ' ');
    assert.match(text, shown, line);
    assert.doesNotMatch(text, omitted, line);
  }
});

/** Runs a command, and applies the contracts that hold for every command on every input. Add a new one here. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { after } from 'node:test';
import { type CommandOptions, type CommandResult, runCommand } from '../support/command.ts';
import { assertValidJson } from '../support/json-validation.ts';
import { scratch } from '../support/scratch.ts';

/** The TMPDIR of the commands. */
const temporary = scratch({ after });

export async function runChecked(
  argv: readonly string[],
  { directory }: Pick<CommandOptions, 'directory'> = {},
): Promise<CommandResult> {
  const environment = { TMPDIR: temporary };
  const result = await runCommand(argv, { directory, environment });
  const stdout = result.raw.stdout.toString();
  const text = stdout + result.stderr;
  const line = argv.join(' ');

  assert.deepEqual(readdirSync(temporary), [], `${line} leaves temporary files`);
  assert.ok(!text.includes(temporary), `${line} names a temporary file`);
  assert.doesNotMatch(text, /etcdkit-\d+-[0-9a-f]{8}|etcdkit-unpacked/, `${line} names a temporary file`);
  assert.doesNotMatch(stdout, /^\[?\{\}[,\]]?$/m, `${line} prints an empty report`);
  assert.doesNotMatch(stdout, /^\+\+\n\|\|\n\+\+\n\|\|/m, `${line} prints rows without columns`);
  await assertValidJson({ programPath: 'etcdkit', argv, environment, stdout });
  return result;
}

import { test } from 'node:test';
import { convertCommand } from '../../../src/commands/convert/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addAwkwardInputs } from '../../support/awkward-inputs.ts';

const TESTS = flagEffectTests(
  convertCommand,
  {
    to: ['convert backup.db -o new --to level', '--to bolt', /already uses the bolt engine/],
    output: ['convert backup.db -o new --to level', '-o plain.db', /plain\.db exists/],
    'wal-dir': ['convert split -o new --to level', '--wal-dir wal', /no segments|no such file/],
  },
  { prepare: addAwkwardInputs },
);
for (const [title, run] of TESTS) test(title, run);

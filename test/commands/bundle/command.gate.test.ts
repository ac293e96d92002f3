import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bundleCreateCommand } from '../../../src/commands/bundle/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { connectionEffects } from '../../support/shared-effects.ts';

function writeChanged(directory: string): void {
  const bytes = readFileSync(join(directory, 'backup.db'));
  bytes[bytes.length - 1]! ^= 1;
  writeFileSync(join(directory, 'changed.db'), bytes);
}

const TESTS = flagEffectTests(
  bundleCreateCommand,
  {
    ...connectionEffects('bundle create -o new.tar'),
    output: ['bundle create backup.db', '-o new.tar', /^file new\.tar$/m],
    'to-command': ['bundle create backup.db', '--to-command cat>piped', /^file piped$/m],
    'wal-dir': [
      'bundle create -o new.tar --endpoints 127.0.0.1:0',
      '--wal-dir wal',
      /requires a data directory/,
    ],
    'accept-loss': ['bundle create changed.db -o new.tar', '--accept-loss', /^file new\.tar$/m],
    'with-time': [
      'bundle create backup.db -o new.tar',
      '--with-time',
      /SOURCE_DATE_EPOCH/,
      () => ({ environment: { SOURCE_DATE_EPOCH: 'never' } }),
    ],
    quiet: ['bundle create backup.db -o new.tar', '--quiet', /^bundled/m],
  },
  { prepare: writeChanged },
);
for (const [title, run] of TESTS) test(title, run);

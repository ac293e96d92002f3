import { test } from 'node:test';
import { saveCommand } from '../../../src/commands/save/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { connectionEffects, hostEffects, plantDisk } from '../../support/shared-effects.ts';

const SERVER = 'save -o new.db --endpoints 127.0.0.1:0';

const TESTS = flagEffectTests(
  saveCommand,
  {
    ...connectionEffects('save -o new.db'),
    ...hostEffects('save -o new.db'),
    'data-dir': ['save -o new.db', '--data-dir data', /^file new\.db$/m],
    output: ['save --data-dir data', '-o new.db', /^file new\.db$/m],
    'wal-dir': ['save data -o new.db', '--wal-dir disk', /^file new\.db$/m],
    'target-version': [SERVER, '--target-version 3.6', /requires --data-dir/],
    'ignore-cluster-id': [SERVER, '--ignore-cluster-id', /requires --data-dir/],
    'keep-tail': [SERVER, '--keep-tail', /requires --data-dir/],
    'accept-loss': [SERVER, '--accept-loss', /requires --data-dir/],
    verbose: [SERVER, '--verbose', /requires --data-dir/],
    quiet: ['save data -o new.db', '--quiet', /^saved/m],
  },
  { prepare: plantDisk },
);
for (const [title, run] of TESTS) test(title, run);

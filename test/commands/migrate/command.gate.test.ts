import { test } from 'node:test';
import { migrateCommand } from '../../../src/commands/migrate/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addAwkwardInputs } from '../../support/awkward-inputs.ts';
import { withoutFlock } from '../../support/shared-effects.ts';

const TESTS = flagEffectTests(
  migrateCommand,
  {
    'wal-dir': ['migrate split --to 3.7', '--wal-dir wal', /^exit 0/],
    'target-version': ['migrate data --to 3.6', '--to 3.7', /from 3\.6 to 3\.7/],
    force: ['migrate data --to 3.5', '--force', /etcd 3\.5 will not start:/],
    'dry-run': ['migrate data --to 3.7', '--dry-run', /^would migrate/m],
    'fix-cluster-version': ['migrate data --to 3.5', '--fix-cluster-version', /^exit 0/],
    'no-lock': ['migrate data --to 3.7', '--no-lock', /^exit 0/, withoutFlock],
  },
  { prepare: addAwkwardInputs },
);
for (const [title, run] of TESTS) test(title, run);

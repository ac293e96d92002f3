import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { upgradeCheckCommand } from '../../../src/commands/upgrade-check/command.ts';
import { unpacked } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { connectionEffects } from '../../support/shared-effects.ts';

const TESTS = flagEffectTests(
  upgradeCheckCommand,
  {
    'target-version': ['upgrade check data --to 3.6', '--to 3.7', /for etcd 3\.7/],
    'wal-dir': ['upgrade check data --to 3.6', '--wal-dir absent', /^exit 0/],
    'config-file': ['upgrade check data --to 3.6', '--config-file etcd.yml', /not checked: settings/],
    root: ['upgrade check --to 3.6', '--root empty', /below \S*empty$/m],
    installation: ['upgrade check --to 3.6 --root empty', '--installation absent', /absent/],
    'quota-backend-bytes': ['upgrade check data --to 3.6', '--quota-backend-bytes 4096', /^exit 0/],
    'max-learners': ['upgrade check learners --to 3.6', '--max-learners 2', /the database lists 2 /],
    ...connectionEffects('upgrade check learners --to 3.6'),
    quiet: ['upgrade check data --to 3.6', '--quiet', /READY/],
  },
  {
    prepare(directory) {
      writeFileSync(join(directory, 'etcd.yml'), 'name: a\n');
      mkdirSync(join(directory, 'empty'));
      symlinkSync(unpacked('datadir/learners-3.5.19.tar.gz', 'learners'), join(directory, 'learners'));
    },
  },
);
for (const [title, run] of TESTS) test(title, run);

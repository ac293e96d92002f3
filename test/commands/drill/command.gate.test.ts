import { test } from 'node:test';
import { drillCommand } from '../../../src/commands/drill/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addAwkwardInputs } from '../../support/awkward-inputs.ts';

const FAILING = 'drill backup.db --etcd absent';

const TESTS = flagEffectTests(
  drillCommand,
  {
    etcd: ['drill backup.db', '--etcd=', /must not be empty/],
    output: [FAILING, '-o data', /data exists/],
    'start-timeout': ['drill backup.db', '--start-timeout 1ms', /did not answer/],
    'write-out': [FAILING, '-w prometheus', /^etcdkit_drill_success\S* 0$/m],
    'max-age': ['drill backup.db', '--max-age 1ms', /TOO OLD/],
    exclude: ['drill backups --etcd absent', '--exclude a.db', /a\.db is skipped/],
    source: ['drill backups --etcd absent', '--source other', /no backup from source other/],
    'encryption-config': [FAILING, '--encryption-config absent.yaml', /absent\.yaml/],
    until: [FAILING, '--until 999', /is in the future/],
    backups: ['drill backup.db --until 5', '--backups absent.db', /absent\.db/],
    'target-version': ['drill backup.db', '--to 3.5', /as etcd 3\.5/],
    'keep-tail': [FAILING, '--keep-tail', /--keep-tail requires a data directory/],
    'accept-loss': ['drill cut.db', '--accept-loss', /COMES UP, but data is lost/],
    'skip-hash-check': ['drill plain.db', '--skip-hash-check', /COMES UP/],
  },
  { prepare: addAwkwardInputs },
);
for (const [title, run] of TESTS) test(title, run);

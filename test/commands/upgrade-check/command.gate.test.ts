import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { upgradeCheckCommand } from '../../../src/commands/upgrade-check/command.ts';
import { unpacked } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { connectionEffects } from '../../support/shared-effects.ts';

/** Adds a member that is locked as by a running etcd, and too large for a copy. */
async function addLargeMember(directory: string, t: TestContext): Promise<void> {
  cpSync(join(directory, 'data'), join(directory, 'large'), { recursive: true });
  const database = join(directory, 'large/member/snap/db');
  truncateSync(database, 2 ** 30 + 4096);
  const holder = spawn('flock', [database, 'sh', '-c', 'echo; read -r line']);
  t.after(() => holder.stdin.end());
  await once(holder.stdout, 'data');
}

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
    ...connectionEffects('upgrade check large --to 3.6'),
    quiet: ['upgrade check data --to 3.6', '--quiet', /READY/],
  },
  {
    async prepare(directory, t) {
      await addLargeMember(directory, t);
      writeFileSync(join(directory, 'etcd.yml'), 'name: a\n');
      mkdirSync(join(directory, 'empty'));
      symlinkSync(unpacked('datadir/learners-3.5.19.tar.gz', 'learners'), join(directory, 'learners'));
    },
  },
);
for (const [title, run] of TESTS) test(title, run);

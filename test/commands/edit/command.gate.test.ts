import assert from 'node:assert/strict';
import { test } from 'node:test';
import { edit, editCommand } from '../../../src/commands/edit/command.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { addAwkwardInputs } from '../../support/awkward-inputs.ts';
import { fixture } from '../../support/fixtures.ts';
import { Readable } from 'node:stream';

const DRY = 'edit backup.db --disarm --dry-run';

const typePassword: SetUp = (_, t) => {
  t.mock.getter(process, 'stdin', () => Readable.from([Buffer.from('secret\n')]));
};

const TESTS = flagEffectTests(
  editCommand,
  {
    'wal-dir': ['edit split --disarm --dry-run', '--wal-dir wal', /^exit 0/],
    output: ['edit backup.db --disarm', '-o new.db', /^file new\.db$/m],
    compact: [DRY, '--compact 15', /compacted the history at revision 15/],
    delete: [DRY, '--delete key1', /deleted the key "key1"/],
    'delete-prefix': [DRY, '--delete-prefix key', /with the prefix "key"/],
    'keep-prefix': ['edit backup.db --dry-run', '--keep-prefix leased', /kept only 2 keys/],
    disarm: ['edit backup.db --compact --dry-run', '--disarm', /no alarm is active/],
    'revoke-lease': [DRY, '--revoke-lease 6155a1fc06338611', /revoked lease/],
    auth: [DRY, '--auth disable', /authentication is already disabled/],
    password: [DRY, '--password root', /changed the password of user "root"/, typePassword],
    'accept-loss': ['edit plain.db --disarm --dry-run', '--accept-loss', /^exit 0/],
    'dry-run': ['edit backup.db --disarm -o new.db', '--dry-run', /^file new\.db$/m],
  },
  { prepare: addAwkwardInputs },
);
for (const [title, run] of TESTS) test(title, run);

test('the library function takes the new password from its callback', async () => {
  const onPassword = (user: string): string => `secret of ${user}`;
  const { changes } = await edit(fixture('snap/snap-3.6.db'), { password: 'root', onPassword, dryRun: true });
  assert.deepEqual(changes, ['changed the password of user "root"']);
});

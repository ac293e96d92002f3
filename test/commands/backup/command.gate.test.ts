import { test } from 'node:test';
import { backupCommand } from '../../../src/commands/backup/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { connectionEffects, hostEffects, plantDisk } from '../../support/shared-effects.ts';

const TESTS = flagEffectTests(
  backupCommand,
  {
    ...connectionEffects('backup backups'),
    ...hostEffects('backup backups'),
    keep: 'commands/backup/backup.gate.test.ts',
    'keep-daily': 'commands/backup/backup.gate.test.ts',
    'keep-weekly': 'commands/backup/backup.gate.test.ts',
    'keep-monthly': 'commands/backup/backup.gate.test.ts',
    source: ['backup backups --endpoints 127.0.0.1:0', '--source a/b', /--source needs/],
    'encrypt-to': ['backup backups --endpoints 127.0.0.1:0', '--encrypt-to wrong', /not a public key/],
    include: 'commands/backup/included.gate.test.ts',
    sse: ['backup backups --endpoints 127.0.0.1:0', '--sse AES256', /needs a destination in S3/],
    'sse-kms-key-id': 'commands/backup/destination.gate.test.ts',
    output: ['backup backups -w prometheus', '-o job.prom', /^file job\.prom$/m],
  },
  { prepare: plantDisk },
);
for (const [title, run] of TESTS) test(title, run);

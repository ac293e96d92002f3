import { test } from 'node:test';
import { backupCommand } from '../../../src/commands/backup/command.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { connectionEffects, hostEffects, plantDisk } from '../../support/shared-effects.ts';
import { startBackupSource } from '../../support/backup-source.ts';
import { addOldBackups } from './job.ts';

const JOB = 'backup backups --source job --endpoints $PLACE --dial-timeout 10m';
const OLDEST = /^file backups\/etcd-20200101/m;

const serveBesideBackups =
  (rules: string): SetUp =>
  async (directory, t) => {
    addOldBackups(directory, rules);
    return { place: (await startBackupSource(t)).endpoint };
  };

const DOWN = 'backup backups --endpoints 127.0.0.1:0';
const FOLLOW = `${DOWN} --follow --keep 1`;

const TESTS = flagEffectTests(
  backupCommand,
  {
    ...connectionEffects('backup backups'),
    ...hostEffects('backup backups'),
    keep: [JOB, '--keep 2', OLDEST, serveBesideBackups('n2')],
    'keep-daily': [JOB, '--keep-daily 2', OLDEST, serveBesideBackups('d2')],
    'keep-weekly': [JOB, '--keep-weekly 2', OLDEST, serveBesideBackups('w2')],
    'keep-monthly': [JOB, '--keep-monthly 2', OLDEST, serveBesideBackups('m2')],
    compress: [JOB, '--compress zstd', /\.db\.zst/, serveBesideBackups('')],
    source: ['backup backups --endpoints 127.0.0.1:0', '--source a/b', /--source needs/],
    'encrypt-to': ['backup backups --endpoints 127.0.0.1:0', '--encrypt-to wrong', /not a public key/],
    include: [
      'backup backups --endpoints 127.0.0.1:0',
      '--include backup.db',
      /--include needs --encrypt-to/,
    ],
    follow: [DOWN, '--follow', /needs --keep/],
    interval: [FOLLOW, '--interval 1ms', /--interval must be at least/],
    'backup-interval': [FOLLOW, '--backup-interval 1ms', /--backup-interval must be at least/],
    'data-dir': [FOLLOW, '--data-dir data', /needs --data-dir/],
    'wal-dir': [FOLLOW, '--wal-dir data/member/wal', /needs --data-dir/],
    sse: ['backup backups --endpoints 127.0.0.1:0', '--sse AES256', /needs a destination in S3/],
    'sse-kms-key-id': [
      'backup backups --endpoints 127.0.0.1:0',
      '--sse-kms-key-id key',
      /needs a destination in S3/,
    ],
    output: ['backup backups -w prometheus', '-o job.prom', /^file job\.prom$/m],
  },
  { prepare: plantDisk },
);
for (const [title, run] of TESTS) test(title, run);

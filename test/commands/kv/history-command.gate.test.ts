import { test } from 'node:test';
import { kvHistoryCommand } from '../../../src/commands/kv/history-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const KEY = 'kv history backup.db afterc';

const TESTS = flagEffectTests(kvHistoryCommand, {
  prefix: ['kv history backup.db after', '--prefix', /afterc/],
  diff: [KEY, '--diff', /"1" → "2"/],
  'from-rev': [KEY, '--from-rev 18', /version 1/],
  'to-rev': [KEY, '--to-rev 17', /version 2/],
  rev: [KEY, '--rev 17', /version 2/],
  until: [KEY, '--until 17', /version 2/],
  backups: ['kv history data key1 --rev 5', '--backups backup.db', /was compacted/],
  'encryption-config': [KEY, '--encryption-config absent.yaml', /absent\.yaml/],
  'wal-dir': ['kv history data afterc', '--wal-dir absent', /no WAL at absent/],
});
for (const [title, run] of TESTS) test(title, run);

import { test } from 'node:test';
import { kvLsCommand } from '../../../src/commands/kv/ls-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster } from '../../support/kubernetes.ts';

const TESTS = flagEffectTests(
  kvLsCommand,
  {
    prefix: ['kv ls backup.db', 'key', /txn1/],
    depth: ['kv ls cluster.db', '--depth 2', / pods\/$/m],
    rev: ['kv ls backup.db', '--rev 12', /key3/],
    until: ['kv ls backup.db', '--until 12', /key3/],
    backups: ['kv ls data --rev 5', '--backups backup.db', /was compacted/],
    'wal-dir': ['kv ls data', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

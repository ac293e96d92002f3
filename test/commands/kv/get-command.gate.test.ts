import { test } from 'node:test';
import { kvGetCommand } from '../../../src/commands/kv/get-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const KEYS = 'kv get backup.db key --prefix';

const TESTS = flagEffectTests(kvGetCommand, {
  prefix: ['kv get backup.db key', '--prefix', /^key5$/m],
  'from-key': ['kv get backup.db key', '--from-key', /^txn1$/m],
  rev: [KEYS, '--rev 12', /^key3$/m],
  until: [KEYS, '--until 12', /^key3$/m],
  backups: ['kv get data key1 --rev 5', '--backups backup.db', /was compacted/],
  'wal-dir': ['kv get data key1', '--wal-dir absent', /no WAL at absent/],
  limit: [KEYS, '--limit 1', /^key2$/m],
  order: [`${KEYS} --limit 1`, '--order descend', /^key8$/m],
  'sort-by': [`${KEYS} --order ascend --limit 1`, '--sort-by modify', /^key5$/m],
  'keys-only': ['kv get backup.db afterc', '--keys-only', /^2$/m],
  'count-only': [KEYS, '--count-only', /^6$/m],
  'min-mod-rev': [KEYS, '--min-mod-rev 11', /^key1$/m],
  'max-mod-rev': [KEYS, '--max-mod-rev 9', /^key1$/m],
  'min-create-rev': [KEYS, '--min-create-rev 5', /^key1$/m],
  'max-create-rev': [KEYS, '--max-create-rev 5', /^key8$/m],
  'range-end': ['kv get backup.db key1', 'key6', /^key5$/m],
});
for (const [title, run] of TESTS) test(title, run);

import { test } from 'node:test';
import { kvEventsCommand } from '../../../src/commands/kv/events-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const EVENTS = 'kv events backup.db -w simple';

const TESTS = flagEffectTests(kvEventsCommand, {
  key: [EVENTS, 'afterc', /^txn1$/m],
  'range-end': [`${EVENTS} a`, 'b', /^afterc$/m],
  prefix: [`${EVENTS} txn`, '--prefix', /^txn1$/m],
  'from-key': [`${EVENTS} l`, '--from-key', /^txn1$/m],
  'from-rev': [EVENTS, '--from-rev 17', /^txn1$/m],
  'to-rev': [EVENTS, '--to-rev 15', /^txn1$/m],
  backups: ['kv events data --from-rev 5', '--backups backup.db', /was compacted/],
  'wal-dir': ['kv events data', '--wal-dir absent', /no WAL at absent/],
});
for (const [title, run] of TESTS) test(title, run);

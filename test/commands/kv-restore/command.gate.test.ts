import { test } from 'node:test';
import { kvRestoreCommand } from '../../../src/commands/kv-restore/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { connectionEffects, hostEffects, plantDisk } from '../../support/shared-effects.ts';

const LINE = 'kv restore backup.db key1 --endpoints 127.0.0.1:0';
const SERVED = 'commands/kv-restore/kv-restore.gate.test.ts';

const TESTS = flagEffectTests(
  kvRestoreCommand,
  {
    ...connectionEffects('kv restore backup.db key1'),
    ...hostEffects('kv restore backup.db key1 --host'),
    host: ['kv restore backup.db key1 --root disk', '--host', /another\s+machine/],
    rev: [LINE, '--rev 1000', /cannot connect/],
    until: [LINE, '--until before-delete:key3', /reading at revision 12/],
    backups: ['kv restore data key1 --rev 5 --endpoints 127.0.0.1:0', '--backups backup.db', /was compacted/],
    if: [LINE, '--if unchanged', /needs --preview-rev/],
    'preview-rev': [`${LINE} --if unchanged`, '--preview-rev 1', /needs --preview-rev/],
    'dry-run': [`${LINE} --if unchanged`, '--dry-run', /needs --preview-rev/],
    'wal-dir': ['kv restore data key1 --endpoints 127.0.0.1:0', '--wal-dir absent', /absent/],
    prefix: SERVED,
    leases: SERVED,
    record: SERVED,
  },
  { prepare: plantDisk },
);
for (const [title, run] of TESTS) test(title, run);

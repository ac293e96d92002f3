import { test } from 'node:test';
import { kvRestoreCommand } from '../../../src/commands/kv-restore/command.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { connectionEffects, hostEffects, plantDisk } from '../../support/shared-effects.ts';
import { serveAt } from '../../support/served.ts';
import { join } from 'node:path';
import { scratch } from '../../support/scratch.ts';

const LINE = 'kv restore backup.db key1 --endpoints 127.0.0.1:0';

const serveEmpty: SetUp = async (_, t) => {
  const removals: Array<() => void> = [];
  const { server, endpoint } = await serveAt(join(scratch({ after: (run) => removals.push(run) }), 'data'));
  t.after(() => server.stop(1000).finally(removals[0]));
  return { place: endpoint };
};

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
    prefix: ['kv restore backup.db key --endpoints $PLACE', '--prefix', /^exit 0/, serveEmpty],
    'to-prefix': [
      'kv restore backup.db key --prefix --endpoints $PLACE',
      '--to-prefix copy/',
      /"copy\/1"/,
      serveEmpty,
    ],
    'delete-extra': [`${LINE} --prefix`, '--delete-extra', /needs --preview-rev/],
    'preview-id': [
      'kv restore backup.db key1 --endpoints $PLACE',
      '--preview-id 0',
      /another cluster/,
      serveEmpty,
    ],
    leases: ['kv restore backup.db leased1 --endpoints $PLACE', '--leases drop', /^exit 0/, serveEmpty],
    record: [
      'kv restore backup.db key1 --endpoints $PLACE',
      '--record own.jsonl',
      /^file own\.jsonl$/m,
      serveEmpty,
    ],
  },
  { prepare: plantDisk },
);
for (const [title, run] of TESTS) test(title, run);

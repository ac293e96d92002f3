import { test } from 'node:test';
import { diffCommand } from '../../../src/commands/diff/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildDatabase, put } from '../../store/database-builder.ts';

const DIFF = 'diff backup.db@12 backup.db';

/** Adds two databases that differ only in the lease of a key. */
function addLeasedKeys(directory: string): void {
  for (const lease of [7n, 8n])
    writeFileSync(join(directory, `${lease}.db`), buildDatabase({ records: [put(2, 'a', { lease })] }));
}

const TESTS = flagEffectTests(diffCommand, {
  under: [DIFF, '--under txn', /afterc/],
  namespace: [DIFF, '-n shop', /no Kubernetes objects/],
  'registry-prefix': [`${DIFF} -n shop`, '--registry-prefix /other', /under \/other/],
  until: ['diff backup.db backup.db', '--until 12', /^- key3$/m],
  backups: ['diff data@5 data', '--backups backup.db', /was compacted/],
  'encryption-config': [DIFF, '--encryption-config absent.yaml', /absent\.yaml/],
  'ignore-lease': ['diff 7.db 8.db', '--ignore-lease', /^~ a/m, addLeasedKeys],
  values: ['diff backup.db@17 backup.db', '--values', /"1" → "2"/],
});
for (const [title, run] of TESTS) test(title, run);

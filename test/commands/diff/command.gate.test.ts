import { test } from 'node:test';
import { diffCommand } from '../../../src/commands/diff/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';

const DIFF = 'diff backup.db@12 backup.db';

const TESTS = flagEffectTests(diffCommand, {
  under: [DIFF, '--under txn', /afterc/],
  namespace: [DIFF, '-n shop', /no Kubernetes objects/],
  'registry-prefix': [`${DIFF} -n shop`, '--registry-prefix /other', /under \/other/],
  until: ['diff backup.db backup.db', '--until 12', /^- key3$/m],
  backups: ['diff data@5 data', '--backups backup.db', /was compacted/],
  'encryption-config': [DIFF, '--encryption-config absent.yaml', /absent\.yaml/],
  'ignore-lease': 'commands/diff/diff.gate.test.ts',
  values: ['diff backup.db@17 backup.db', '--values', /"1" → "2"/],
});
for (const [title, run] of TESTS) test(title, run);

import { test } from 'node:test';
import { k8sDumpCommand } from '../../../src/commands/k8s/dump-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster } from '../../support/kubernetes.ts';

const LINE = 'k8s dump cluster.db';

const TESTS = flagEffectTests(
  k8sDumpCommand,
  {
    kind: [LINE, 'ns', /coredns/],
    namespace: [LINE, '-n default', /coredns/],
    rev: [LINE, '--rev 312', /pods\/shop\/db-0/],
    until: [LINE, '--until 312', /pods\/shop\/db-0/],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
    'wal-dir': ['k8s dump data', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

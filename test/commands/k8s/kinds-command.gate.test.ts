import { test } from 'node:test';
import { k8sKindsCommand } from '../../../src/commands/k8s/kinds-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster } from '../../support/kubernetes.ts';

const LINE = 'k8s kinds cluster.db';

const TESTS = flagEffectTests(
  k8sKindsCommand,
  {
    namespace: [LINE, '-n default', /DaemonSet/],
    rev: [LINE, '--rev 312', /StatefulSet/],
    until: [LINE, '--until 312', /StatefulSet/],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
    'wal-dir': ['k8s kinds data', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

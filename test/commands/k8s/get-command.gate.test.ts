import { test } from 'node:test';
import { k8sGetCommand } from '../../../src/commands/k8s/get-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster } from '../../support/kubernetes.ts';

const LINE = 'k8s get cluster.db';

const TESTS = flagEffectTests(
  k8sGetCommand,
  {
    kind: [LINE, 'ns', /coredns/],
    name: [`${LINE} ns`, 'default', /kube-system/],
    namespace: [LINE, '-n default', /coredns/],
    selector: [LINE, '-l app=absent', /coredns/],
    'all-namespaces': [`${LINE} -n default`, '-A', /coredns/],
    'show-managed-fields': [`${LINE} ns default`, '--show-managed-fields', /managedFields/],
    rev: [LINE, '--rev 312', /db-0/],
    until: [LINE, '--until 312', /db-0/],
    backups: ['k8s get data pods --rev 5', '--backups backup.db', /was compacted/],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
    'wal-dir': ['k8s get data', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

import { test } from 'node:test';
import { k8sExtractCommand } from '../../../src/commands/k8s/extract-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster } from '../../support/kubernetes.ts';

const LINE = 'k8s extract cluster.db -o out';

const TESTS = flagEffectTests(
  k8sExtractCommand,
  {
    kind: [LINE, 'ns', /^file .*coredns/m],
    name: [`${LINE} ns`, 'default', /^file .*kube-system/m],
    'all-namespaces': [`${LINE} -n default`, '-A', /^file .*coredns/m],
    'missing-from': [LINE, '--missing-from cluster.db', /^file .*coredns/m],
    output: ['k8s extract cluster.db ns', '-o out', /^file out$/m],
    namespace: [LINE, '-n default', /^file .*coredns/m],
    selector: [LINE, '-l app=absent', /^file .*coredns/m],
    'apply-ready': [LINE, '--apply-ready', /^file .*_events_/m],
    deleted: [`${LINE} --rev 312`, '--deleted', /^file .*coredns/m],
    rev: [LINE, '--rev 312', /^file .*db-0/m],
    until: [LINE, '--until 312', /^file .*db-0/m],
    backups: ['k8s extract data -o out --rev 5', '--backups backup.db', /was compacted/],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
    'wal-dir': ['k8s extract data -o out', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

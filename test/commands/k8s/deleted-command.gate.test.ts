import { test } from 'node:test';
import { k8sDeletedCommand } from '../../../src/commands/k8s/deleted-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster } from '../../support/kubernetes.ts';

const LINE = 'k8s deleted cluster.db';

const TESTS = flagEffectTests(
  k8sDeletedCommand,
  {
    kind: [`${LINE} --verbose`, 'secrets', /ci-run-17.*ConfigMap|PersistentVolume /],
    name: [`${LINE} --verbose secrets`, 'web-tls', /db-credentials/],
    selector: [LINE, '-l app=absent', /ci-run-17/],
    'missing-from': [LINE, '--missing-from cluster.db', /ci-run-17/],
    since: [LINE, '--since 2026-12-01T00:00Z', /ci-run-17/],
    namespace: [LINE, '-n shop', /ci-run-17/],
    'all-namespaces': [`${LINE} -n shop`, '-A', /ci-run-17/],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
    'wal-dir': ['k8s deleted data', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

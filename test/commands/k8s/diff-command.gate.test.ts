import { join } from 'node:path';
import { test } from 'node:test';
import { k8sDiffCommand } from '../../../src/commands/k8s/diff-command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster, EDITED_SECRET, writeKubeBackup } from '../../support/kubernetes.ts';

const LINE = 'k8s diff cluster.db@312 cluster.db';
const EDIT = 'k8s diff edited.db@2 edited.db';

const TESTS = flagEffectTests(
  k8sDiffCommand,
  {
    kind: [LINE, 'ns', /^- deployments/m],
    name: [`${LINE} deploy`, 'absent', /^- deployments/m],
    namespace: [LINE, '-n default', /^- deployments/m],
    'all-namespaces': [`${LINE} -n default`, '-A', /^- deployments/m],
    selector: [LINE, '-l app=absent', /^- deployments/m],
    until: ['k8s diff cluster.db cluster.db', '--until 312', /^- deployments/m],
    backups: ['k8s diff cluster.db cluster.db', '--backups cluster.db', /--backups needs/],
    'show-status': [EDIT, '--show-status', /status\.length/],
    'show-generated': [LINE, '--show-generated', /^- events/m],
    'show-secrets': [EDIT, '--show-secrets', /bmV3/],
    revert: [`${EDIT} secrets -o out`, '--revert', /^file out$/m],
    output: [`${EDIT} secrets --revert`, '-o out', /^file out$/m],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
  },
  {
    prepare(directory) {
      copyCluster(directory);
      writeKubeBackup(join(directory, 'edited.db'), EDITED_SECRET);
    },
  },
);
for (const [title, run] of TESTS) test(title, run);

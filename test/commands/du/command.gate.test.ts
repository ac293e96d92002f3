import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { duCommand } from '../../../src/commands/du/command.ts';
import { flagEffectTests, keepsAnswer } from '../../support/flag-effects.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';

const TESTS = flagEffectTests(
  duCommand,
  {
    under: ['du k8s.db', '--under /registry/pods/', /secrets/],
    namespace: ['du k8s.db --by kind', '-n shop', / ClusterRole$|overhead/m],
    by: ['du backup.db', '--by kind', /no Kubernetes object/],
    depth: ['du k8s.db', '--depth 1', / \/registry\/$/m],
    'registry-prefix': ['du k8s.db --by kind', '--registry-prefix /other', / Pod$/m],
    top: ['du backup.db', '--top 1', / key$/m],
    'top-by': ['du backup.db --top 1', '--top-by churn', /^Written in/m],
    'from-rev': ['du backup.db --top 1 --top-by churn', '--from-rev 17', /revisions 17 to/],
    'to-rev': ['du backup.db --top 1 --top-by churn', '--to-rev 17', / to 17:/],
    'compact-rev': ['du backup.db', '--compact-rev 17', /to revision 17/],
    'wal-dir': ['du data', '--wal-dir data/member/snap', /member\/wal \(not used by this member\)/],
    quiet: keepsAnswer('du backup.db'),
  },
  { prepare: (directory) => copyFileSync(kubernetesDatabase('k8s-small'), join(directory, 'k8s.db')) },
);
for (const [title, run] of TESTS) test(title, run);

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { reportCommand } from '../../../src/commands/report/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';

const TESTS = flagEffectTests(
  reportCommand,
  {
    output: ['report backup.db -o a.html', '-o b.html', /^file b\.html$/m],
    'show-keys': ['report backup.db -o -', '--show-keys', /key5/],
    'hide-keys': ['report k8s.db -o -', '--hide-keys', /kube-system/],
    depth: ['report k8s.db -o -', '--depth 1', />\/registry\/pods\/</],
    'quota-backend-bytes': ['report k8s.db -o -', '--quota-backend-bytes 700kB', /of 700 kB/],
    'registry-prefix': ['report k8s.db -o -', '--registry-prefix /other', /space-namespace/],
    'wal-dir': ['report data -o a.html', '--wal-dir absent', /^exit 0/],
    quiet: ['report backup.db -o a.html', '--quiet', /^wrote/m],
  },
  { prepare: (directory) => copyFileSync(kubernetesDatabase('k8s-small'), join(directory, 'k8s.db')) },
);
for (const [title, run] of TESTS) test(title, run);

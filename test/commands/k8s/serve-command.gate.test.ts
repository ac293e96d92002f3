import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { k8sServeCommand } from '../../../src/commands/k8s/serve-command.ts';
import { runCommand } from '../../support/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { copyCluster, kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';

const LINE = 'k8s serve cluster.db true';

const TESTS = flagEffectTests(
  k8sServeCommand,
  {
    rev: [LINE, '--rev 999', /in the future/],
    until: [LINE, '--until 999', /in the future/],
    backups: ['k8s serve data --rev 5', '--backups absent.db', /was compacted/],
    'encryption-config': [LINE, '--encryption-config absent.yaml', /absent\.yaml/],
    'registry-prefix': [LINE, '--registry-prefix /other', /no key begins with \/other/],
    'wal-dir': ['k8s serve data true', '--wal-dir absent', /no WAL at absent/],
  },
  { prepare: copyCluster },
);
for (const [title, run] of TESTS) test(title, run);

const serveWith = (...command: string[]) =>
  runCommand(['k8s', 'serve', kubernetesDatabase('k8s-small'), '--', ...command]);

test('runs a command with KUBECONFIG, exits with its code, and removes the file', async (t) => {
  const note = join(scratch(t), 'path');
  const { exitCode } = await serveWith(
    '/bin/sh',
    '-c',
    'test -s "$KUBECONFIG" && printf %s "$KUBECONFIG" > "$0"; exit 42',
    note,
  );
  assert.equal(exitCode, 42);
  assert.ok(!existsSync(readFileSync(note, 'utf8')));
});

test('reports a signal as a shell does, and a program that is absent', async () => {
  assert.equal((await serveWith('/bin/sh', '-c', 'kill -9 $$')).exitCode, 137);
  const { exitCode, stderr } = await serveWith('absent-program');
  assert.equal(exitCode, 1);
  assert.match(stderr, /cannot run absent-program: it was not found/);
});

/** Compiles the examples of docs/reference/library.md against the packed package, and runs them. A comment is the expected line. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { unpacked } from '../support/fixtures.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';

const ROOT = projectRoot();
const PAGE = readFileSync(join(ROOT, 'docs/reference/library.md'), 'utf8');

test('every example compiles, and prints what its comments say', (t) => {
  const cwd = scratch(t);
  const packed = execFileSync('npm', ['pack', '--ignore-scripts', '--pack-destination', cwd], {
    cwd: ROOT,
    stdio: 'pipe',
  });
  const installed = join(cwd, 'node_modules/etcdkit');
  mkdirSync(installed, { recursive: true });
  execFileSync('tar', ['xzf', packed.toString().trim(), '-C', installed, '--strip-components=1'], { cwd });
  symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'));
  cpSync(kubernetesDatabase('k8s-small-after'), join(cwd, 'backup.db'));
  execFileSync('cp', [
    '-a',
    unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd'),
    join(cwd, 'member.etcd'),
  ]);

  const examples = Array.from(PAGE.matchAll(/```ts\n([^]*?)```/g), ([, source = '']) => source);
  assert.ok(examples.length >= 8);
  const names = examples.map((source, at) => (writeFileSync(join(cwd, `${at}.mts`), source), `${at}.mts`));
  const flags = [
    '--strict',
    '--module',
    'nodenext',
    '--target',
    'es2025',
    '--types',
    'node',
    '--typeRoots',
    join(ROOT, 'node_modules/@types'),
  ];
  const compiled = spawnSync(
    process.execPath,
    [join(ROOT, 'node_modules/typescript/bin/tsc'), ...flags, ...names],
    { cwd },
  );
  assert.equal(compiled.stdout.toString(), '');
  for (const [at, source] of examples.entries()) {
    const expected = Array.from(source.matchAll(/; \/\/ (.*\n)/g), ([, line]) => line).join('');
    const env = { ...process.env, ETCDKIT_ROOT: cwd };
    assert.equal(execFileSync(process.execPath, [`${at}.mjs`], { cwd, env }).toString(), expected, source);
  }
});

test('every export has a docstring, and every function of a command names its errors and is on the page', () => {
  const index = readFileSync(join(ROOT, 'src/index.ts'), 'utf8');
  const problems: string[] = [];
  for (const [, list = '', path = ''] of index.matchAll(/\{([^}]*)\} from '(.*)'/g)) {
    const text = readFileSync(join(ROOT, 'src', path), 'utf8');
    for (const name of list.match(/\b(?!type\b)\w+/g)!) {
      const declared = new RegExp(`/\\*\\*((?:(?!\\*/)[^])*)\\*/\\nexport (?:async )?([\\w*]+) ${name}\\b`);
      const [, comment, kind] = declared.exec(text) ?? [];
      const isCommand = /^(function|const)/.test(kind ?? '') && path.endsWith('command.ts');
      if (comment === undefined || (isCommand && !(/Throws/.test(comment) && PAGE.includes(`\`${name}\``))))
        problems.push(`${path} ${name}`);
    }
  }
  assert.deepEqual(problems, []);
});

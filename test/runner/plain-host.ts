/**
 * Runs `npm start` and `npm test` as a new user would: not as root, in a path with a space, without native addons, and
 * with no program on PATH but `node`, `npm` and `sh`. It builds a copy of the checkout in TMPDIR.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { NOBODY } from '../support/as-nobody.ts';
import { findOnPath } from '../support/needs.ts';
import { projectRoot } from '../support/project.ts';

const ROOT = projectRoot();
const home = join(tmpdir(), 'a user');
const checkout = join(home, 'etcdkit');
const bin = join(home, 'bin');

const { optionalDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const addons = Object.keys(optionalDependencies).map((name) => `node_modules/${name}`);
const omitted = ['.git', '.hosts', 'dist', 'demo', 'release', 'test/oracle/.cache', ...addons];
cpSync(ROOT, checkout, {
  recursive: true,
  verbatimSymlinks: true,
  filter: (path) => !omitted.includes(relative(ROOT, path)),
});

// Node and npm are copied, because they may be installed in root's home directory.
mkdirSync(bin);
copyFileSync(process.execPath, join(bin, 'node'));
cpSync(join(realpathSync(findOnPath('npm')!), '../..'), join(home, 'npm'), {
  recursive: true,
  dereference: true,
});
symlinkSync('../npm/bin/npm-cli.js', join(bin, 'npm'));
symlinkSync('/bin/sh', join(bin, 'sh'));

const isRoot = process.getuid?.() === 0;
if (isRoot) execFileSync('chown', ['-hR', `${NOBODY}:${NOBODY}`, home]);

for (const args of [['start'], ['test', '--', '--events']]) {
  const { status, error } = spawnSync('npm', args, {
    cwd: checkout,
    env: { PATH: bin, HOME: home, npm_config_update_notifier: 'false' },
    stdio: 'inherit',
    ...(isRoot && { uid: NOBODY, gid: NOBODY }),
  });
  if (error) throw error;
  if (status !== 0) process.exitCode = 1;
}

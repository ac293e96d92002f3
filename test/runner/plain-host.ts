/**
 * Runs `npm start` and `npm test` as a new user would: not as root, in a path with a space, without native addons, and
 * with no program on PATH but Node's own and `sh`. It builds a copy of the checkout in TMPDIR.
 */
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { createPlainUser } from '../support/plain-user.ts';
import { projectRoot } from '../support/project.ts';

const ROOT = projectRoot();
const home = join(tmpdir(), 'a user');
const checkout = join(home, 'etcdkit');

const addons = ['node_modules/classic-level', 'node_modules/zlib-sync'];
const omitted = ['.git', '.hosts', 'dist', 'demo', 'release', 'test/oracle/.cache', ...addons];
cpSync(ROOT, checkout, {
  recursive: true,
  verbatimSymlinks: true,
  filter: (path) => !omitted.includes(relative(ROOT, path)),
});

const user = createPlainUser(home);
for (const args of [['start'], ['test', '--', '--events']]) {
  const { status, error } = spawnSync('npm', args, {
    cwd: checkout,
    stdio: 'inherit',
    ...user,
  });
  if (error) throw error;
  if (status !== 0) process.exitCode = 1;
}

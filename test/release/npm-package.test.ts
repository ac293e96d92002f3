/**
 * Installs the package in each way that the guide lists, outside the checkout, as a user who is not root and has no
 * compiler. Only a build from git may use npm's registry.
 */
// @needs etcd
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { VERSION } from '../../src/version.ts';
import { skipReason } from '../oracle/etcd.ts';
import { fixture } from '../support/fixtures.ts';
import { readPage, sectionsOf } from '../support/pages.ts';
import { createPlainUser, type PlainUser } from '../support/plain-user.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { assertServesRestored, BACKUP } from './served-backup.ts';

const ROOT = projectRoot();
const TARBALL = `etcdkit-${VERSION}.tgz`;
const GUIDE = sectionsOf('docs/guides/install.md').get('npm package')!;

/** git, and the programs that its own scripts call. */
const GIT = ['git', 'basename', 'sed', 'uname'];

/** The rows of the guide's table, each with the path of the program that it installs. npx needs none. */
const PROGRAMS: Record<string, string | undefined> = {
  'as a dependency': 'node_modules/.bin/etcdkit',
  globally: 'prefix/bin/etcdkit',
  'for one run': undefined,
};

/** Returns the commands of a row, for the git URL and for the tarball. */
function readCommands(row: string): string[] {
  const line = GUIDE.split('\n').find((text) => text.startsWith(`| ${row} |`))!;
  const commands = Array.from(line.matchAll(/`(.+?)`/g), ([, command]) => command!);
  assert.equal(commands.length, 2, line);
  return commands;
}

/** Returns the variables with which another user reaches the same registry. */
function readRegistrySettings(): NodeJS.ProcessEnv {
  const config = JSON.parse(execFileSync('npm', ['config', 'list', '--json'], { encoding: 'utf8' }));
  const names = ['registry', 'cafile', 'proxy', 'https-proxy'].filter((name) => config[name]);
  const variables = Object.entries(process.env).filter(([name]) =>
    /^(\w+_proxy|NODE_EXTRA_CA_CERTS)$/i.test(name),
  );
  return Object.fromEntries([...variables, ...names.map((name) => [`npm_config_${name}`, config[name]])]);
}

/** Copies the files that a commit of the checkout would have. */
function copySources(target: string): void {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const paths = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0').slice(0, -1);
  for (const path of paths)
    if (existsSync(join(ROOT, path)))
      cpSync(join(ROOT, path), join(target, path), { verbatimSymlinks: true });
}

describe('the npm package', { skip: skipReason('3.6') }, () => {
  const home = scratch({ after });
  const clone = join(home, 'etcdkit');
  const backup = join(home, 'backup.db');
  let user: PlainUser;

  /** Runs a command of the user, and returns all its output. Global packages go to `prefix` in `cwd`. */
  async function run(cwd: string, command: string): Promise<string> {
    const env = { ...user.env, npm_config_prefix: join(cwd, 'prefix') };
    try {
      return (await promisify(execFile)('/bin/sh', ['-c', `exec 2>&1; ${command}`], { ...user, env, cwd }))
        .stdout;
    } catch (error) {
      return assert.fail(`${command} has failed:\n${(error as { stdout: string }).stdout}`);
    }
  }

  before(async () => {
    copySources(clone);
    cpSync(fixture(BACKUP), backup);
    user = createPlainUser(home, GIT);
    Object.assign(user.env, readRegistrySettings(), {
      npm_config_audit: 'false',
      npm_config_prefer_offline: 'true',
      npm_config_yes: 'true',
    });
    await run(
      clone,
      'git init && git add . && git -c user.name=test -c user.email=test@localhost commit -qm test',
    );
  });

  test('npm pack in a new clone installs and builds once', async () => {
    const output = await run(clone, 'npm pack --loglevel=error');
    assert.deepEqual(output.match(/(?<=\[build\] )(installing|compiled)/g), ['installing', 'compiled']);
    assert.ok(existsSync(join(clone, TARBALL)));
    assert.equal(await run(clone, 'git diff'), '');
  });

  test('npm ci in a clone does not install a second time', async () => {
    assert.doesNotMatch(await run(clone, 'npm ci'), /\[build\] installing/);
    assert.match(await run(clone, 'bin/etcdkit.js version'), /^etcdkit version/);
  });

  test('a global install from git without --install-links fails, and names the flag', async () => {
    await assert.rejects(
      run(home, `npm install --global git+file://${clone}`),
      /\[build\] .* --install-links/,
    );
    assert.ok(!existsSync(join(home, 'prefix/bin/etcdkit')));
  });

  /** Returns a new folder of the user. */
  async function makeFolder(name: string): Promise<string> {
    const cwd = join(home, name);
    await run(home, `node -e 'fs.mkdirSync(process.argv[1])' ${cwd}`);
    return cwd;
  }

  test('the tarball installs offline as one package, without a script', async () => {
    const cwd = await makeFolder('offline');
    const offline = '--offline --cache=empty --registry=http://127.0.0.1:0 --foreground-scripts';
    assert.match(
      await run(cwd, `npm install --global ${offline} ${join(clone, TARBALL)}`),
      /^\s*added 1 package in \S+\s*$/,
    );
    await run(cwd, `prefix/bin/etcdkit convert ${backup} --to level -o level`);
    assert.match(await run(cwd, 'prefix/bin/etcdkit verify level'), /^level: GOOD/);
  });

  for (const major of [11, 12]) {
    test(`the README's command works with npm ${major}, and installs the dependencies once`, async () => {
      const cwd = await makeFolder(`npm-${major}`);
      await run(cwd, `npm install --prefix tools npm@${major}`);
      const settings = `PATH=${cwd}/tools/node_modules/.bin:$PATH npm_config_logs_dir=${cwd}/logs`;
      assert.match(await run(cwd, `${settings} npm --version`), new RegExp(`^${major}\\.`));
      const [command] = /npm install [^`\n]*git\+URL/.exec(readPage('README.md'))!;
      // The second run is an upgrade.
      for (const count of [1, 2]) {
        await run(cwd, `${settings} ${command.replace('URL', `file://${clone}`)}`);
        assert.match(await run(cwd, `prefix/bin/etcdkit verify ${backup}`), /backup\.db: GOOD/);
        const logs = globSync(join(cwd, 'logs/*.log')).map((path) => readFileSync(path, 'utf8'));
        assert.equal(logs.filter((log) => /\/typescript-[\d.]+\.tgz/.test(log)).length, count);
      }
    });
  }

  for (const [row, program] of Object.entries(PROGRAMS)) {
    for (const [index, shown] of readCommands(row).entries()) {
      test(`after ${shown}, etcd serves a restored backup`, async () => {
        const cwd = await makeFolder(`${row.replaceAll(' ', '-')}-${index}`);
        await run(cwd, 'echo {} >package.json');
        cpSync(join(clone, TARBALL), join(cwd, TARBALL));
        const command = shown.replace('URL', `file://${clone}`);
        if (program) await run(cwd, command);

        const etcdkit = program ?? command.replace(' COMMAND', '');
        assert.match(await run(cwd, `${etcdkit} verify ${backup}`), /backup\.db: GOOD/);
        await assertServesRestored(join(cwd, 'data'), async (flags) => {
          await run(cwd, `${etcdkit} restore ${backup} ${flags.join(' ')}`);
        });
      });
    }
  }
});

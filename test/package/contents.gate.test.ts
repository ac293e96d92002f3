/** Checks the files that `npm pack` selects, the library and its types in them, and the check of Node's version. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { fixture } from '../support/fixtures.ts';
import { findDeadLinks } from '../support/links.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';

const ROOT = projectRoot();

test('the package includes the docs without a dead link, and provides the program, the library and its types', (t) => {
  const listing = execFileSync('npm', ['pack', '--dry-run', '--ignore-scripts', '--json'], {
    cwd: ROOT,
    stdio: 'pipe',
  });
  const [{ files }] = JSON.parse(listing.toString()) as [{ files: Array<{ path: string }> }];
  const paths = files.map(({ path }) => path);
  assert.ok(paths.includes('docs/guides/install.md'));
  assert.deepEqual(
    paths.filter((path) => /^dist\/test\/|\.map$/.test(path)),
    [],
  );

  const cwd = scratch(t);
  const installed = join(cwd, 'node_modules/etcdkit');
  for (const path of paths) cpSync(join(ROOT, path), join(installed, path));
  assert.deepEqual(findDeadLinks(installed), []);
  const verify = [join(installed, 'bin/etcdkit.js'), 'snapshot', 'verify', fixture('snap/snap-3.6.db')];
  assert.match(execFileSync(process.execPath, verify).toString(), /GOOD/);

  const manifest = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
  assert.deepEqual(
    Object.keys(manifest).filter((name) => /dependencies$/i.test(name)),
    ['devDependencies'],
  );
  const convert = ['convert', fixture('snap/snap-3.6.db'), '--to=level', '-o', 'by-program'];
  execFileSync(process.execPath, [join(installed, 'bin/etcdkit.js'), ...convert], { cwd });

  // The library hashes a large backup in a worker, a drill starts the program, and LevelDB is an addon.
  const large = Buffer.concat([buildDatabase({ records: [put(2, 'a')] }), Buffer.alloc(31 << 20)]);
  writeFileSync(join(cwd, 'large.db'), sealed(large));
  writeFileSync(
    join(cwd, 'call.mjs'),
    `import { convert, drill, status } from 'etcdkit';
    const { verdict } = await drill(process.argv[2], { timeout: 0 });
    await convert(process.argv[2], { to: 'level', output: 'by-library' });
    console.log((await status('large.db')).totalKey, verdict);`,
  );
  const output = execFileSync(process.execPath, ['call.mjs', fixture('snap/snap-3.6.db')], { cwd });
  assert.equal(output.toString(), '1 comes-up\n');
  for (const name of ['by-program', 'by-library']) assert.ok(existsSync(join(cwd, name, 'CURRENT')), name);

  writeFileSync(
    join(cwd, 'use.mts'),
    `import { status, type StatusResult } from 'etcdkit';
    const report: StatusResult = await status('backup.db');
    export const wrong: string = report.hash;`,
  );
  const flags = [
    '--noEmit',
    '--strict',
    '--module',
    'nodenext',
    '--types',
    'node',
    '--typeRoots',
    join(ROOT, 'node_modules/@types'),
  ];
  const { stdout } = spawnSync(
    process.execPath,
    [join(ROOT, 'node_modules/typescript/bin/tsc'), ...flags, 'use.mts'],
    { cwd },
  );
  assert.match(
    stdout.toString(),
    /^use\.mts\(3,\d+\): error TS2322: Type 'number' is not assignable to type 'string'\.\n$/,
  );
});

test('a start without a built program says how to build it', (t) => {
  const bin = join(scratch(t), 'bin');
  cpSync(join(ROOT, 'bin'), bin, { recursive: true });
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(bin, 'etcdkit.js'), 'version'], {
    encoding: 'utf8',
  });
  assert.deepEqual([status, stdout], [1, '']);
  assert.match(stderr, /^Error: etcdkit has not been built: .*\n {2}hint: .*"npm run build".*\n$/);
});

for (const program of ['bin/etcdkit.js', 'dist/program/etcdkit.cjs']) {
  test(`${program} rejects a Node that is too old`, (t) => {
    const preload = join(scratch(t), 'version.cjs');
    for (const [version, code] of [
      ['8.17.0', 5],
      ['24.24.0', 5],
      ['26.9.0', 5],
      ['26.14.0', 0],
      ['28.1.0', 0],
    ] as const) {
      writeFileSync(preload, `Object.defineProperty(process.versions, 'node', { value: '${version}' });`);
      const { status, stderr } = spawnSync(process.execPath, ['-r', preload, join(ROOT, program), 'version']);
      assert.equal(status, code, version);
      assert.equal(
        stderr.includes(`needs Node.js 26.14 or later, but this is Node.js ${version}`),
        code !== 0,
      );
    }
  });
}

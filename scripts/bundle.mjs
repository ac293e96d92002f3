// Bundles the compiler's output into the program, which bin/ and the binary run.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';

/** Folder of the runbooks, which the program contains. */
const RUNBOOKS = 'docs/guides/runbooks';

/**
 * The location that bundled packages see as their own. It does not exist, so they find no files around it. With the path
 * of the bundle, yargs would look for a package.json in the working directory, and for translations above the program.
 */
const PACKAGE_PATH = '/etcdkit-bundle/node_modules/package/lib/index.js';

const COMMON = {
  bundle: true,
  platform: 'node',
  // The binary contains this version.
  target: 'node24',
  minify: true,
  // Unused parts of the AWS SDK are dropped only from its ES modules.
  mainFields: ['module', 'main'],
  // Packages with native code cannot be bundled. All of them are optional.
  external: ['@node-rs/crc32', 'classic-level', 'zlib-sync'],
  legalComments: 'none',
  logLevel: 'warning',
};

/** Bundles a module of the program as CommonJS, which a single executable needs. */
export function bundle(entry, outfile) {
  const runbooks = [...readdirSync(RUNBOOKS), '../upgrade.md'].map((file) => [
    file,
    readFileSync(join(RUNBOOKS, file), 'utf8'),
  ]);
  const banner = [
    '#!/usr/bin/env node',
    readFileSync('bin/node-version.js', 'utf8'),
    `const __packageUrl = require('node:url').pathToFileURL('${PACKAGE_PATH}').href;`,
  ];
  return build({
    ...COMMON,
    entryPoints: [entry],
    outfile,
    format: 'cjs',
    // A single executable with a code cache cannot run `import()`.
    supported: { 'dynamic-import': false },
    banner: { js: banner.join('\n') },
    define: {
      'import.meta.url': '__packageUrl',
      BUNDLE_PATH: '__filename',
      EMBEDDED_RUNBOOKS: JSON.stringify(JSON.stringify(runbooks)),
    },
    metafile: true,
  });
}

/** Writes the program, its code cache and the licenses of its packages. */
export async function writeProgram(folder) {
  const outfile = resolve(folder, 'etcdkit.cjs');
  const { metafile } = await bundle('dist/src/cli/entry.js', outfile);
  writeFileSync(join(folder, 'THIRD-PARTY.txt'), licensesOf(Object.keys(metafile.inputs)));
  // This command runs the code that most others share.
  const verify = ['verify', 'fixtures/snap/snap-3.6.db'];
  execFileSync(process.execPath, ['bin/code-cache.js', outfile, ...verify], { env: {} });
}

/** Writes the process that the crash tests start hundreds of times. A bundle halves the time of each start. */
export async function writeVictim(folder) {
  await build({
    ...COMMON,
    entryPoints: ['dist/test/crash/victim.js'],
    outfile: join(folder, 'main.js'),
    format: 'esm',
    keepNames: true,
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    define: { BUNDLE_PATH: JSON.stringify(resolve('bin/etcdkit.js')) },
  });
}

/** Returns the license texts of the packages that the given files belong to. */
export function licensesOf(paths) {
  const folders = paths.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
  const sections = [...new Set(folders)]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((folder) => {
      const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      const files = readdirSync(folder).filter((file) => /^(?:licen[sc]e|notice)/i.test(file));
      const texts = files.map((file) => readFileSync(join(folder, file), 'utf8'));
      return `==== ${name} ${version} (${license})\n\n${texts.join('\n')}\n`;
    });
  return sections.join('');
}

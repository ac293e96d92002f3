// Writes the files of the npm package from the compiler's output: the program, the library and its types.
import { isAscii } from 'node:buffer';
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, posix, resolve } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { build } from 'esbuild';

export const WORKERS = {
  'sha256-worker': 'dist/src/bytes/hash/sha256-worker.js',
  'history-worker': 'dist/src/check/history-worker.js',
  'password-worker': 'dist/src/server/auth/password-worker.js',
};
/** Folder of the runbooks, which the program contains. */
const RUNBOOKS = 'docs/guides/runbooks';
/** Packages with native code, which cannot be bundled. All of them are optional. */
export const NATIVE = ['@node-rs/crc32', 'classic-level', 'zlib-sync'];

/** Modules that only re-export large packages. Most commands need none of them, and must not pay for parsing them. */
const DEFERRED = /-package\.js$/;

const COMMON = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  legalComments: 'none',
  logLevel: 'warning',
};
const SCRIPT = {
  ...COMMON,
  format: 'cjs',
  // `keepNames` would add a tenth to the start. For a stack trace with all names, run `dist/src/cli/main.js`.
  minify: true,
  external: NATIVE,
  metafile: true,
  // A single executable with a code cache cannot run `import()`.
  supported: { 'dynamic-import': false },
};

/** Leaves out the commands other than `ctl`, which then starts with a fifth less CPU time. */
const ONLY_CTL = {
  name: 'only-ctl',
  setup: (bundler) =>
    bundler.onResolve({ filter: /^\.\/(?:run\.js$|commands\/)/ }, ({ importer }) =>
      /cli.(?:main|commands)\.js$/.test(importer) ? { external: true } : undefined,
    ),
};

/** Expressions in the platform shim of yargs that every start would evaluate, with their replacements. */
const SHIM_EDITS = {
  // Reading `process.stdout` makes a pipe non-blocking, which halves the speed of large outputs.
  'process.stdout.columns': 'undefined',
  // Loading `assert` takes several milliseconds, so only a failed assertion does it.
  "import { notStrictEqual, strictEqual } from 'assert'": `
    const notStrictEqual = (a, b, text) => a !== b || require('assert').notStrictEqual(a, b, text);
    const strictEqual = (a, b, text) => a === b || require('assert').strictEqual(a, b, text);`,
  // The working directory may have been removed.
  'process.cwd()': "'/'",
  // yargs would read files outside the package: the nearest package.json, for a version, and its translations.
  'findUp: escalade': "findUp: () => ''",
  "resolve(__dirname, '../../../locales')": "__dirname + '.locales'",
};

/** Keeps yargs from slowing the start. Its text layout is loaded on first use, because of its Unicode tables. */
export const LEAN_YARGS = {
  name: 'lean-yargs',
  setup(bundler) {
    bundler.onLoad({ filter: /yargs.lib.platform-shims.esm\.mjs$/ }, ({ path }) => {
      let contents = readFileSync(path, 'utf8');
      for (const [from, to] of Object.entries(SHIM_EDITS)) {
        if (!contents.includes(from)) throw new Error(`${path} no longer has ${from}`);
        contents = contents.replaceAll(from, to);
      }
      return { contents };
    });
    // yargs checks the argument types of each call to it. The compiler has done that.
    bundler.onLoad({ filter: /yargs.build.lib.argsert\.js$/ }, () => ({
      contents: 'export function argsert() {}',
    }));
    const namespace = 'lazy';
    const layout = { filter: /^(?:string-width|wrap-ansi)$/, namespace: 'file' };
    bundler.onResolve(layout, ({ path, resolveDir }) => ({ path: join(resolveDir, path), namespace }));
    bundler.onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents: `export default (...all) => require('${basename(path)}').default(...all);`,
      resolveDir: dirname(path),
    }));
  },
};

export async function writePackage(folder) {
  const workers = await build({
    ...SCRIPT,
    entryPoints: WORKERS,
    outdir: folder,
    write: false,
    define: { 'import.meta.url': '__filename' },
  });
  const code = workers.outputFiles.map(({ path, text }) => [posix.basename(path), text]);
  const runbooks = readdirSync(RUNBOOKS).map((file) => [file, readFileSync(join(RUNBOOKS, file), 'utf8')]);
  // For an object instead of a string, esbuild would add an initialization call to every module.
  const define = {
    EMBEDDED_WORKERS: JSON.stringify(JSON.stringify(Object.fromEntries(code))),
    EMBEDDED_RUNBOOKS: JSON.stringify(JSON.stringify(runbooks)),
  };
  const versionCheck = readFileSync('bin/etcdkit.js', 'utf8').replace(/^require\(.*\n/m, '');
  const deferred = [];
  const writeProgram = (name, ...plugins) =>
    build({
      ...SCRIPT,
      plugins: [...plugins, LEAN_YARGS, asText(deferred)],
      entryPoints: ['dist/src/cli/main.js'],
      outfile: join(folder, name),
      define: { ...define, 'import.meta.url': '__fileUrl', PROGRAM_URL: '""' },
      banner: { js: `${versionCheck}const __fileUrl = require('node:url').pathToFileURL(__filename).href;` },
    });
  const program = await writeProgram('etcdkit.cjs');
  await writeProgram('ctl.cjs', ONLY_CTL);
  await build({
    ...COMMON,
    format: 'esm',
    packages: 'external',
    entryPoints: ['dist/src/index.js'],
    outfile: join(folder, 'index.js'),
    define: { ...define, PROGRAM_URL: '"./etcdkit.cjs"' },
    plugins: [asFiles(folder)],
  });
  writeTypes(folder);
  writeCodeCache(folder);
  const inputs = [workers, program, ...deferred].flatMap(({ metafile }) => Object.keys(metafile.inputs));
  writeFileSync(join(folder, 'THIRD-PARTY.txt'), licensesOf(inputs));
}

/** Returns a plugin that stores each deferred module as a string, which is compiled on import. `builds` receives them. */
function asText(builds) {
  const load = async ({ path }) => {
    // Unused parts of the AWS SDK are dropped only from its ES modules.
    const result = await build({
      ...SCRIPT,
      entryPoints: [path],
      mainFields: ['module', 'main'],
      write: false,
    });
    builds.push(result);
    // Every start reads and copies the whole program, so the string is also compressed.
    const packed = deflateRawSync(result.outputFiles[0].contents, { level: 9 }).toString('base64');
    const code = `require('node:zlib').inflateRawSync(Buffer.from('${packed}', 'base64')).toString()`;
    return { contents: `new Function('module', 'require', ${code})(module, require);` };
  };
  // In a namespace of its own, the module is CommonJS despite the type of this package.
  const namespace = 'deferred';
  const setup = (bundler) => {
    bundler.onResolve({ filter: DEFERRED }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path),
      namespace,
    }));
    bundler.onLoad({ filter: DEFERRED, namespace }, load);
  };
  return { name: namespace, setup };
}

/** Returns a plugin that keeps each deferred module as a file. In one ES module, its imports would load at once. */
function asFiles(folder) {
  const copy = ({ path, resolveDir }) => {
    copyFileSync(join(resolveDir, path), join(folder, posix.basename(path)));
    return { path: `./${posix.basename(path)}`, external: true };
  };
  return { name: 'deferred', setup: (bundler) => bundler.onResolve({ filter: DEFERRED }, copy) };
}

/** Writes each cache after a command that runs the code which most others share. */
function writeCodeCache(folder) {
  // bin/code-cache.js reads it as latin1.
  if (!isAscii(readFileSync(join(folder, 'etcdkit.cjs')))) throw new Error('etcdkit.cjs must be ASCII');
  const argsOf = (program, ...command) => ['bin/code-cache.js', resolve(folder, program), ...command];
  const verify = ['snapshot', 'verify', 'fixtures/snap/snap-3.6.db', '--write-out=json'];
  execFileSync(process.execPath, argsOf('etcdkit', ...verify), { env: {} });
  // This request fails, but only after most of the client has run.
  const get = ['ctl', 'get', 'a', `--endpoints=unix:${join(folder, 'absent')}`, '--command-timeout=100ms'];
  spawnSync(process.execPath, argsOf('ctl', ...get), { env: {} });
}

/** Joins the declarations that the library's entry reaches into one file, with an ambient module for each. */
function writeTypes(folder) {
  const modules = new Set(['index']);
  let joined = '';
  // Iterating a set also visits the items that are added meanwhile.
  for (const name of modules) {
    const text = readFileSync(`dist/src/${name}.d.ts`, 'utf8')
      .replaceAll(/^(export )?declare /gm, '$1')
      .replaceAll(/(from |import ?\(?)['"](\.[^'"]+)\.[jt]s['"]/g, (_, keyword, path) => {
        const target = posix.join(posix.dirname(name), path);
        modules.add(target);
        return `${keyword}'etcdkit:${target}'`;
      });
    joined += `declare module 'etcdkit:${name}' {\n${text}}\n`;
  }
  writeFileSync(join(folder, 'modules.d.ts'), joined);
  const entry = `/// <reference path="./modules.d.ts" />\nexport * from 'etcdkit:index';\n`;
  writeFileSync(join(folder, 'index.d.ts'), entry);
}

/** Returns the license texts of the packages that the given files belong to. */
export function licensesOf(paths) {
  const folders = paths
    .filter((path) => !path.startsWith('lazy:'))
    .flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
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

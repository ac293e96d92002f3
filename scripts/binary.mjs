// Builds etcdkit as a single executable application of Node: `npm run build:binary -- [x64|arm64] [--fast]`.
import {
  appendFileSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { writeCodeCache } from './bundle.mjs';
import { removeLibatomic } from './libatomic.mjs';
import { readArguments, releaseName, run, say, TAR, writeSums } from './release.mjs';
import { ARCHITECTURES, CACHE, RUNTIME, runtimeOf } from './runtime.mjs';

const PROGRAM = 'dist/program/etcdkit.cjs';
const COMPLETIONS = { bash: 'etcdkit.bash', zsh: '_etcdkit', fish: 'etcdkit.fish' };
const DOCUMENTS = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'docs',
  'packaging/defrag',
  'packaging/nightly',
];
const { operands, gzipLevel } = readArguments();

function writeExecutable(arch, output) {
  const node = join(runtimeOf(process.arch), 'bin/node');
  const [config, main, cache] = ['sea.json', 'main.cjs', 'etcdkit.cache'].map((name) => join(CACHE, name));
  writeFileSync(main, `${readFileSync('bin/code-cache.js', 'utf8')}\nexports.runAssets();\n`);
  // A code cache is valid only on the architecture that wrote it. The one of `useCodeCache` lacks all inner functions.
  const isNative = arch === process.arch;
  if (isNative) writeCodeCache(node, resolve(PROGRAM), cache);
  const settings = {
    main,
    executable: join(runtimeOf(arch), 'bin/node'),
    output,
    disableExperimentalSEAWarning: true,
    assets: { program: PROGRAM, ...(isNative && { cache }) },
  };
  writeFileSync(config, JSON.stringify(settings));
  run(node, ['--build-sea', config]);
  writeFileSync(output, removeLibatomic(readFileSync(output), arch));
}

function writeArchive(arch) {
  const name = releaseName(arch);
  const folder = join('release', name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, 'completions'), { recursive: true });
  writeExecutable(arch, join(folder, 'etcdkit'));
  for (const [shell, file] of Object.entries(COMPLETIONS))
    writeFileSync(join(folder, 'completions', file), run(process.execPath, [PROGRAM, 'completion', shell]));
  copyFileSync('packaging/etcdkit.1', join(folder, 'etcdkit.1'));
  // The paths are those of the repository, so that the links between the pages work.
  for (const path of DOCUMENTS) cpSync(path, join(folder, path), { recursive: true });
  copyFileSync('LICENSE', join(folder, 'LICENSE'));
  const notices = join(folder, 'THIRD-PARTY.txt');
  copyFileSync('dist/program/THIRD-PARTY.txt', notices);
  appendFileSync(
    notices,
    `==== Node.js ${RUNTIME.version}\n\n${readFileSync(join(runtimeOf(arch), 'LICENSE'), 'utf8')}`,
  );
  const archive = `${folder}.tar.gz`;
  run('tar', [...TAR, '-I', `gzip -n -${gzipLevel}`, '-cf', archive, '-C', 'release', name]);
  const [size, packed] = [join(folder, 'etcdkit'), archive].map((path) =>
    Math.round(statSync(path).size / 1e6),
  );
  say(`${archive}: ${packed} MB, the binary has ${size} MB`);
}

const architectures = operands.length > 0 ? operands : ARCHITECTURES;
if (
  process.platform !== 'linux' ||
  ![process.arch, ...architectures].every((arch) => ARCHITECTURES.includes(arch))
) {
  say('the binary is built on Linux, on and for x64 or arm64: npm run build:binary -- [x64|arm64] [--fast]');
  process.exit(2);
}
mkdirSync(CACHE, { recursive: true });
for (const arch of architectures) writeArchive(arch);
copyFileSync(PROGRAM, 'release/etcdkit.cjs');
writeSums();

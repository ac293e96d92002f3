// Builds etcdkit as a single executable application of Node: `npm run build:binary -- [x64|arm64] [--fast]`.
import {
  appendFileSync,
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle, licensesOf } from './bundle.mjs';
import { readArguments, releaseName, run, say, TAR, writeSums } from './release.mjs';
import { ARCHITECTURES, CACHE, runtimeOf, RUNTIMES } from './runtime.mjs';

/** Later versions need libatomic, which a plain Debian lacks. The binary must start on a host that can install nothing. */
const NODE_MAJOR = 24;
const PROGRAM = 'dist/program/etcdkit.cjs';
/** The workers of a single executable cannot run its program. A copy of all of it would cost each of them 70 MB. */
const WORKER = join(CACHE, 'worker.cjs');
const POSTJECT = fileURLToPath(import.meta.resolve('postject/dist/cli.js'));
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
const CRC_ADDON = 'node_modules/@node-rs/crc32-linux-x64-gnu/crc32.linux-x64-gnu.node';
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

function writeExecutable(arch, path) {
  const isNative = arch === process.arch;
  const [config, blob] = [join(CACHE, 'sea.json'), join(CACHE, 'sea.blob')];
  const settings = {
    main: PROGRAM,
    output: blob,
    disableExperimentalSEAWarning: true,
    // A code cache is valid only on the architecture that wrote it.
    useCodeCache: isNative,
    assets: {
      'worker.cjs': WORKER,
      // Node documents that addons can crash an arm64 executable that postject has modified.
      ...(isNative && arch === 'x64' && { 'crc32.node': CRC_ADDON }),
    },
  };
  writeFileSync(config, JSON.stringify(settings));
  run(join(runtimeOf(NODE_MAJOR, process.arch), 'bin/node'), ['--experimental-sea-config', config]);
  copyFileSync(join(runtimeOf(NODE_MAJOR, arch), 'bin/node'), path);
  chmodSync(path, 0o755);
  run(process.execPath, [POSTJECT, path, 'NODE_SEA_BLOB', blob, '--sentinel-fuse', FUSE]);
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
  appendFileSync(notices, licensesOf(['node_modules/@node-rs/crc32']));
  appendFileSync(
    notices,
    `==== Node.js ${RUNTIMES[NODE_MAJOR].version}\n\n${readFileSync(join(runtimeOf(NODE_MAJOR, arch), 'LICENSE'), 'utf8')}`,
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
await bundle('dist/src/cli/worker.js', WORKER);
for (const arch of architectures) writeArchive(arch);
copyFileSync(PROGRAM, 'release/etcdkit.cjs');
writeSums();

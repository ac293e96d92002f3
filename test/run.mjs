// Runs one suite with Node's test runner: `node test/run.mjs unit|oracle|seeded|release|soak|level [name part…]`. Fails if a
// test fails, if a file has no test, or if the suite took twice its time budget. Warns if it exceeded the budget. The
// last line is machine-readable: `N passed, N failed, N skipped`.
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { fileURLToPath, pathToFileURL } from 'node:url';

const MINUTE = 60;
/** Multiple of the budget at which a suite fails. Budgets assume two idle cores; slow machines need 1.5 times that. */
const SLOWEST = 2;
const SPECIAL = ['oracle', 'fuzz', 'crash', 'hostile', 'release', 'bench', 'soak'];
const SUITES = {
  // Many unit tests wait for timers, so it takes three processes to keep two cores busy. The files of a folder share a
  // process, because loading the modules takes longer than most of the tests.
  unit: {
    budget: 5 * MINUTE,
    concurrency: 3,
    isGrouped: true,
    includes: (folder) => !SPECIAL.includes(folder),
  },
  oracle: { budget: 20 * MINUTE, includes: (folder) => folder === 'oracle' },
  seeded: { budget: 20 * MINUTE, includes: (folder) => ['fuzz', 'crash', 'hostile'].includes(folder) },
  // The binary, the image and the HTML report, tested with the programs that use them.
  release: { budget: 4 * MINUTE, includes: (folder) => folder === 'release' },
  // Long versions of the same tests. Not part of the gate.
  soak: {
    budget: 180 * MINUTE,
    includes: (folder, path) =>
      folder === 'oracle' || /^(?:cli.golden|crash.(?:server-kills|level-power))\./.test(path),
    environment: { ETCDKIT_SOAK: '1' },
  },
  // The server's oracle tests on the level engine. Not part of the gate.
  level: {
    budget: 60 * MINUTE,
    includes: (folder, path) =>
      folder === 'oracle' && readFileSync(join(compiled, path), 'utf8').includes("from './subject.js'"),
    environment: { ETCDKIT_BACKEND: 'level' },
  },
};
/** The slowest files. They start first, so that the suite does not end with one busy core. */
const FIRST = /^(?:cli.golden|oracle.(?:verify|auth-matrix))\.test/;
/** Files that need a process of their own, because they change its environment or measure it. */
const ALONE = /^(?:cli.golden|input.input|contract.\w.*)\.test/;
const MEMORY_DISK = '/dev/shm';
const MEMORY_DISK_BYTES_MIN = 8 * 2 ** 30;

const root = fileURLToPath(new URL('..', import.meta.url));
const compiled = join(root, 'dist', 'test');

const [suiteName = '', ...nameParts] = process.argv.slice(2);
const suite = SUITES[suiteName];
if (!suite) {
  process.stderr.write(
    `usage: node test/run.mjs ${Object.keys(SUITES).join('|')} [part of a file's name…]\n`,
  );
  process.exit(2);
}

/** Returns whether a large memory file system is mounted and allows running the scripts that tests write. */
function hasMemoryDisk() {
  if (!existsSync(MEMORY_DISK)) return false;
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const mount = mounts.findLast((line) => line.includes(` ${MEMORY_DISK} `));
  const { bavail, bsize } = statfsSync(MEMORY_DISK);
  return mount?.includes('noexec') === false && bavail * bsize >= MEMORY_DISK_BYTES_MIN;
}

// Tests create, sync and delete millions of files, and they only simulate power failures. They use a real disk in the
// soak suite, or if TMPDIR is set.
const isInMemory = process.env.TMPDIR === undefined && suiteName !== 'soak' && hasMemoryDisk();
const temporary = mkdtempSync(join(isInMemory ? MEMORY_DISK : tmpdir(), 'etcdkit-'));
process.once('exit', () => rmSync(temporary, { recursive: true, force: true }));
// Some tests run the program as another user.
chmodSync(temporary, 0o1777);
Object.assign(process.env, { TMPDIR: temporary }, suite.environment);
// `support/fixtures.ts` shares unpacked archives between processes. It needs GNU cp.
if (process.platform === 'linux') process.env.ETCDKIT_TEST_CACHE = mkdtempSync(join(temporary, 'unpacked-'));
// Extra certificates double the startup time of every Node process, and no test needs them.
delete process.env.NODE_EXTRA_CA_CERTS;

const paths = readdirSync(compiled, { recursive: true })
  .filter((path) => path.endsWith('.test.js') && suite.includes(path.split(sep)[0], path))
  // The compiler does not remove the output of deleted source files.
  .filter((path) => existsSync(join(root, 'test', path.replace(/\.js$/, '.ts'))))
  .filter((path) => nameParts.length === 0 || nameParts.some((part) => path.includes(part)))
  .sort()
  .sort((a, b) => FIRST.test(b) - FIRST.test(a));

/** Test files that run in one process, by the name of their folder or of the only file. */
const groups = new Map();
for (const path of paths) {
  const name = suite.isGrouped && !ALONE.test(path) ? dirname(path) : path;
  groups.set(name, [...(groups.get(name) ?? []), join(compiled, path)]);
}

/** Group names by the file that the group's process runs. */
const entries = new Map();
for (const [name, files] of groups) {
  const entry = files.length === 1 ? files[0] : join(temporary, `${name.replaceAll(sep, '-')}.mjs`);
  if (files.length > 1)
    writeFileSync(entry, files.map((file) => `import '${pathToFileURL(file).href}';\n`).join(''));
  entries.set(entry, name);
}

const began = performance.now();
const failedFiles = new Set();
const emptyFiles = new Set(paths.map((path) => join(compiled, path)));
const groupSeconds = new Map();
const counts = { passed: 0, failed: 0, skipped: 0 };

function count({ details, skip, todo, file, name }, isPassed) {
  // The runner reports a file as a test if the file failed to run or contains no tests.
  if (isPassed && entries.has(resolve(root, name))) return;
  emptyFiles.delete(file);
  // A describe block is not a test.
  if (details.type === 'suite' && isPassed) return;
  if (!isPassed && !todo) {
    if (file) failedFiles.add(relative(root, file));
    if (details.type !== 'suite') counts.failed++;
  } else if (skip !== undefined || todo !== undefined) counts.skipped++;
  else counts.passed++;
}

if (entries.size > 0) {
  // The timeout applies to each process. Without it, a failed test that leaves a server running blocks the suite.
  const timeout = suite.budget * SLOWEST * 1000;
  const stream = run({ files: [...entries.keys()], concurrency: suite.concurrency ?? 2, timeout });
  stream.on('test:pass', (event) => count(event, true));
  stream.on('test:fail', (event) => count(event, false));
  stream.on('test:complete', ({ name, details }) => {
    const group = entries.get(resolve(root, name));
    if (group !== undefined) groupSeconds.set(group, Math.round(details.duration_ms / 1000));
  });
  const report = stream.compose(new spec());
  for await (const text of report) process.stdout.write(text);
}

const seconds = (performance.now() - began) / 1000;
const problems = [];
if (counts.failed > 0 || failedFiles.size > 0)
  problems.push(`failed in ${[...failedFiles].join(', ') || 'a test'}`);
if (emptyFiles.size > 0)
  problems.push(`no test in ${[...emptyFiles].map((file) => relative(root, file)).join(', ')}`);
if (counts.passed + counts.failed === 0) problems.push('no test ran');
if (seconds > suite.budget * SLOWEST) problems.push('far over its budget');

const verdict = [
  problems.length === 0 ? 'passed' : problems.join('; '),
  ...(seconds > suite.budget ? ['over its budget: make it faster, unless the machine is slow'] : []),
].join('; ');
const slowest = [...groupSeconds].sort(([, a], [, b]) => b - a).slice(0, 12);
process.stdout.write(`\nslowest: ${slowest.map(([name, took]) => `${name} ${took} s`).join(', ')}\n`);
process.stdout.write(
  `suite ${suiteName}: ${paths.length} files in ${seconds.toFixed(1)} s of ${suite.budget} s: ${verdict}\n`,
);
process.stdout.write(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped\n`);
process.exitCode = problems.length === 0 ? 0 : 1;

'use strict';
// Runs the bundled program with V8's code cache, which saves parsing 2 MB on each start. The build writes the cache for
// its own runtime. Other runtimes parse the program.
const {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  writeFileSync,
} = require('node:fs');
const { createRequire } = require('node:module');
const { basename, join } = require('node:path');
const { Script } = require('node:vm');

const CACHE_SUFFIX = `-${process.version}-${process.platform}-${process.arch}.cache`;
const FOLDER = join(__dirname, '../dist/package');
/** Wraps the program in a function. The two slashes turn its `#!` line into a comment. */
const [HEAD, TAIL] = ['(function (require, __filename) {//', '\n})'].map((text) => Buffer.from(text));

/** Reads the program into its wrapper. Each further copy of it would cost a millisecond. */
function readWrapped(filename) {
  const fd = openSync(filename);
  const end = HEAD.length + fstatSync(fd).size;
  const bytes = Buffer.allocUnsafe(end + TAIL.length);
  for (let at = HEAD.copy(bytes), count = 1; at < end && count > 0; at += count)
    count = readSync(fd, bytes, at, end - at);
  closeSync(fd);
  TAIL.copy(bytes, end);
  // The program is ASCII, and latin1 is the fastest way to decode it.
  return bytes.toString('latin1');
}

/** `program` is the path of a bundle, without its extension. */
function run(program) {
  const [filename, cache] = [`${program}.cjs`, program + CACHE_SUFFIX];
  const source = readWrapped(filename);
  const script = new Script(source, {
    filename,
    cachedData: existsSync(cache) ? readFileSync(cache) : undefined,
  });
  script.runInThisContext()(createRequire(filename), filename);
  return script;
}

/** Returns whether a word may select a command of `ctl` that works on files, which only the full program has. */
function mayNeedFiles(word, at, words) {
  const isSnapshot = word !== '' && 'snapshot'.startsWith(word);
  return (isSnapshot && words[at + 1] !== 'save') || word.startsWith('--data-dir');
}

exports.runProgram = () => {
  const name = basename(process.argv[1]);
  const isCtl = name.startsWith('etcdkit') ? process.argv[2] === 'ctl' : name === 'etcdctl';
  run(join(FOLDER, isCtl && !process.argv.some(mayNeedFiles) ? 'ctl' : 'etcdkit'));
};

// `node code-cache.js PROGRAM COMMAND...` writes the cache after a command, so that it includes the functions that ran.
if (require.main === module) {
  const [program] = process.argv.splice(2, 1);
  const script = run(program);
  process.on('exit', () => writeFileSync(program + CACHE_SUFFIX, script.createCachedData()));
}

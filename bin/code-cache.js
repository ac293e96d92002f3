'use strict';
// Runs the bundled program with V8's code cache, which saves parsing 2 MB on each start. The build writes the cache for
// its own runtime. Other runtimes parse the program.
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { join } = require('node:path');
const { Script } = require('node:vm');

const CACHE = `etcdkit-${process.version}-${process.platform}-${process.arch}.cache`;

function compile(filename, cachedData) {
  const source = readFileSync(filename, 'utf8').replace(/^#!/, '//');
  return new Script(`(function (require, __filename) {${source}\n})`, { filename, cachedData });
}

exports.writeCodeCache = (folder) => {
  writeFileSync(join(folder, CACHE), compile(join(folder, 'etcdkit.cjs')).createCachedData());
};

exports.runProgram = () => {
  const [program, cache] = ['etcdkit.cjs', CACHE].map((name) => join(__dirname, '../dist/package', name));
  const script = compile(program, existsSync(cache) ? readFileSync(cache) : undefined);
  script.runInThisContext()(createRequire(program), program);
};

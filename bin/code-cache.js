'use strict';
// Runs the bundle with a code cache of V8, which saves parsing it on each start.
const { existsSync, readFileSync, statSync, writeFileSync } = require('node:fs');
const { createRequire, enableCompileCache } = require('node:module');
const { join } = require('node:path');
const { Script } = require('node:vm');

const cachePath = (bundle) => `${bundle}.${process.version}-${process.platform}-${process.arch}.cache`;

/** Runs the bundle, which is ASCII and starts with a `#!` line. `load` becomes its `require`. */
function runScript(bytes, cachedData, filename, load) {
  const script = new Script(`(function (require, __filename) {//${bytes.toString('latin1')}\n})`, { filename, cachedData });
  // A child of the program starts from `__filename`. Through etcdkit.js, it uses the cache too.
  script.runInThisContext()(load, join(__dirname, 'etcdkit.js'));
  return script;
}

/** Lets Node keep a cache in the user's home. A cache is code, so the home of another user is not trusted, as under sudo. */
function enableUserCache() {
  const home = process.env.HOME;
  if (home && existsSync(home) && statSync(home).uid === process.geteuid())
    enableCompileCache(join(home, '.cache/etcdkit'));
}

/** The build writes a cache for its own release of Node. Any other release writes one at its first start. */
exports.run = (bundle) => {
  if (existsSync(cachePath(bundle))) {
    runScript(readFileSync(bundle), readFileSync(cachePath(bundle)), bundle, createRequire(bundle));
  } else {
    enableUserCache();
    require(bundle);
  }
};

/** Runs the assets of the binary, which has no cache if it was built on another architecture. */
exports.runAssets = () => {
  const { getAssetKeys, getRawAsset } = require('node:sea');
  const read = (key) => (getAssetKeys().includes(key) ? Buffer.from(getRawAsset(key)) : undefined);
  runScript(read('program'), read('cache'), 'etcdkit.cjs', require);
};

/** Writes the cache after the command of `process.argv`, so that it includes the functions that ran. */
exports.write = (bundle, path = cachePath(bundle)) => {
  const script = runScript(readFileSync(bundle), undefined, bundle, createRequire(bundle));
  process.on('exit', () => writeFileSync(path, script.createCachedData()));
};

'use strict';
// Runs the bundle with V8's code cache, which saves parsing it on each start. The build writes the cache for its own
// runtime, and other runtimes parse the bundle. Node's own cache would write a file on the first run.
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Script } = require('node:vm');

const cachePath = (bundle) => `${bundle}.${process.version}-${process.platform}-${process.arch}.cache`;

exports.run = (bundle) => {
  const source = readFileSync(bundle, 'utf8').replace(/^#!.*/, '');
  const script = new Script(`(function (require, __filename, __dirname) {${source}\n})`, {
    filename: bundle,
    cachedData: existsSync(cachePath(bundle)) ? readFileSync(cachePath(bundle)) : undefined,
  });
  // The program starts its workers from `__filename`. Through etcdkit.js, they use the cache too.
  script.runInThisContext()(require, join(__dirname, 'etcdkit.js'), __dirname);
  return script;
};

// `node code-cache.js BUNDLE COMMAND...` writes the cache after a command, so that it includes the functions that ran.
if (require.main === module) {
  const [bundle] = process.argv.splice(2, 1);
  const script = exports.run(bundle);
  process.on('exit', () => writeFileSync(cachePath(bundle), script.createCachedData()));
}

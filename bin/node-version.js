'use strict';
// This file is ES5 and CommonJS, so that every Node version can parse it and print the message.
(function (version) {
  if (parseInt(version, 10) >= 26) return;
  // The binary has its own Node.js.
  if (process.getBuiltinModule && process.getBuiltinModule('node:sea').isSea()) return;
  process.stderr.write(
    'Error: etcdkit needs Node.js 26 or later, but this is Node.js ' +
      version +
      '\n' +
      '  hint: use the etcdkit binary, which needs no Node.js\n',
  );
  process.exit(5);
})(process.versions.node);

'use strict';
// This file is ES5 and CommonJS, so that every Node version can parse it and print the message.
(function (version) {
  var parts = version.split('.').map(Number);
  if (parts[0] > 20 || (parts[0] === 20 && parts[1] >= 19)) return;
  process.stderr.write(
    'Error: etcdkit needs Node.js 20.19 or later, but this is Node.js ' +
      version +
      '\n' +
      '  hint: use the etcdkit binary, which needs no Node.js\n',
  );
  process.exit(5);
})(process.versions.node);

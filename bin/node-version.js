'use strict';
// This file is ES5 and CommonJS, so that every Node version can parse it and print the message.
(function (version) {
  var parts = version.split('.');
  if (parts[0] > 26 || (parts[0] === '26' && parts[1] >= 14)) return;
  process.stderr.write(
    'Error: etcdkit needs Node.js 26.14 or later, but this is Node.js ' +
      version +
      '\n' +
      '  hint: use the etcdkit binary, which needs no Node.js\n',
  );
  process.exit(5);
})(process.versions.node);

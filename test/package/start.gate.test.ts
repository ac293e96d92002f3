/** Tests what the bundler removes from the start of yargs. An update of yargs could bring it back silently. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { BIN } from '../cli/program.ts';
import { scratch } from '../support/scratch.ts';

/** Reports each use of a costly global to stderr. `string-width` and `wrap-ansi` create a segmenter on import. */
const PROBE = `
const { writeSync } = require('node:fs');
for (const [owner, name] of [[process, 'stdout'], [Intl, 'Segmenter']]) {
  const { get, value } = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { get: () => (writeSync(2, name + '\\n'), value ?? get.call(owner)) });
}`;

function stderrOf(t: TestContext, args: readonly string[], preload = PROBE): string {
  const folder = scratch(t);
  const [script, cwd] = [join(folder, 'preload.cjs'), join(folder, 'cwd')];
  writeFileSync(script, preload);
  mkdirSync(cwd);
  const { status, stderr } = spawnSync(process.execPath, ['--require', script, BIN, ...args], {
    cwd,
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
  return stderr;
}

for (const args of [['version'], ['ctl', 'version']]) {
  test(`${args.join(' ')} touches neither process.stdout nor the text layout`, (t) => {
    assert.equal(stderrOf(t, args), '');
  });

  test(`${args.join(' ')} --help loads the text layout`, (t) => {
    assert.match(stderrOf(t, [...args, '--help']), /^(?:Segmenter\n)+$/);
  });
}

test('ctl runs in a directory that has been removed', (t) => {
  const preload = `require('node:fs').rmdirSync('../cwd'); process.chdir('.');`;
  assert.equal(stderrOf(t, ['ctl', 'version'], preload), '');
});

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { detectTerminal } from '../../src/ui/terminal.ts';

test('reports no width and no colours for a pipe', () => {
  // Uses a child process, because the stdout of the test runner may be a terminal.
  const code = `import('${new URL('../../src/ui/terminal.js', import.meta.url).href}').then(({ detectTerminal }) => {
    const { width, paint } = detectTerminal({ TERM: 'xterm' });
    process.stdout.write(JSON.stringify([width ?? null, paint('red', 'x')]));
  })`;
  const { stdout } = spawnSync(process.execPath, ['-e', code], { encoding: 'utf8' });
  assert.equal(stdout, '[null,"x"]');
});

test('disables colours with NO_COLOR', () => {
  assert.equal(detectTerminal({ NO_COLOR: '1' }).paint('red', 'x'), 'x');
  assert.equal(detectTerminal({ TERM: 'dumb' }).paint('red', 'x'), 'x');
});

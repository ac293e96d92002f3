import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

const OUTPUT = new URL('../../src/ui/output.js', import.meta.url).href;

/** Runs `script` in a child process and returns its output. */
function written(script: string): { stdout: string; stderr: string } {
  const source = `import * as out from '${OUTPUT}'; ${script}; out.endOutput();`;
  return spawnSync(process.execPath, ['--input-type=module', '-e', source], {
    encoding: 'latin1',
    maxBuffer: 1 << 26,
  });
}

test('writes chunks of any size in order', () => {
  const { stdout } = written(`
    for (let size = 1; size < 2_000_000; size *= 3) {
      out.writeBuffered('€'.repeat(size));
      out.writeBuffered(new Uint8Array(size).fill(0xff));
      if (size % 4 === 1) out.writeOut('now');
    }`);
  let expected = '';
  for (let size = 1; size < 2_000_000; size *= 3)
    expected += '\xe2\x82\xac'.repeat(size) + '\xff'.repeat(size) + (size % 4 === 1 ? 'now' : '');
  assert.ok(stdout === expected);
});

test('encodes short text that starts with ASCII as UTF-8', () => {
  const { stdout } = written(`for (const text of ['ab', 'c€d', '', 'e\\x7f\\x80']) out.writeBuffered(text);`);
  assert.equal(stdout, 'abc\xe2\x82\xacde\x7f\xc2\x80');
});

test('lets the caller reuse a chunk immediately', () => {
  const { stdout } = written(`const bytes = Buffer.from('a'); out.writeBuffered(bytes); bytes[0] = 0x62;`);
  assert.equal(stdout, 'a');
});

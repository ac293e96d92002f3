/** Tests behaviour that needs a separate process. `test/golden` covers the commands. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { BIN, runProgram } from './program.ts';

test('stops writing to a closed pipe and keeps the exit code', async () => {
  for (const args of [['help'], ['nonsense']]) {
    const child = spawn(process.execPath, [BIN, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
    child.stdout.destroy();
    child.stderr.setEncoding('utf8');
    let stderr = '';
    child.stderr.on('data', (text: string) => (stderr += text));
    const [code] = await once(child, 'close');
    assert.equal(code, args[0] === 'help' ? 0 : 2);
    assert.doesNotMatch(stderr, /EPIPE|unexpected/);
  }
});

test('reports a full disk on stdout', { skip: !existsSync('/dev/full') && 'needs Linux' }, () => {
  const full = openSync('/dev/full', 'w');
  const result = spawnSync(process.execPath, [BIN, 'version'], {
    encoding: 'utf8',
    stdio: ['ignore', full, 'pipe'],
  });
  closeSync(full);
  assert.equal(result.status, 1);
  assert.match(result.stderr, /^Error: cannot write to stdout: ENOSPC/);
});

test('version follows ETCDKIT_COMPAT', () => {
  assert.deepEqual(runProgram(['version'], { ETCDKIT_COMPAT: '3.7' }), {
    stdout: 'etcdutl version: 3.7.5\nAPI version: 3.7\n',
    stderr: '',
    exitCode: 0,
  });
});

test('refuses a target that may not have been UTF-8', () => {
  const { exitCode, stderr } = runProgram(['backup', 'bad\ufffd', '--endpoints', 'h:1']);
  assert.equal(exitCode, 2);
  assert.match(stderr, /must be UTF-8/);
});

test('refuses the value of a flag that may not have been UTF-8', () => {
  const { exitCode, stderr } = runProgram([
    'recover',
    'b.db',
    '-o',
    'c.db',
    '--until',
    'before-delete:\ufffd',
  ]);
  assert.equal(exitCode, 2);
  assert.match(stderr, /must be UTF-8/);
});

test('refuses a key argument that may not have been UTF-8', () => {
  const { exitCode, stderr } = runProgram(['kv', 'restore', 'backup.db', 'bad\ufffd', '--endpoints', 'h:1']);
  assert.equal(exitCode, 2);
  assert.match(stderr, /must be UTF-8/);
});

test('runs in a working directory that has been removed', (t) => {
  const script = 'mkdir gone && cd gone && rmdir ../gone && exec "$0" "$1" version';
  const { status, stderr } = spawnSync('sh', ['-c', script, process.execPath, BIN], {
    cwd: scratch(t),
    encoding: 'utf8',
  });
  assert.equal(status, 0, stderr);
});

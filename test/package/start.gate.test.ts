/** Tests the start of the bundle. An update of yargs could make it depend on the working directory. */
import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { chownSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { BIN, ROOT } from '../cli/program.ts';
import { traceSkip } from '../crash/traced-disk.ts';
import { NOBODY } from '../support/as-nobody.ts';
import { NEEDS_ROOT } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { assertIgnoresSurroundings, assertRunsInRemovedDirectory } from './surroundings.ts';

test('runs in a directory that has been removed', (t) => {
  assertRunsInRemovedDirectory(t, [process.execPath, BIN]);
});

test('reads no file of the working directory, and none around the program', { skip: traceSkip }, (t) => {
  assertIgnoresSurroundings(t, [process.execPath, join(ROOT, 'dist/program/etcdkit.cjs')]);
});

test('reads a large file without a worker in a directory that has been removed', (t) => {
  const [cwd, large] = [join(scratch(t), 'removed'), join(scratch(t), 'large.db')];
  mkdirSync(cwd);
  const database = readFileSync(join(ROOT, 'fixtures/snap/snap-3.6.db')).subarray(0, -32);
  const padded = Buffer.concat([database], 32 << 20);
  writeFileSync(large, Buffer.concat([padded, hash('sha256', padded, 'buffer')]));
  const script = ['-c', 'rmdir ../removed && exec "$@"', 'sh', process.execPath, BIN, 'verify', large];
  assert.match(execFileSync('sh', script, { cwd, encoding: 'utf8' }), /GOOD/);
});

/** Runs Node, and returns the value of an expression at its exit. */
function readAtExit(t: TestContext, expression: string, args: readonly string[], setup = ''): string {
  const [preload, result] = [join(scratch(t), 'preload.cjs'), join(scratch(t), 'result')];
  const write = `require('node:fs').writeFileSync(${JSON.stringify(result)}, String(${expression}))`;
  writeFileSync(preload, `${setup}; process.on('exit', () => ${write});`);
  spawnSync(process.execPath, ['--require', preload, ...args], { cwd: ROOT });
  return readFileSync(result, 'utf8');
}

test('V8 accepts the code cache, and the bundle is ASCII as its loader assumes', (t) => {
  const setup = `const vm = require('node:vm');
    vm.Script = class extends vm.Script { constructor(...args) { globalThis.script = super(...args); } }`;
  assert.equal(readAtExit(t, 'script.cachedDataRejected', [BIN, 'version'], setup), 'false');
  assert.ok(isAscii(readFileSync(join(ROOT, 'dist/program/etcdkit.cjs'))));
});

test('the program switches fast API calls off with grpc-js, and the library never does', (t) => {
  // The tag is a hash of V8's flags.
  const readFlags = (...args: string[]): string =>
    readAtExit(t, "require('node:v8').cachedDataVersionTag()", args);
  const [on, off] = [readFlags('-e', '0'), readFlags('--no-turbo-fast-api-calls', '-e', '0')];
  assert.notEqual(on, off);
  assert.equal(readFlags(BIN, 'ctl', 'get', 'key', '--endpoints=127.0.0.1:0', '--dial-timeout=1ms'), off);
  assert.equal(readFlags(BIN, 'verify', 'fixtures/snap/snap-3.6.db'), on);
  const call = `const { Client } = await import('etcdkit');
    globalThis.client = new Client({ endpoints: ['127.0.0.1:0'] });`;
  const expression = "globalThis.client && require('node:v8').cachedDataVersionTag()";
  assert.equal(readAtExit(t, expression, ['--input-type=module', '-e', call]), on);
});

/** Starts a copy of the program that has no cache for this release of Node, and returns Node's log of its own cache. */
function startAfterUpdate(folder: string, home: string): string {
  for (const path of ['bin', 'dist/program/etcdkit.cjs'])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true });
  const env = { HOME: home, NODE_DEBUG_NATIVE: 'COMPILE_CACHE' };
  const program = join(folder, 'bin/etcdkit.js');
  const { stdout, stderr } = spawnSync(process.execPath, [program, 'version'], { env, encoding: 'utf8' });
  assert.match(stdout, /^etcdkit version/);
  return stderr;
}

test('after an update of Node, the second start has a code cache again', (t) => {
  const [folder, home] = [scratch(t), scratch(t)];
  const accepted = /etcdkit\.cjs was accepted/;
  assert.doesNotMatch(startAfterUpdate(folder, home), accepted);
  assert.match(startAfterUpdate(folder, home), accepted);
});

test('keeps no code cache in the home of another user', NEEDS_ROOT, (t) => {
  const home = scratch(t);
  chownSync(home, NOBODY, NOBODY);
  startAfterUpdate(scratch(t), home);
  assert.deepEqual(readdirSync(home), []);
});

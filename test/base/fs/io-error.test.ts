import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { ioError } from '../../../src/base/fs/io-error.ts';
import { ToolError } from '../../../src/errors.ts';
import { needsLinux } from '../../support/needs.ts';

const at = { operation: 'open', path: '/a/b' };

test("uses the messages of Go's os package", () => {
  for (const [code, text, kind] of [
    ['ENOENT', 'no such file or directory', 'io.not-found'],
    ['EACCES', 'permission denied', 'io.permission'],
    ['ENOSPC', 'no space left on device', 'io.no-space'],
    ['EISDIR', 'is a directory', 'io.not-a-file'],
    ['EFBIG', 'file too large', 'io.failed'],
    ['EIO', 'input/output error', 'io.failed'],
  ] as const) {
    const cause = Object.assign(new RangeError('x'), { code });
    const error = ioError(cause, at);
    assert.deepEqual(
      [error.message, error.code, error.cause, error.where],
      [`open /a/b: ${text}`, kind, cause, { file: '/a/b' }],
    );
  }
});

test('passes a ToolError through and keeps other errors as the cause', needsLinux(), () => {
  const ours = new ToolError('io.short-read', 'x');
  assert.equal(ioError(ours, at), ours);
  const other = ioError('odd', at);
  assert.deepEqual([other.message, other.code, other.cause], ['open /a/b: odd', 'io.failed', 'odd']);
  try {
    readFileSync('/proc/self/mem/x');
  } catch (error) {
    assert.equal(ioError(error, at).code, 'io.not-a-directory');
  }
});

test('does not repeat a private key that was given as a path', () => {
  const path = '-----BEGIN EC PRIVATE KEY-----\nsecret\n-----END EC PRIVATE KEY-----';
  const cause = Object.assign(new RangeError(path), { code: 'ENAMETOOLONG' });
  assert.doesNotMatch(inspect(ioError(cause, { operation: 'open', path })), /secret/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COMPARISON_EXIT_CODES, describeError, classifyError, toExitCode } from '../../src/ui/exit.ts';
import { createStyle } from '../../src/ui/style.ts';
import { CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from '../../src/errors.ts';
import { step } from '../../src/base/text/step.ts';
import { sh } from '../../src/base/text/shell.ts';

const native = createStyle(undefined);
const compat = createStyle('3.6');

test('maps errors to native and etcdutl exit codes', () => {
  const cases: [unknown, native: number, compat: number][] = [
    [new ToolError('io.not-found', 'x'), 1, 1],
    [new UsageError('usage', 'x'), 2, 1],
    [new UsageError('usage.command', 'x'), 2, 1],
    [new UsageError('usage.arguments', 'x'), 2, 128],
    [new UsageError('usage.format', 'x'), 2, 4],
    [new UnsupportedError('usage.format', 'x'), 5, 4],
    [new CorruptError('backup.digest', 'x'), 3, 1],
    [new RefusedError('lock.held', 'x'), 4, 1],
    [new UnsupportedError('bolt.big-endian', 'x'), 5, 1],
    [new ToolError('interrupted', 'x'), 130, 130],
    [new DOMException('x', 'AbortError'), 130, 130],
    [new TypeError('x'), 1, 1],
    ['thrown text', 1, 1],
  ];
  for (const [error, nativeCode, compatCode] of cases) {
    assert.equal(toExitCode(classifyError(error), native, error), nativeCode, String(error));
    assert.equal(toExitCode(classifyError(error), compat, error), compatCode, String(error));
  }
  assert.equal(toExitCode('good', native), 0);
  assert.equal(toExitCode('good', compat), 0);
});

test('reserves exit code 1 for a difference in comparisons', () => {
  const ones = Object.entries(COMPARISON_EXIT_CODES).filter(([, code]) => code === 1);
  assert.deepEqual(ones, [['different', 1]]);
  assert.equal(COMPARISON_EXIT_CODES[classifyError(new ToolError('io.not-found', 'x'))], 2);
});

test('prints message, location and hint, but only the etcdutl message under --compat', () => {
  const error = new CorruptError('bolt.page.flags', 'page 7: unknown type', {
    where: { file: 'a.db', offset: 28_672, page: 7 },
    hint: ['first', 'second'],
    upstream: 'upstream says so',
  });
  assert.equal(
    describeError(error, native),
    'Error: page 7: unknown type\n  at: a.db, page 7, offset 28672\n  hint: first\n  hint: second\n',
  );
  assert.equal(describeError(error, compat), 'Error: upstream says so\n');
});

test('prints no prefix on a line that continues a hint', () => {
  const error = new RefusedError('migrate.diverges', 'x', { hint: step('run', sh`etcdkit version`) });
  assert.equal(describeError(error, native), 'Error: x\n  hint: run:\n    etcdkit version\n');
});

test('does not repeat a location that the message contains', () => {
  const error = new ToolError('io.not-found', 'open a.db: no such file', { where: { file: 'a.db' } });
  assert.equal(describeError(error, native), 'Error: open a.db: no such file\n');
});

test('prints causes without a stack in verbose mode', () => {
  const cause = new Error('disk on fire', { cause: 'a match' });
  const error = new ToolError('io.failed', 'cannot read', { cause });
  assert.equal(
    describeError(error, native, { isVerbose: true }),
    'Error: cannot read\n  caused by: disk on fire\n  caused by: a match\n',
  );
});

test('labels an unexpected error as a defect and prints its stack only in verbose mode', () => {
  const defect = new TypeError('x is undefined');
  assert.equal(
    describeError(defect, native),
    'Error: unexpected: x is undefined\n  this is a defect in etcdkit; --log-level debug shows where\n',
  );
  assert.match(
    describeError(defect, native, { isVerbose: true }),
    /^Error: unexpected: x is undefined\n.*\nTypeError: .*\n +at /s,
  );
});

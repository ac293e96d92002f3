import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import {
  argument,
  option,
  sh,
  shellQuote,
  type ShellText,
  withOperands,
} from '../../../src/base/text/shell.ts';

test('a shell parses a quoted word back to the original', () => {
  const words = [
    '/backups/etcd 1.db',
    "it's",
    '$HOME',
    'a"b',
    '*',
    '',
    'new\nline',
    '~',
    'a;b',
    '/var/lib/etcd',
  ];
  const command = `printf '%s\\0' ${words.map(shellQuote).join(' ')}`;
  assert.deepEqual(execFileSync('sh', ['-c', command]).toString().split('\0').slice(0, -1), words);
});

test('does not quote safe words', () => {
  assert.equal(shellQuote('/var/lib/etcd-3.6/snap@2.db'), '/var/lib/etcd-3.6/snap@2.db');
});

test('the compiler rejects a plain string as a command, and as a part of one', () => {
  // @ts-expect-error A string is not a command.
  const plain: ShellText = 'ls';
  // @ts-expect-error A value is not a command.
  const word: ShellText = argument('ls');
  // @ts-expect-error A string is not quoted.
  const mixed = sh`${'ls'}`;
  assert.deepEqual([plain, word, mixed], ['ls', 'ls', 'ls']);
});

test('a value does not become an option', () => {
  assert.equal(sh`rm ${['-rf', 'a b'].map(argument)}`, "rm ./-rf 'a b'");
  assert.equal(option('name', '--force'), '--name=--force');
  assert.equal(withOperands(['--all'], option('force')), '--force -- --all');
});

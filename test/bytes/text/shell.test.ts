import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { argument } from '../../../src/bytes/text/shell.ts';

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
  const command = `printf '%s\\0' ${words.map(argument).join(' ')}`;
  assert.deepEqual(execFileSync('sh', ['-c', command]).toString().split('\0').slice(0, -1), words);
});

test('does not quote safe words', () => {
  assert.equal(argument('/var/lib/etcd-3.6/snap@2.db'), '/var/lib/etcd-3.6/snap@2.db');
});

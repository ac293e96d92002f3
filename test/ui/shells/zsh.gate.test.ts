/** Runs the completion script in zsh, if it is installed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { zshScript } from '../../../src/ui/shells/zsh.ts';
import { fixture } from '../../support/fixtures.ts';
import { needs } from '../../support/needs.ts';
import { BIN } from '../../cli/program.ts';

const { skip } = needs('zsh');

/** Returns the candidates for the last word, or `FILES` for file completion. */
function complete(...words: readonly string[]): string[] {
  const script = `compdef() { : }
compset() { : }
_files() { print FILES }
_describe() { local found; for found in "\${(@P)@[-1]}"; do print -r -- "\${found%%:*}"; done }
compadd() { while [[ $1 != -- ]]; do shift; done; shift; print -rl -- "$@" }
etcdkit() { '${process.execPath}' '${BIN}' "$@" }
${zshScript('etcdkit')}
words=(${words.map((word) => `'${word}'`).join(' ')}) CURRENT=${words.length} _etcdkit`;
  const result = spawnSync('zsh', ['-f', '-c', script], { encoding: 'utf8', cwd: '/' });
  assert.equal(result.stderr, '');
  return result.stdout.split('\n').filter((line) => line !== '');
}

test('completes commands, flags and files', { skip }, () => {
  assert.ok(complete('etcdkit', 'snap').includes('snapshot'));
  assert.ok(complete('etcdkit', 'hashkv', '--re').includes('--rev'));
  assert.deepEqual(complete('etcdkit', 'snapshot', 'status', ''), ['FILES']);
});

test('completes keys once the file is named', { skip }, () => {
  const file = fixture('snap/snap-3.6.db');
  assert.deepEqual(complete('etcdkit', 'kv', 'get', ''), ['FILES']);
  assert.deepEqual(complete('etcdkit', 'kv', 'get', file, 'tx'), ['txn1', 'txn2']);
  assert.deepEqual(complete('etcdkit', 'kv', 'get', '/no/file', 'tx'), []);
});

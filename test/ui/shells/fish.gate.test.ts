/** Runs the completion script in fish, if it is installed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fishScript } from '../../../src/ui/shells/fish.ts';
import { fixture } from '../../support/fixtures.ts';
import { needs } from '../../support/needs.ts';
import { BIN } from '../../cli/program.ts';

const { skip } = needs('fish');

/** Returns the candidates for the last word. */
function complete(line: string): string[] {
  const script = `${fishScript('etcdkit')}
function etcdkit; '${process.execPath}' '${BIN}' $argv; end
complete -C '${line}'`;
  const result = spawnSync('fish', ['--no-config', '-c', script], { encoding: 'utf8', cwd: '/' });
  assert.equal(result.stderr, '');
  return result.stdout.split('\n').flatMap((found) => (found === '' ? [] : [found.split('\t')[0]!]));
}

test('completes commands, flags and files', { skip }, () => {
  assert.deepEqual(complete('etcdkit snap'), ['snap', 'snapshot']);
  assert.deepEqual(complete('etcdkit hashkv --re'), ['--rev']);
  assert.deepEqual(complete('etcdkit snapshot status /et'), ['/etc/']);
});

test('completes keys once the file is named', { skip }, () => {
  const file = fixture('snap/snap-3.6.db');
  assert.deepEqual(complete('etcdkit kv get /et'), ['/etc/']);
  assert.deepEqual(complete(`etcdkit kv get ${file} tx`), ['txn1', 'txn2']);
  assert.deepEqual(complete('etcdkit kv get /no/file tx'), []);
});

/** Runs the completion script in bash, if it is installed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { FIRST_WORDS } from '../../../src/cli/commands.ts';
import { bashScript } from '../../../src/ui/shells/bash.ts';
import { fixture, unpacked } from '../../support/fixtures.ts';
import { BIN } from '../../cli/program.ts';

const version = spawnSync('bash', ['-c', 'echo $BASH_VERSINFO'], { encoding: 'utf8' }).stdout ?? '';
const skip = Number(version) >= 4 ? false : 'needs bash 4';

/** Returns the candidates for the last word. */
function complete(words: readonly string[], typed = words.join(' ')): string[] {
  const list = words.map((word) => `'${word}'`).join(' ');
  const script = `${bashScript('etcdkit')}
etcdkit() { '${process.execPath}' '${BIN}' "$@"; }
COMP_LINE='${typed}'; COMP_POINT=${typed.length}
COMP_WORDS=(${list}); COMP_CWORD=${words.length - 1}; _etcdkit; printf '%s\\n' "\${COMPREPLY[@]}"`;
  const result = spawnSync('bash', ['--norc', '-c', script], { encoding: 'utf8', cwd: '/' });
  assert.equal(result.stderr, '');
  return result.stdout.split('\n').filter((line) => line !== '');
}

test('completes commands, also after a prefix', { skip }, () => {
  assert.deepEqual(complete(['etcdkit', '']), [...FIRST_WORDS, 'restore', 'verify', 'status', 'save']);
  assert.deepEqual(complete(['etcdkit', 'sn']).sort(), ['snap', 'snapshot']);
  assert.deepEqual(complete(['etcdkit', 'snap', 'd']), ['dump']);
  assert.deepEqual(complete(['etcdkit', 'snap', 'verify', '--la']), ['--layers']);
  assert.ok(complete(['etcdkit', 'snap', '']).includes('status'));
  assert.deepEqual(complete(['etcdkit', '-w', 'json', 'snapshot', 'st']), ['status']);
  assert.deepEqual(complete(['etcdkit', '--write-out=json', 'ha']), ['hashkv']);
});

test('completes flags and their values', { skip }, () => {
  assert.deepEqual(complete(['etcdkit', 'hashkv', '--re']), ['--rev']);
  assert.deepEqual(complete(['etcdkit', 'snapshot', 'status', '--re']), []);
  assert.deepEqual(complete(['etcdkit', '-w', '']), ['simple', 'table', 'json', 'fields', 'jsonl']);
  assert.deepEqual(complete(['etcdkit', '--write-out=']), ['simple', 'table', 'json', 'fields', 'jsonl']);
  assert.deepEqual(complete(['etcdkit', '--write-out=j']), ['json', 'jsonl']);
});

test('completes operands with fixed words or file names', { skip }, () => {
  assert.deepEqual(complete(['etcdkit', 'completion', 'p']), ['powershell']);
  assert.deepEqual(complete(['etcdkit', 'snapshot', 'status', 'et']), ['etc']);
});

test('completes keys once the file is named', { skip }, () => {
  const file = fixture('snap/snap-3.6.db');
  assert.deepEqual(complete(['etcdkit', 'kv', 'get', '/et']), ['/etc']);
  assert.deepEqual(complete(['etcdkit', 'kv', 'get', '--rev', '14', file, 'txn2']), ['txn2']);
  assert.deepEqual(complete(['etcdkit', 'kv', 'events', file, 'tx']), ['txn1', 'txn2']);
  assert.deepEqual(complete(['etcdkit', 'kv', 'get', '/no/file', 'tx']), []);
  const registry = unpacked('kubernetes/k8s-small-3.6.db.gz', 'k8s-small-3.6.db');
  assert.deepEqual(complete(['etcdkit', 'kv', 'ls', registry, '/registry/sec']), ['/registry/secrets/']);
  const key = '/registry/clusterroles/system:c';
  const words = ['etcdkit', 'kv', 'get', registry, ...key.split(/(:)/)];
  assert.deepEqual(complete(words, `etcdkit kv get ${registry} ${key}`), ['coredns']);
});

test('bash registers the function', { skip }, () => {
  const script = `${bashScript('etcdutl')}\ncomplete -p etcdutl`;
  const { stdout } = spawnSync('bash', ['--norc', '-c', script], { encoding: 'utf8' });
  assert.equal(stdout, 'complete -F _etcdutl etcdutl\n');
});

test('completes the flags and values of serve', { skip }, () => {
  assert.deepEqual(complete(['etcdkit', 'serve', '--listen-c']), [
    '--listen-client-urls',
    '--listen-client-http-urls',
  ]);
  assert.deepEqual(complete(['etcdkit', 'serve', '--name', 'x', '--emulate', '']), ['3.5', '3.6', '3.7']);
  assert.deepEqual(complete(['etcdkit', 'serve', '--peer-auto-t']), []);
});

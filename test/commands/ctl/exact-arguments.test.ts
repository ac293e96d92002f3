import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { exactArguments } from '../../../src/commands/ctl/exact-arguments.ts';

test('restores the bytes of the arguments', { skip: process.platform !== 'linux' && 'needs Linux' }, () => {
  const module = new URL('../../../src/commands/ctl/exact-arguments.js', import.meta.url).href;
  const script = `import('${module}').then((m) => console.log(JSON.stringify(m.exactArguments(process.argv.slice(1)))))`;
  const line = String.raw`"$0" -e "$1" "$(printf 'a\200')" plain "$(printf 'a\201')" "$(printf '\357\277\275')"`;
  const words = JSON.parse(execFileSync('sh', ['-c', line, process.execPath, script], { encoding: 'utf8' }));
  assert.deepEqual(words, ['a\udc80', 'plain', 'a\udc81', '\ufffd']);
});

test('rejects an argument whose bytes are unknown', () => {
  assert.throws(() => exactArguments(['a\ufffd']), { message: /must be UTF-8/ });
});

test('restores the bytes of a variable', { skip: process.platform !== 'linux' && 'needs Linux' }, () => {
  const module = new URL('../../../src/commands/ctl/exact-arguments.js', import.meta.url).href;
  const script = `import('${module}').then((m) => console.log(JSON.stringify(m.exactVariables(process.env).ETCDCTL_USER)))`;
  const line = String.raw`ETCDCTL_USER="$(printf 'a\200')" "$0" -e "$1"`;
  const output = execFileSync('sh', ['-c', line, process.execPath, script], { encoding: 'utf8' });
  assert.equal(JSON.parse(output), 'a\udc80');
});

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { makeContext } from '../../src/ui/process-context.ts';

test('aborts on the first signal and exits on the second', async () => {
  const module = new URL('../../src/ui/process-context.js', import.meta.url).href;
  const script = `
    import { makeContext } from ${JSON.stringify(module)};
    const { signal } = makeContext({ flags: {}, style: {}, caller: '' });
    signal.addEventListener('abort', () => process.stdout.write('asked'));
    setInterval(() => {}, 1000);
    process.stdout.write('ready');`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  assert.equal(String((await once(child.stdout, 'data'))[0]), 'ready');
  child.kill('SIGINT');
  assert.equal(String((await once(child.stdout, 'data'))[0]), 'asked');
  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'exit'), [130, null]);
});

test(
  'shows no progress if stderr is not a terminal',
  { skip: process.stderr.isTTY && 'stderr is a terminal' },
  () => {
    const flags = { 'log-level': undefined, 'log-format': 'console' } as const;
    const context = makeContext({ flags, style: { shapes: '3.6', program: 'etcdkit' }, caller: 'x' });
    assert.equal(context.progress, undefined);
    assert.equal(context.signal?.aborted, false);
  },
);

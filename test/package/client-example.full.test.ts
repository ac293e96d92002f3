/** Runs the example of docs/reference/library.md, and compares the page with the retry rules. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { REPEATABLE } from '../../src/client/retry.ts';
import { NEVER_MS } from '../support/fake-time.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { serveAt } from '../support/served.ts';

const PAGE = readFileSync(join(projectRoot(), 'docs/reference/library.md'), 'utf8');

test('the example prints the keys of a prefix and their changes', async (t) => {
  const { server, endpoint } = await serveAt(join(scratch(t), 'data'));
  const client = new Client({ endpoints: [endpoint], dialTimeoutMs: NEVER_MS });
  const put = (key: string, value: string): Promise<unknown> =>
    client.call('Put', { key: Buffer.from(key), value: Buffer.from(value) });
  await put('app/a', '1');
  const source = /```js\n([^]*?)```/.exec(PAGE)![1]!;
  const args = ['--input-type=module', '-e', source, 'watch.mjs', `127.0.0.1:0,${endpoint}`, 'app/'];
  const child = spawn(process.execPath, args, { cwd: projectRoot(), stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    assert.equal((await lines.next()).value, 'HAS app/a 1');
    await put('other', '2');
    await put('app/b', '3');
    await client.call('DeleteRange', { key: Buffer.from('app/a') });
    assert.equal((await lines.next()).value, 'PUT app/b 3');
    assert.equal((await lines.next()).value, 'DELETE app/a');
  } finally {
    child.kill();
    await client.close();
    await server.stop(0);
  }
});

test('the page lists the repeatable methods', () => {
  const sentence = /The repeatable methods are [^.]*/.exec(PAGE)![0];
  assert.deepEqual(sentence.match(/(?<=`)\w+(?=`)/g), [...REPEATABLE]);
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { ToolError } from '../../../src/errors.ts';
import { listenHttp } from '../../../src/server/monitor/http-listener.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';
import { ask } from './http-client.ts';

test('reports the bound port and releases it on close', async () => {
  const listener = await listenHttp('http://127.0.0.1:0', (_request, response) => response.end('here'));
  assert.match(listener.url, /^http:\/\/127\.0\.0\.1:\d{2,}$/);
  assert.equal((await ask(listener.url)).body, 'here');
  await listener.close(1000);
  await assert.rejects(ask(listener.url), /ECONNREFUSED/);
});

test('throws server.listen if the port is in use', async (t) => {
  const first = await listenHttp('http://127.0.0.1:0', (_request, response) => response.end());
  t.after(() => first.close(0));
  await assert.rejects(
    listenHttp(first.url, () => {}),
    (error) =>
      error instanceof ToolError && error.code === 'server.listen' && error.message.includes('EADDRINUSE'),
  );
});

test('listens on a Unix socket', async (t) => {
  const path = join(scratch(t), 'http.sock');
  const listener = await listenHttp(`unix://${path}`, (_request, response) => response.end('socket'));
  t.after(() => listener.close(0));
  assert.equal((await ask('http://localhost/', { socketPath: path })).body, 'socket');
});

test('closes idle connections immediately and busy ones after the grace period', async (t) => {
  let isBusy = false;
  const listener = await listenHttp('http://127.0.0.1:0', (request, response) => {
    if (request.url === '/quick') response.end();
    else isBusy = true;
  });
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const [quick] = await once(get(`${listener.url}/quick`, { agent }), 'response');
  const idleClosed = once(quick.socket, 'close');
  quick.resume();
  await once(quick, 'end');
  const socket = connect(Number(new URL(listener.url).port), '127.0.0.1');
  socket.on('error', () => {});
  socket.write('GET /slow HTTP/1.1\r\nHost: x\r\n\r\n');
  await until(() => isBusy);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const closing = listener.close(200);
  await idleClosed;
  assert.equal(socket.closed, false);
  t.mock.timers.tick(200);
  await closing;
});

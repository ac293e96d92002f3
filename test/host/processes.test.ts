import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findFarSocket, type TcpSocket } from '../../src/host/processes.ts';

const socket = (localPort: number, remotePort: number): TcpSocket => ({
  local: { host: '127.0.0.1', port: localPort },
  remote: { host: '127.0.0.1', port: remotePort },
  isListening: false,
  pids: [],
});

test('finds the other end of a connection among sockets with the same local port', () => {
  const [near, far, unrelated] = [socket(2380, 40_000), socket(40_000, 2380), socket(40_000, 12_380)];
  assert.equal(findFarSocket(near, [near, unrelated, far]), far);
  assert.equal(findFarSocket(near, [near, unrelated]), undefined);
});

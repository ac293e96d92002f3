import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNeighbours } from '../../../src/host/doctor/neighbours.ts';

test('reads the resolved entries of the ARP table', () => {
  const table = `IP address       HW type     Flags       HW address            Mask     Device
10.0.0.2         0x1         0x2         02:00:00:00:00:02     *        eth0
10.0.0.3         0x1         0x0         00:00:00:00:00:00     *        eth0
`;
  assert.deepEqual(parseNeighbours(table), [{ host: '10.0.0.2', device: 'eth0' }]);
});

test('reads the resolved IPv6 neighbours that are not link-local', () => {
  const table = `fd00::2 dev eth0 lladdr 02:00:00:00:00:02 REACHABLE
fd00::3 dev eth0 FAILED
fe80::2 dev eth0 lladdr 02:00:00:00:00:02 router STALE
`;
  assert.deepEqual(parseNeighbours(table), [{ host: '[fd00::2]', device: 'eth0' }]);
});

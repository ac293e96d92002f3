import assert from 'node:assert/strict';
import { test } from 'node:test';
import { movedUrlsOf, ownUrlsOf } from '../../../src/host/doctor/listeners.ts';
import { findHost } from '../../../src/host/find.ts';
import { MEMBERS, pod } from '../../support/doctor-facts.ts';
import { hostTree } from '../../support/host-trees.ts';

const machine = { addresses: ['10.0.0.1', '10.0.1.1'], unboundUrls: ['http://10.0.0.2:2380'] };

const CASES: ReadonlyArray<[listened: string, advertised: string, registered: string, hasMoved: boolean]> = [
  ['10.0.0.1', '10.0.0.9', '10.0.0.1', true],
  ['0.0.0.0', '10.0.0.9', '10.0.0.1', true],
  ['0.0.0.0', '10.0.1.1', '10.0.0.1', false],
  ['0.0.0.0', '10.0.0.9', '10.0.0.2', false],
  ['0.0.0.0', '10.0.0.9', 'other', false],
  ['10.0.0.2', '10.0.0.1', '10.0.0.2', false],
  ['localhost', '10.0.0.9', '10.0.0.1', false],
];

for (const [listened, advertised, registered, hasMoved] of CASES)
  test(`${hasMoved ? 'prefers' : 'does not prefer'} ${registered} to ${advertised} for a listener on ${listened}`, (t) => {
    const files = pod(
      `--listen-peer-urls=http://${listened}:2380`,
      `--initial-advertise-peer-urls=http://${advertised}:2380`,
    );
    const urls = [`http://${registered}:2380`];
    assert.deepEqual(
      movedUrlsOf({ host: findHost({ root: hostTree(t, files) }), machine }, urls),
      hasMoved ? urls : [],
    );
  });

const [OWN, OTHER] = ['http://10.0.0.1:2380', 'http://10.0.0.2:2380'];
const JOIN = [
  '--name=a',
  `--listen-peer-urls=${OWN}`,
  `--initial-cluster=a=${OWN},b=${OTHER}`,
  '--initial-cluster-state=existing',
];

for (const [title, flags] of [
  ['is unset', []],
  ['is that of another member', [`--initial-advertise-peer-urls=${OTHER}`]],
] as const)
  test(`finds the own peer URL if the advertised one ${title}`, (t) => {
    const listening = { host: findHost({ root: hostTree(t, pod(...JOIN, ...flags)) }), machine: undefined };
    const members = [OWN, OTHER].map((url, at) => ({ ...MEMBERS[at]!, peerUrls: [url] }));
    assert.deepEqual(ownUrlsOf(listening, [], undefined), [OWN]);
    assert.deepEqual(ownUrlsOf(listening, members, 1n), [OWN]);
  });

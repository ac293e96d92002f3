import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type HostService, nextStepsOf } from '../../../../src/ops/snapshot/restore/next-steps.ts';
import { MEMBERS } from '../../../support/doctor-facts.ts';
import { scratch } from '../../../support/scratch.ts';

const SERVICE: HostService = {
  stop: ['halt'],
  start: ['launch'],
  name: 'a',
  dataDir: '/data',
  walDir: undefined,
  owner: undefined,
};

/** Returns the commands for a restore of three members, on the host of a. */
function commandsFor(over: Partial<HostService>, dataDir = 'out'): string {
  const members = MEMBERS.map((one) => ({ ...one, dataDir, walDir: join(dataDir, 'member/wal') }));
  const restored = { members, oldMembers: [], token: 't', isAllMembers: true, databaseBytes: 100 };
  const steps = nextStepsOf({ ...restored, targetVersion: '3.7', service: { ...SERVICE, ...over } });
  return steps.flatMap(({ commands }) => commands).join('\n');
}

test('checks the directory of each other host first, and overwrites no member there', () => {
  assert.match(commandsFor({}), /^ssh b ls -d \/data\nssh c ls -d \/data\nhalt/);
  assert.match(commandsFor({}), /^ssh b mkdir \/data\/member && scp /m);
});

test('gives the user of etcd no other files in its data directory', () => {
  assert.deepEqual(commandsFor({ owner: 'etcd:' }).match(/^chown -R.*/gm), ['chown -R etcd: /data/member/']);
});

const OBSTACLES: Record<string, Partial<HostService>> = {
  'would force a new cluster': { forcedBy: '--force-new-cluster' },
  'has too small a quota': { quotaBytes: 99 },
  'would not use its data directory': { fault: '/data is not mounted' },
  'may have other settings': { doubt: 'its manifest may be an old copy' },
  'is too old': { version: '3.6' },
  'has only the name of a member': { peerUrls: ['http://staging:2380'] },
};

for (const [title, over] of Object.entries(OBSTACLES))
  test(`does not stop or start a service that ${title}`, () => {
    assert.doesNotMatch(commandsFor(over), /halt|launch/);
  });

test('leaves a restore in place that a link leads to', (t) => {
  const [real, link] = [scratch(t), join(scratch(t), 'link')];
  symlinkSync(real, link);
  assert.equal(commandsFor({ dataDir: link }, real), 'halt\nlaunch');
});

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { sh } from '../../../../src/bytes/text/shell.ts';
import {
  type HostService,
  type NextStep,
  nextStepsOf,
} from '../../../../src/ops/snapshot/restore/next-steps.ts';
import { needsLinux } from '../../../support/needs.ts';
import { scratch } from '../../../support/scratch.ts';

const MEMBERS = ['a', 'b', 'c'].map((name, at) => ({
  id: BigInt(at + 1),
  name,
  peerUrls: [`http://${name}:2380`],
  isLearner: false,
}));

const SERVICE: HostService = {
  stop: [sh`halt`],
  start: [sh`launch`],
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
  'restores itself': { restorer: 'k3s' },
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
  assert.equal(commandsFor({ dataDir: link }, real), `halt\nls ${link}/member/snap/db\nlaunch`);
});

test('does not move a restore aside that lies inside the member directory', () => {
  assert.equal(commandsFor({}, '/data/member'), '');
});

/** Returns the steps for a run that restores only member a. */
function stepsOfOne(over: Partial<HostService>): NextStep[] {
  const members = MEMBERS.map((one, at) => ({
    ...one,
    ...(at === 0 && { dataDir: 'a', walDir: 'a/member/wal' }),
  }));
  const restored = { members, oldMembers: [], token: 't', isAllMembers: false, databaseBytes: 100 };
  return nextStepsOf({ ...restored, targetVersion: '3.7', service: { ...SERVICE, ...over } });
}

test('moves the old data aside only where this run replaces it', () => {
  assert.equal(stepsOfOne({})[1]!.text, 'move the old data aside only on the host of this member');
});

test(
  'starts no host without data, and keeps the restored WAL if the start is repeated',
  needsLinux('ls', 'mv'),
  (t) => {
    const dataDir = scratch(t);
    const walDir = join(dataDir, 'wal');
    const script = stepsOfOne({ dataDir, walDir, start: [sh`echo started`] })
      .at(-1)!
      .commands.join('\n');
    assert.equal(String(spawnSync('sh', ['-ec', script]).stdout), '');
    for (const name of ['member/snap', 'member/wal', 'wal'])
      mkdirSync(join(dataDir, name), { recursive: true });
    for (const name of ['member/snap/db', 'member/wal/new', 'wal/old'])
      writeFileSync(join(dataDir, name), '');
    for (let count = 0; count < 2; count++) {
      assert.match(String(execFileSync('sh', ['-ec', script])), /started/);
      assert.deepEqual(readdirSync(walDir), ['new']);
    }
  },
);

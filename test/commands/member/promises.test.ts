/** The promises of `member install`, `stop`, `start` and `replace`. `host/doctor` decides on the states of a cluster. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, renameSync, symlinkSync, truncateSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { memberInstall } from '../../../src/index.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MANIFEST } from '../../support/doctor-facts.ts';
import { runCommand } from '../../support/command.ts';
import { treeOf } from '../../support/member-copy.ts';
import { NEEDS_LOCKS, needsLinux } from '../../support/needs.ts';
import { assertDurable, DATABASE, Folder, replacing, SEGMENT, zeroing } from '../../support/promises.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { podHost, stageCluster } from './staged-host.ts';

const RESTORED = 'out/m3.6.etcd';
const RESTORED_DATABASE = `${RESTORED}/member/snap/db`;
const INTO_DATA = '--data-dir data --yes --no-lock';
const INSTALL = `member install ${RESTORED} ${INTO_DATA}`;

/** Restores all members to `out`, and cuts the preallocated zeros off their WALs. */
async function restore(folder: Folder, words = 'backup.db'): Promise<Folder> {
  await folder.run(`restore ${words} --all-members out`);
  for (const name of folder.list('out').filter((entry) => entry.endsWith('.etcd')))
    truncateSync(folder.path(join('out', name, 'member/wal', basename(SEGMENT))), 1 << 16);
  return folder;
}

async function assertRefused(folder: Folder, line: string, reason: RegExp): Promise<void> {
  assert.match((await folder.runKeeping(line, { exitCode: 4 })).stderr, reason);
}

test('install keeps the old data whole, syncs the new, and does nothing the second time', async (t) => {
  const folder = await restore(new Folder(t));
  folder.write('data/member_id', 'of an image');
  folder.write('data/ca.pem', 'foreign');
  folder.write('data/member.etcdkit-new/wal/stale', 'of an interrupted run');
  const old = treeOf(folder.path('data/member'));
  await folder.runKeeping(`${INSTALL} --dry-run`);
  await assertDurable(folder, INSTALL);
  const names = folder.list('data');
  assert.match(names.join(), /^ca\.pem,member,member\.old-\w+,member_id\.old-\w+$/);
  assert.deepEqual(treeOf(folder.path(`data/${names[2]}`)), old);
  assert.ok(folder.read(DATABASE).equals(folder.read(RESTORED_DATABASE)));
  assert.deepEqual(folder.list('data/member/wal'), [basename(SEGMENT)]);
  await folder.runKeeping(INSTALL);
  folder.change(SEGMENT, (bytes) => bytes.fill(1, 140, 160));
  await assertRefused(folder, INSTALL, /already installed, but \S+ is DAMAGED/);
});

test('install changes nothing without a confirmation', async (t) => {
  const folder = await restore(new Folder(t));
  const [path, options] = [folder.path(RESTORED), { dataDir: folder.path('data'), noLock: true }];
  await assert.rejects(memberInstall(path, options), { code: 'usage' });
  await assert.rejects(memberInstall(path, { ...options, onConfirm: () => false }), { code: 'declined' });
  assert.deepEqual(folder.list('data'), ['member']);
});

test('install checks again after the confirmation', async (t) => {
  const folder = await restore(new Folder(t));
  const onConfirm = (): boolean => {
    renameSync(folder.path(`${RESTORED}/member`), folder.path('data/member/moved'));
    symlinkSync(folder.path('data/member/moved'), folder.path(`${RESTORED}/member`));
    return true;
  };
  const options = { dataDir: folder.path('data'), noLock: true, onConfirm };
  await assert.rejects(memberInstall(folder.path(RESTORED), options), { message: /lies inside/ });
});

interface Refusal {
  when: string;
  reason: RegExp;
  /** The input and the flags of the restore. */
  words?: string;
  line?: string;
  prepare?(folder: Folder): unknown;
  skip?: string | false;
}

const REFUSALS: readonly Refusal[] = [
  { when: 'a running etcd', reason: /locked/, prepare: (folder) => folder.lock(), ...NEEDS_LOCKS },
  {
    when: 'a damaged restore',
    reason: /is DAMAGED/,
    prepare: (folder) => folder.change(RESTORED_DATABASE, zeroing(2, 3)),
  },
  {
    when: 'a value that has changed since the restore',
    reason: /has changed since the restore/,
    prepare: (folder) => folder.change(RESTORED_DATABASE, replacing('val5', 'valX')),
  },
  {
    when: 'a link in the restore',
    reason: /not a regular file/,
    prepare: (folder) => symlinkSync(folder.path('backup.db'), folder.path(`${RESTORED}/member/link`)),
  },
  {
    when: 'a member that has run',
    reason: /not an unused restore/,
    line: 'member install data --data-dir out --yes --no-lock',
  },
  {
    when: 'a chosen token',
    reason: /may share its token/,
    words: 'backup.db --initial-cluster-token chosen',
  },
  {
    when: 'the directory of another member',
    reason: /is for b, but \S+ has the data of m3\.6/,
    words: 'backup.db --initial-cluster m3.6=http://a:2380,b=http://b:2380',
    line: `member install out/b.etcd ${INTO_DATA}`,
  },
  {
    when: 'the wrong level of the data',
    reason: /not the data directory/,
    line: INSTALL.replace(' data ', ' data/member '),
  },
];

for (const { when, reason, words, line = INSTALL, prepare, skip = false } of REFUSALS)
  test(`install refuses ${when}`, { skip }, async (t) => {
    const folder = await restore(new Folder(t), words);
    await prepare?.(folder);
    await assertRefused(folder, line, reason);
  });

test('install needs a flag for a lower revision, also after an interruption between the renames', async (t) => {
  const folder = await restore(new Folder(t), 'backup.db --until 18 --bump-revision 0');
  await assertRefused(folder, INSTALL, /its revision 18 is below the 19/);
  renameSync(folder.path('data/member'), folder.path('data/member.old-20200101T000000'));
  await assertRefused(folder, INSTALL, /is below the/);
  await folder.run(`${INSTALL} --allow-lower-revision`);
});

test('install accepts the revision of the old data', async (t) => {
  await (await restore(new Folder(t), 'backup.db --bump-revision 0')).run(INSTALL);
});

/** Returns a folder in which `data` has one write more than the source of the rescue in `out`. */
async function rescueBehind(t: TestContext, flags = ''): Promise<Folder> {
  const [folder, member] = [new Folder(t), await SimulatedMember.start(t)];
  member.apply(put('a'), put('b'));
  folder.addMember('behind', join(await member.directory(), 'member'));
  member.apply(put('later'));
  folder.addMember('data', join(await member.directory(), 'member'));
  return await restore(folder, `behind ${flags}`.trim());
}

test('install refuses a rescue that lacks a write of the old data, unless the loss is accepted', async (t) => {
  const folder = await rescueBehind(t);
  const line = `member install out/default.etcd ${INTO_DATA}`;
  await assertRefused(folder, line, /has 1 write that the restore lacks/);
  assert.match((await folder.run(`${line} --accept-loss`)).stdout, /gives up 1 write/);
});

/** Returns a host with the member `data` of the folder. */
function hostWith(folder: Folder, ...flags: string[]): string {
  const root = podHost(folder.t, ...flags);
  cpSync(folder.path('data/member'), join(root, 'var/lib/etcd/member'), { recursive: true });
  return root;
}

test('stop --restored refuses a rescue that lacks a write of this member', async (t) => {
  const folder = await rescueBehind(t);
  const line = `member stop --root ${hostWith(folder)} --restored out/default.etcd --dry-run`;
  await assertRefused(folder, line, /has 1 write that the restore lacks/);
});

test(
  'stop parks the pod, leaves the data alone, and fails unless it sees that etcd has ended',
  needsLinux('mkdir', 'mv', 'sync'),
  async (t) => {
    const folder = new Folder(t);
    const root = hostWith(folder);
    const [host, data] = [treeOf(root), treeOf(join(root, 'var/lib/etcd'))];
    await folder.run(`member stop --root ${root} --dry-run`);
    assert.deepEqual(treeOf(root), host);
    // The tree of a host hides the sockets of this machine.
    const { stderr } = await folder.run(`member stop --root ${root} --yes --deadline 1ms`, 1);
    assert.match(stderr, /the time is up: etcd still runs/);
    assert.equal(existsSync(join(root, MANIFEST)), false);
    assert.notDeepEqual(readdirSync(join(root, 'var/lib/etcdkit')), []);
    assert.deepEqual(treeOf(join(root, 'var/lib/etcd')), data);
  },
);

for (const [when, flags, words, reason] of [
  ['another name', ['--name=other'], '', /is for m3\.6 at \S+, but this host is other/],
  ['a small quota', ['--quota-backend-bytes=4096'], '', /would reject writes/],
  ['force-new-cluster', ['--force-new-cluster'], '', /force-new-cluster/],
  ['a newer version', [], '--target-version 3.7', /--target-version 3\.6/],
  ['a lower revision', [], '--until 18 --bump-revision 0', /is below the/],
] as const)
  test(`install leaves a host alone for ${when}`, async (t) => {
    const folder = await restore(new Folder(t), `backup.db ${words}`.trim());
    const root = hostWith(folder, ...flags);
    await assertRefused(folder, `member install ${RESTORED} --root ${root} --dry-run`, reason);
  });

/** Runs a command on a staged cluster, and returns its exit code and its changes. */
async function runStaged(t: TestContext, line: string, ...states: [string, string?]): Promise<string> {
  const root = podHost(t);
  const events = await stageCluster(t, ...states);
  const { exitCode } = await runCommand(['member', ...line.split(' '), '--root', root, '--timeout=10m']);
  return `${exitCode}: ${events.join(', ')}`;
}

const REPLACED = '1: stop, remove h3, move aside, add learner, start';

const STAGED: ReadonlyArray<[title: string, line: string, states: [string, string?], expected: string]> = [
  [
    'removes only its own member, and before it moves the data',
    'replace --yes',
    ['systemd-wiped-member'],
    REPLACED,
  ],
  ['changes nothing in a dry run', 'replace --yes --dry-run', ['systemd-wiped-member'], '0: '],
  ['leaves a sound member alone', 'replace --yes', ['kubeadm-healthy'], '0: '],
  ['keeps writes that the others lack', 'replace --yes', ['damaged-and-ahead'], '4: '],
  [
    'needs a quorum, also with --copy-from',
    'replace --yes --copy-from b',
    ['wiped-beside-silent-peers'],
    '4: ',
  ],
  [
    'needs others that agree, also with --copy-from',
    'replace --yes --copy-from b',
    ['wiped-beside-voters-that-differ'],
    '4: ',
  ],
  ['takes only a serving voter for --copy-from', 'replace --yes --copy-from x', ['diverged'], '2: '],
  [
    'checks again after the stop, and starts the old data again',
    'replace --yes --copy-from b',
    ['diverged', 'edited-wiped-without-room'],
    '4: stop, start',
  ],
  ['keeps a member whose data ends with its process', 'stop --yes', ['detached'], '4: '],
  ['refuses a member without data', 'start --yes', ['systemd-wiped-member'], '4: '],
  ['refuses an old copy', 'start --yes', ['old-copy-beside-its-original'], '4: '],
  ['starts a stopped member', 'start --yes', ['systemd-member-stopped'], '1: start'],
];

for (const [title, line, states, expected] of STAGED)
  test(`${line.split(' ')[0]} ${title}`, async (t) =>
    assert.equal(await runStaged(t, line, ...states), expected));

/** The promises of `member install`, `stop`, `start` and `replace`. `host/doctor` decides on the states of a cluster. */
import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { memberInstall } from '../../../src/index.ts';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { copyBeside, moveDataAside, putInPlace } from '../../../src/commands/member/exchange.ts';
import { assertUnwritten, readRestoredDirectory } from '../../../src/commands/member/install-checks.ts';
import { findOldData } from '../../../src/commands/member/old-data.ts';
import { plainContext } from '../../../src/context.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import type { DoctorFacts } from '../../../src/host/doctor/facts.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MANIFEST } from '../../support/doctor-facts.ts';
import { runCommand } from '../../support/command.ts';
import { appendTo, treeOf } from '../../support/member-copy.ts';
import { NEEDS_LOCKS, needsLinux } from '../../support/needs.ts';
import {
  assertDurable,
  DATABASE,
  fillDiskAt,
  Folder,
  replacing,
  SEGMENT,
  zeroing,
} from '../../support/promises.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { editFacts, podHost, readState, type Script, stageCluster } from './staged-host.ts';
import { recordService } from './three-hosts.ts';
import { scratch } from '../../support/scratch.ts';

const RESTORED = 'out/m3.6.etcd';
const RESTORED_DATABASE = `${RESTORED}/member/snap/db`;
const INTO_DATA = '--data-dir data --yes --no-lock';
const INSTALL = `member install ${RESTORED} ${INTO_DATA}`;

/** The results of earlier restores of `backup.db`, by their flags. */
const restores = scratch({ after });

/** Restores all members to `out`, and cuts the preallocated zeros off their WALs. */
async function restore(folder: Folder, words = 'backup.db'): Promise<Folder> {
  const earlier = join(restores, words);
  if (existsSync(earlier)) {
    cpSync(earlier, folder.path('out'), { recursive: true });
    return folder;
  }
  await folder.run(`restore ${words} --all-members out`);
  for (const name of folder.list('out').filter((entry) => entry.endsWith('.etcd')))
    truncateSync(folder.path(join('out', name, 'member/wal', basename(SEGMENT))), 1 << 16);
  if (words.startsWith('backup.db')) cpSync(folder.path('out'), earlier, { recursive: true });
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
  await assert.rejects(memberInstall(path, { ...options, onConfirm: () => 'no' as never }), {
    code: 'declined',
  });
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
  { when: 'a mistyped place', reason: /is not a directory/, line: INSTALL.replace(' data ', ' dtaa ') },
  {
    when: 'the folder above the data',
    reason: /not the data directory/,
    line: INSTALL.replace(' data ', ' . '),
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

test('install takes old data of an unknown revision only with a flag, and warns of its writes', async (t) => {
  const folder = await restore(new Folder(t), 'backup.db --bump-revision 0');
  for (const file of [DATABASE, SEGMENT]) folder.change(file, (bytes) => bytes.fill(0));
  await assertRefused(folder, INSTALL, /may be below that of/);
  const { stdout } = await folder.run(`${INSTALL} --allow-lower-revision`);
  assert.match(stdout, /unknown whether it has later writes/);
});

test('install keeps the old data in place if the disk is full', async (t) => {
  const folder = await restore(new Folder(t));
  fillDiskAt(folder, 'val5');
  await folder.runKeeping(INSTALL, { exitCode: 1, outputs: ['data/member.etcdkit-new'] });
});

test('install refuses a directory whose cluster has written since, also without its database', async (t) => {
  const folder = await restore(new Folder(t));
  folder.addMember('data', folder.path(`${RESTORED}/member`));
  const data = internalRaftRequest.encode({ header: { id: 1n }, ...put('later') });
  appendTo(folder.path('data'), (wal) =>
    wal.entry({ type: 0, term: 2, index: 2, data }).state({ term: 2, vote: 0n, commit: 2 }),
  );
  await assertRefused(folder, INSTALL, /has taken writes since/);
  rmSync(folder.path(DATABASE));
  await assertRefused(folder, INSTALL, /has later data of its cluster/);
});

test('install counts a later revision of the database, of its users or of a peer as a write', async (t) => {
  const dataDir = (await restore(new Folder(t))).path(RESTORED);
  const restored = await readRestoredDirectory(dataDir, plainContext());
  const { revision, authRevision } = restored;
  assertUnwritten({ dataDir }, restored, revision);
  assert.throws(() => assertUnwritten({ dataDir }, restored, revision + 1), /has taken writes/);
  for (const earlier of [{ revision: revision - 1 }, { authRevision: authRevision - 1 }])
    assert.throws(() => assertUnwritten({ dataDir }, { ...restored, ...earlier }), /has taken writes/);
});

test('the old data is the member, or else the latest kept copy, with its separate WAL', (t) => {
  const folder = new Folder(t);
  const dataDir = folder.path('data');
  for (const time of ['2020', '2021']) {
    cpSync(folder.path('data/member'), folder.path(`data/member.old-${time}`), { recursive: true });
    cpSync(folder.path('data/member/wal'), folder.path(`wal.old-${time}`), { recursive: true });
  }
  assert.equal(findOldData({ dataDir })?.memberDir, folder.path('data/member'));
  rmSync(folder.path('data/member'), { recursive: true });
  mkdirSync(folder.path('data/member'));
  assert.equal(findOldData({ dataDir })?.memberDir, folder.path('data/member.old-2021'));
  rmSync(folder.path('data/member'), { recursive: true });
  assert.deepEqual(findOldData({ dataDir, walDir: folder.path('wal') }), {
    memberDir: folder.path('data/member.old-2021'),
    walDir: folder.path('wal.old-2021'),
  });
});

test('an exchange keeps and replaces a separate WAL too', async (t) => {
  const folder = await restore(new Folder(t));
  renameSync(folder.path('data/member/wal'), folder.path('wal'));
  const [place, context] = [{ dataDir: folder.path('data'), walDir: folder.path('wal') }, plainContext()];
  const old = treeOf(place.walDir);
  await copyBeside(folder.path(`${RESTORED}/member`), place, context);
  moveDataAside(place, 'TIME', context.disk);
  putInPlace(place, context.disk);
  assert.deepEqual(treeOf(folder.path('wal.old-TIME')), old);
  const segment = `wal/${basename(SEGMENT)}`;
  assert.ok(folder.read(segment).equals(folder.read(`${RESTORED}/member/${segment}`)));
  assert.ok(!folder.list('data/member').includes('wal'));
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

const HOST_MEMBER = 'var/lib/etcd/member';

function replaceData(root: string, memberDir: string): void {
  rmSync(join(root, HOST_MEMBER), { recursive: true });
  cpSync(memberDir, join(root, HOST_MEMBER), { recursive: true });
}

test('install stops etcd on the old data, and starts it on the new', async (t) => {
  const folder = await restore(new Folder(t));
  const root = hostWith(folder);
  const old = treeOf(join(root, HOST_MEMBER));
  const seen: Buffer[] = [];
  const see = (): unknown => seen.push(readFileSync(join(root, HOST_MEMBER, 'snap/db')));
  recordService(t, { stop: see, start: see });
  await folder.run(`member install ${RESTORED} --root ${root} --yes`);
  assert.deepEqual(seen, [folder.read(DATABASE), folder.read(RESTORED_DATABASE)]);
  const [, kept] = readdirSync(join(root, 'var/lib/etcd')).sort();
  assert.deepEqual(treeOf(join(root, 'var/lib/etcd', kept!)), old);
});

test('install fails if the start replaces the new data', async (t) => {
  const folder = await restore(new Folder(t));
  const root = hostWith(folder);
  recordService(t, { start: () => replaceData(root, folder.path('data/member')) });
  const { stderr } = await folder.run(`member install ${RESTORED} --root ${root} --yes`, 1);
  assert.match(stderr, /has replaced the installed data/);
});

test('install and stop --restored notice a write that arrives just before the stop', async (t) => {
  const folder = await rescueBehind(t);
  const root = hostWith(folder, '--name=default');
  recordService(t, { stop: () => replaceData(root, folder.path('data/member')) });
  for (const verb of ['stop --restored', 'install']) {
    replaceData(root, folder.path('behind/member'));
    await assertRefused(folder, `member ${verb} out/default.etcd --root ${root} --yes`, /has 1 write that/);
    assert.ok(readFileSync(join(root, HOST_MEMBER, 'snap/db')).equals(folder.read(DATABASE)));
  }
});

const OLD_PEER = { url: 'http://127.0.0.1:0', reach: 'answers', clusterId: 'c3', members: [] };

const HOST_REFUSALS: ReadonlyArray<
  [when: string, data: string, reason: RegExp, edit: (facts: DoctorFacts) => unknown]
> = [
  [
    'a peer of the old cluster',
    'data',
    /runs the old cluster/,
    (facts) => Object.assign(facts, { peers: [OLD_PEER] }),
  ],
  ['a full disk', 'data', /beside the old data/, ({ host }) => (host.freeBytes = 0)],
  [
    'data that ends with its process',
    'data',
    /ends with its process/,
    ({ store }) => (store.isUnsaved = true),
  ],
  [
    'an installed restore that serves a later revision',
    RESTORED,
    /has taken writes since/,
    (facts) => {
      const status = { ...readState('diverged').status, revision: facts.store.revision + 1 };
      Object.assign(facts, { isRunning: true, status });
    },
  ],
  [
    'an unfinished restore beside a peer of the old cluster',
    RESTORED,
    /runs the old cluster/,
    (facts) => Object.assign(facts, { peers: [OLD_PEER] }),
  ],
  [
    'an installed restore that was stopped on purpose',
    RESTORED,
    /has been stopped since/,
    ({ host }) => Object.assign(host, { stop: { purpose: 'stop' } }),
  ],
];

for (const [when, data, reason, edit] of HOST_REFUSALS)
  test(`install leaves a host alone for ${when}`, async (t) => {
    const folder = await restore(new Folder(t));
    const root = hostWith(folder);
    replaceData(root, folder.path(`${data}/member`));
    editFacts(t, edit);
    await assertRefused(folder, `member install ${RESTORED} --root ${root} --dry-run`, reason);
  });

test('start checks again just before it starts etcd', async (t) => {
  const folder = new Folder(t);
  const root = hostWith(folder);
  let lookCount = 0;
  editFacts(t, (facts) => {
    delete facts.unobserved;
    if (++lookCount > 1) facts.duplicateUrl = OLD_PEER.url;
  });
  const { stderr } = await runCommand(['member', 'start', '--root', root, '--yes', '--deadline=1ms']);
  assert.match(stderr, /another process answers/);
});

test('only one command changes a host at a time', NEEDS_LOCKS, async (t) => {
  const root = podHost(t);
  const events = await stageCluster(t, 'systemd-wiped-member');
  mkdirSync(join(root, 'run/etcdkit'), { recursive: true });
  using _ = await lockExclusive(join(root, 'run/etcdkit'), { timeoutMs: 0 });
  for (const verb of ['stop', 'start', 'replace'])
    assert.match(
      (await runCommand(['member', verb, '--root', root, '--yes'])).stderr,
      /another member command/,
    );
  assert.deepEqual(events, []);
});

/** Runs a command on a staged cluster, and returns its exit code and its changes. */
async function runStaged(
  t: TestContext,
  line: string,
  ...[state, stoppedState]: [string, string?]
): Promise<string> {
  const root = podHost(t);
  const events = await stageCluster(t, state, { stoppedState });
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

/** Runs `replace` on a wiped member once for each text of flags. Each wait gets one try. Returns the exit codes and the changes. */
async function runReplace(t: TestContext, runs: readonly string[], script: Script): Promise<string> {
  const root = podHost(t);
  const events = await stageCluster(t, 'systemd-wiped-member', { starts: true, ...script });
  const exitCodes: number[] = [];
  for (const flags of runs) {
    const line = `member replace --yes --root ${root} --timeout=10m --deadline=1ms ${flags}`;
    exitCodes.push((await runCommand(line.trim().split(' '))).exitCode);
  }
  if (events.includes('start'))
    assert.match(readFileSync(join(root, MANIFEST), 'utf8'), /initial-cluster-state=existing/);
  return `${exitCodes.join()}: ${events.join(', ')}`;
}

const ADDED = 'stop, remove h3, move aside, add learner';
const STANDBY = { id: 'e', name: 'e', peerUrls: [OLD_PEER.url], isLearner: true, hasStarted: true };

function giveHashes({ status, peers }: DoctorFacts, values: readonly number[]): void {
  if (!status) return;
  for (const [i, each] of [status, ...peers.map((peer) => peer.status!)].entries())
    each.hash = { range: '0-12', value: values[i]! };
}

const REPLACEMENTS: ReadonlyArray<[title: string, runs: string[], script: Script, expected: string]> = [
  [
    'promotes the new member, and does nothing the second time',
    ['', ''],
    {},
    `0,0: ${ADDED}, start, promote itself`,
  ],
  ['does not promote a standby', ['--standby'], {}, `0: ${ADDED}, start`],
  ['only promotes a learner that has joined', ['--standby', ''], {}, `0,0: ${ADDED}, start, promote itself`],
  [
    'neither removes nor adds a member that the others await',
    ['', ''],
    { starts: false },
    `1,1: ${ADDED}, start, stop, move aside, start`,
  ],
  [
    'does not promote a member that is behind',
    [''],
    { edit: ({ status }) => void (status && status.revision--) },
    `1: ${ADDED}, start`,
  ],
  [
    'does not promote a member with another hash',
    [''],
    { edit: (facts) => giveHashes(facts, [1, 2, 2]) },
    `1: ${ADDED}, start`,
  ],
  [
    'does not promote a member beside others that differ',
    [''],
    { edit: (facts) => giveHashes(facts, [1, 1, 2]) },
    `1: ${ADDED}, start`,
  ],
  [
    'fails if the promoted member serves no read',
    [''],
    { edit: ({ status }) => void (status && (status.reads = false)) },
    `1: ${ADDED}, start, promote itself`,
  ],
  [
    'makes the member of --copy-from the leader before the start',
    ['--copy-from h1'],
    {},
    `0: ${ADDED}, elect h1, start, promote itself`,
  ],
  [
    'leaves the leadership with the member of --copy-from',
    ['--copy-from h2'],
    {},
    `0: ${ADDED}, start, promote itself`,
  ],
  [
    'does not start unless the member of --copy-from leads',
    ['--copy-from h1'],
    { rejected: 'MoveLeader' },
    `1: ${ADDED}`,
  ],
  [
    'joins as a voter beside another learner',
    [''],
    { edit: ({ peers }) => peers.forEach(({ members }) => members.push(STANDBY)) },
    '0: stop, remove h3, move aside, add voter, start',
  ],
  [
    'does not start before every member lists it',
    [''],
    {
      edit({ peers: [other] }, events) {
        if (events.includes('add learner')) other!.members = other!.members.filter(({ id }) => id !== 'ad');
      },
    },
    `1: ${ADDED}`,
  ],
  ['stops nothing if it cannot fetch the data of a voter', [''], { rejected: 'Status' }, '4: '],
  ['stops nothing without the right to change the members', [''], { rejected: 'UserList' }, '1: '],
  ['keeps the data if the old member cannot be removed', [''], { rejected: 'MemberRemove' }, '1: stop'],
  [
    'keeps the member and the data if the others differ after the stop',
    [''],
    {
      edit({ peers }, events) {
        if (events.includes('stop'))
          peers.forEach(({ status }, at) => (status!.hash = { range: '0-12', value: at }));
      },
    },
    '1: stop',
  ],
  [
    'keeps the member and the data while etcd still runs',
    [''],
    { edit: (facts) => void (facts.isRunning = true) },
    '1: stop',
  ],
];

for (const [title, runs, script, expected] of REPLACEMENTS)
  test(`replace ${title}`, async (t) => assert.equal(await runReplace(t, runs, script), expected));

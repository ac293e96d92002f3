/** The promises of `member restore` and of its receipts. `test/hosts` runs it with real etcd. */
import assert from 'node:assert/strict';
import {
  copyFileSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { LocalMember } from '../../../src/commands/member/local-member.ts';
import { encodeReceipt, parseReceipt, tagOfId, tagOfUrl } from '../../../src/commands/member/receipt.ts';
import { ToolError } from '../../../src/errors.ts';
import type { DoctorFacts } from '../../../src/host/doctor/facts.ts';
import { modelOf } from '../../../src/host/doctor/model.ts';
import { put } from '../../store/apply/state-machine.ts';
import { sealed } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { diagnoseRoot } from '../../support/doctor-facts.ts';
import { treeOf } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { editFacts, readState, stageCluster } from './staged-host.ts';
import { NUMBERS, peerUrlOf, recordService, StagedHost, startMember } from './three-hosts.ts';

async function setUp(t: TestContext, ...flags: string[]) {
  const actions: Parameters<typeof recordService>[1] = {};
  const events = recordService(t, actions);
  const members = await Promise.all(NUMBERS.map((number) => startMember(t, number)));
  const [m1, m2, m3] = members as [SimulatedMember, SimulatedMember, SimulatedMember];
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, sealed(await m1.commit()));
  const [h1, h2, h3] = [new StagedHost(t, 1, ...flags), new StagedHost(t, 2), new StagedHost(t, 3)];
  await Promise.all([h1.setData(m1), h2.setData(m2), h3.setData(m3)]);
  const stopOthers = async (): Promise<string> => {
    const receipts = `--stopped ${await h2.stop()} --stopped ${await h3.stop()}`;
    events.length = 0;
    return receipts;
  };
  const assertRefused = async (words: string, reason: RegExp, exitCode = 4): Promise<void> => {
    const before = treeOf(h1.dataDir);
    events.length = 0;
    const result = await h1.run(`restore --yes ${words}`.trim());
    assert.match(result.stderr, reason);
    assert.deepEqual([result.exitCode, events, treeOf(h1.dataDir)], [exitCode, [], before]);
  };
  const listKeys = async (): Promise<string> => (await runCommand(['kv', 'ls', h1.dataDir, '--json'])).stdout;
  return { m1, m2, m3, h1, h2, h3, backup, events, actions, stopOthers, assertRefused, listKeys };
}

test('changes nothing, and prints the steps, while an old member has neither a receipt nor --gone', async (t) => {
  const { h2, backup, assertRefused } = await setUp(t);
  await assertRefused(
    backup,
    /h2 and h3 must stop first.*member stop.*member restore \S+ .*--stopped RECEIPT-OF-h2/,
  );
  await assertRefused(`--stopped ${await h2.stop()}`, /but h3 must stop first/);
  await assertRefused('--gone h2 --gone h4', /h4 names no old member/, 2);
  truncateSync(backup, 5000);
  await assertRefused(backup, /truncated/, 3);
});

test('writes a backup before it stops etcd, keeps the old data, and prints the joins', async (t) => {
  const { m1, h1, backup, events, actions, stopOthers, listKeys } = await setUp(t);
  m1.apply(put('later'));
  await h1.setData(m1);
  const [old, receipts] = [treeOf(join(h1.dataDir, 'member')), await stopOthers()];
  assert.equal((await h1.run(`restore ${backup} ${receipts} --dry-run`)).exitCode, 0);
  assert.deepEqual([events, readdirSync(h1.dataDir)], [[], ['member']]);
  actions.stop = () => events.push(...readdirSync(h1.dataDir));
  const { exitCode, stdout, stderr } = await h1.run(`restore ${backup} ${receipts} --yes`);
  assert.equal(exitCode, 0, stderr);
  assert.match(stderr, /gives up 1 write after revision 2/);
  assert.deepEqual(events, ['stop', 'member', 'member.etcdkit-new', 'start']);
  const joins = Array.from(
    stdout.matchAll(/member replace --copy-from h1 (--stopped \S+)$/gm),
    ([, flag]) => flag,
  );
  assert.equal(joins.join(' '), receipts);
  const [, kept, ...others] = readdirSync(h1.dataDir).sort();
  assert.deepEqual([treeOf(join(h1.dataDir, kept!)), others], [old, []]);
  assert.doesNotMatch(await listKeys(), /later/);
  const [record] = globSync(join(h1.root, 'var/lib/etcdkit/replaced/*'));
  assert.deepEqual(JSON.parse(readFileSync(record!, 'utf8')).replaced, [
    { clusterId: 'c1', peerUrls: [2, 3].map(peerUrlOf) },
  ]);

  // The record of the unfinished start is still there, because no etcd has run.
  const restored = treeOf(h1.dataDir);
  actions.stop = () => assert.fail('a second run must not restore again');
  await h1.run(`restore ${backup} ${receipts} --yes`);
  assert.deepEqual(treeOf(h1.dataDir), restored);

  // Once etcd has run, only the same backup with the same receipts is a second run.
  const isSecondRun = async (words: string): Promise<boolean> =>
    (await h1.run(`restore ${words} --dry-run --json`)).stdout.includes('has restored the member before');
  const other = join(backup, '../other.db');
  copyFileSync(backup, other);
  const { status } = readState('kubeadm-healthy');
  editFacts(t, (facts) => {
    delete facts.host.stop;
    Object.assign(facts, { isRunning: true, status });
  });
  const first = receipts.split(' ', 2).join(' ');
  assert.equal(await isSecondRun(`${backup} ${receipts}`), true);
  for (const words of [`${other} ${receipts}`, `${backup} ${first} --gone h3`])
    assert.equal(await isSecondRun(words), false, words);
});

test('verify and recover name it on the host of a member, and doctor keeps the joins', async (t) => {
  const { h1, backup, stopOthers } = await setUp(t);
  const rescued = join(scratch(t), 'rescued.db');
  const environment = { ETCDKIT_ROOT: h1.root };
  for (const [line, path] of [
    [['verify', backup], backup],
    [['recover', backup, '-o', rescued], rescued],
  ] as const) {
    const { stdout } = await runCommand(line, { environment });
    assert.ok(stdout.includes(`etcdkit member restore ${path}\n`), stdout);
  }
  assert.match((await runCommand(['verify', backup])).stdout, /etcdkit restore \S+ --all-members/);
  const receipts = await stopOthers();
  await h1.run(`restore ${backup} ${receipts} --yes`);
  const { awaited } = (await diagnoseRoot(h1.root)).facts.host;
  assert.equal(awaited!.members.map(({ receipt }) => `--stopped ${receipt}`).join(' '), receipts);
});

test('names its new peer URL in the joins, because the data of the others has the old one', async (t) => {
  const url = peerUrlOf(9);
  const { h1, stopOthers } = await setUp(
    t,
    `--initial-advertise-peer-urls=${url}`,
    `--listen-peer-urls=${url}`,
  );
  const { exitCode, stdout, stderr } = await h1.run(`restore ${await stopOthers()} --yes`);
  assert.equal(exitCode, 0, stderr);
  assert.equal(stdout.split(`--peer ${url}\n`).length, 3, stdout);
});

test('does not take data that was set aside for the last state of a wiped host', async (t) => {
  const { m1, h1, backup, assertRefused } = await setUp(t);
  m1.apply(put('later'));
  await h1.setData(m1);
  renameSync(join(h1.dataDir, 'member'), join(h1.dataDir, 'member.old-20260101T000000'));
  await assertRefused(backup, /unknown which writes after revision 2/);
});

test('another history refuses a rescue, unless an earlier command has set it aside', async (t) => {
  const { m2, h1, h2 } = await setUp(t);
  const out = join(scratch(t), 'out');
  await runCommand(['restore', h1.dataDir, '--all-members', out, '--root', h1.root]);
  await h2.setData(m2, { clusterId: 9n });
  const lines = [
    `stop --restored ${out}/h2.etcd --dry-run`,
    `install ${out}/h2.etcd --gone h1 --gone h3 --yes`,
  ];
  for (const line of lines) assert.match((await h2.run(line)).stderr, /has keys of another history/);
  renameSync(join(h2.dataDir, 'member'), join(h2.dataDir, 'member.old-20260101T000000'));
  for (const line of lines) {
    const { exitCode, stderr } = await h2.run(line);
    assert.equal(exitCode, 0, stderr);
  }
});

test('a rescue stops etcd first, and so has its last write', async (t) => {
  const { m1, h1, actions, stopOthers, listKeys } = await setUp(t);
  const receipts = await stopOthers();
  actions.stop = async () => {
    delete actions.stop;
    m1.append(put('last'));
    await h1.setData(m1, { commit: m1.lastIndex - 1 });
  };
  const { exitCode, stderr } = await h1.run(`restore ${receipts} --yes`);
  assert.equal(exitCode, 0, stderr);
  assert.match(await listKeys(), /common[^]*last/);
});

test('a second run finishes a rescue that has ended with only the staged copy in place', async (t) => {
  const { h1, stopOthers, listKeys } = await setUp(t);
  const receipts = await stopOthers();
  t.mock.method(LocalMember.prototype, 'moveAside').mock.mockImplementationOnce(function (this: LocalMember) {
    this.moveAside();
    throw new ToolError('interrupted', 'killed');
  }, 0);
  await h1.run(`restore ${receipts} --yes`);
  assert.match(readdirSync(h1.dataDir).sort().join(), /^member\.etcdkit-new,member\.old-\w+$/);
  const { exitCode, stderr } = await h1.run(`restore ${receipts} --yes`);
  assert.equal(exitCode, 0, stderr);
  assert.match(readdirSync(h1.dataDir).sort().join(), /^member,member\.old-\w+$/);
  assert.match(await listKeys(), /common/);
});

test('puts the WAL into its separate directory', async (t) => {
  const { h1, stopOthers } = await setUp(t, '--wal-dir=/var/lib/etcd/wal');
  renameSync(join(h1.dataDir, 'member/wal'), join(h1.dataDir, 'wal'));
  const { exitCode, stderr } = await h1.run(`restore ${await stopOthers()} --yes`);
  assert.equal(exitCode, 0, stderr);
  assert.ok(!readdirSync(join(h1.dataDir, 'member')).includes('wal'));
  const verified = await runCommand(['verify', h1.dataDir, '--wal-dir', join(h1.dataDir, 'wal')]);
  assert.equal(verified.exitCode, 0, verified.stdout);
});

test('a rescue is sent to a host that is ahead, and only --gone waives that', async (t) => {
  const { m3, h1, h2, h3, stopOthers, assertRefused } = await setUp(t);
  m3.append(put('acknowledged'));
  await h3.setData(m3, { commit: m3.lastIndex - 1 });
  await assertRefused(
    `${await stopOthers()} --accept-loss`,
    /h3 has later writes.*member stop.*on the host of h3/,
  );
  assert.equal((await h1.run(`restore --stopped ${await h2.stop()} --gone h3 --dry-run`)).exitCode, 0);
});

test('an overwritten entry of an earlier term is no loss, but another committed one is', async (t) => {
  const { m1, m3, h1, h3, stopOthers, assertRefused } = await setUp(t);
  const commit = m3.lastIndex;
  for (const key of ['a', 'b', 'c']) m3.append(put(key));
  await h3.setData(m3, { commit });
  m1.term++;
  m1.apply(put('of the next leader'));
  await h1.setData(m1);
  assert.equal((await h1.run(`restore ${await stopOthers()} --dry-run`)).exitCode, 0);
  await h3.setData(m3);
  await assertRefused(await stopOthers(), /h3 has data of another history/);
});

type Site = Awaited<ReturnType<typeof setUp>>;

const DOUBTS: ReadonlyArray<[when: string, reason: RegExp, prepare: (site: Site) => Promise<unknown>]> = [
  ['another cluster id', /h3 has data of another history/, ({ h3, m3 }) => h3.setData(m3, { clusterId: 9n })],
  [
    'another write at the same place',
    /h3 has data of another history/,
    async ({ h1, h3, m1, m3 }) => {
      m1.apply(put('one'));
      m3.apply(put('other'));
      await Promise.all([h1.setData(m1), h3.setData(m3)]);
    },
  ],
  [
    'a write that this WAL has purged',
    /h3 may have later writes/,
    async ({ h1, m1 }) => {
      m1.apply(put('a'), put('b'), put('c'));
      await h1.setData(m1, { firstIndex: m1.lastIndex - 1 });
      // The simulated raft snapshot lists another member.
      rmSync(globSync(join(h1.dataDir, 'member/snap/*.snap'))[0]!);
    },
  ],
  [
    'a lost WAL',
    /h3 may have later writes/,
    async ({ h3 }) => rmSync(join(h3.dataDir, 'member/wal'), { recursive: true }),
  ],
];

for (const [when, reason, prepare] of DOUBTS)
  test(`a rescue needs --accept-loss for a receipt with ${when}`, async (t) => {
    const site = await setUp(t);
    await prepare(site);
    const receipts = await site.stopOthers();
    await site.assertRefused(receipts, reason);
    const { exitCode, stdout, stderr } = await site.h1.run(`restore ${receipts} --accept-loss --dry-run`);
    assert.deepEqual([exitCode, reason.test(stdout)], [0, true], stderr);
  });

test('refuses a receipt that is old, mistyped, its own, or of another cluster', async (t) => {
  const { h1, h2, assertRefused } = await setUp(t);
  const receipt = await h2.stop();
  const parsed = parseReceipt(receipt);
  const stranger = new StagedHost(t, 4);
  await stranger.setData(await startMember(t, 4), { clusterId: 9n });
  for (const [word, reason, exitCode] of [
    [encodeReceipt({ ...parsed, timeMs: parsed.timeMs - 3_660_000 }), /older than an hour/, 4],
    [await h1.stop(), /that of this host/, 4],
    [await stranger.stop(), /of another cluster/, 4],
    [receipt.replace('h2', 'h3'), /mistyped/, 2],
    [receipt.slice(0, -1), /mistyped/, 2],
    [`${receipt} --stopped ${receipt}`, /two receipts/, 2],
  ] as const)
    await assertRefused(`--gone h3 --stopped ${word}`, reason, exitCode);
});

test('refuses while an old member answers, whatever its receipt or --gone says', async (t) => {
  const { backup, stopOthers, assertRefused } = await setUp(t);
  const receipts = await stopOthers();
  editFacts(t, (facts) => (facts.peers = [{ url: peerUrlOf(3), reach: 'expired', members: [] }]));
  for (const words of [receipts, '--gone h2 --gone h3'])
    await assertRefused(`${backup} ${words}`, /h3 still runs/);
});

test('refuses a receipt whose host is out of reach, and names the members that are gone', async (t) => {
  const { h1, h2, stopOthers, assertRefused } = await setUp(t);
  const [receipts, ofH2] = [await stopOthers(), await h2.stop()];
  const silent = (number: number) => ({ url: peerUrlOf(number), reach: 'silent' as const, members: [] });
  editFacts(t, (facts) => (facts.peers = [{ ...silent(2), isRefused: true }, silent(3)]));
  await assertRefused(receipts, /host of h3 is out of reach.*--gone h3/);
  const { stdout } = await h1.run(`restore --stopped ${ofH2} --gone h3 --dry-run`);
  assert.match(stdout, /goes on without h3/);
});

test('refuses the receipt of a member that has joined after the end of this data', async (t) => {
  const { backup, stopOthers, assertRefused, h2 } = await setUp(t);
  const ofH2 = parseReceipt(await h2.stop());
  const late = encodeReceipt({ ...ofH2, name: 'h4', urlTag: tagOfUrl(peerUrlOf(4)), memberTag: 4 });
  await assertRefused(`${backup} ${await stopOthers()} --stopped ${late}`, /not know the address of h4/);
});

test('restores the point of --until, and takes another point for another restore', async (t) => {
  const { m1, h1, backup, stopOthers, listKeys } = await setUp(t);
  m1.apply(put('wanted'), put('later'));
  writeFileSync(backup, sealed(await m1.commit()));
  const words = `restore ${backup} ${await stopOthers()}`;
  assert.equal((await h1.run(`${words} --until ${m1.revision - 1} --yes`)).exitCode, 0);
  assert.deepEqual((await listKeys()).match(/wanted|later/g), ['wanted']);
  const { stdout } = await h1.run(`${words} --until ${m1.revision} --dry-run --json`);
  assert.doesNotMatch(stdout, /has restored the member before/);
});

test('takes the clock on a wiped host, although its old data is still beside it', async (t) => {
  const { h1, backup } = await setUp(t);
  renameSync(join(h1.dataDir, 'member'), join(h1.dataDir, 'member.old-20260101T000000'));
  await h1.run(`restore ${backup} --gone h2 --gone h3 --yes`);
  const { stdout } = await runCommand(['status', h1.dataDir, '--json']);
  assert.ok(JSON.parse(stdout).revision > 2 ** 31, stdout);
});

test('a host without data counts the members of its settings and of the backup, and rescues no kept copy', async (t) => {
  for (const flags of [[], [`--initial-cluster=h1=${peerUrlOf(1)}`]]) {
    const { h1, backup, assertRefused } = await setUp(t, ...flags);
    renameSync(join(h1.dataDir, 'member'), join(h1.dataDir, 'member.old-20200101T000000'));
    await assertRefused('--gone h2 --gone h3', /it has no keys/);
    rmSync(h1.dataDir, { recursive: true });
    mkdirSync(h1.dataDir, { mode: 0o700 });
    await assertRefused(backup, /unknown which writes.* h2 and h3 must stop first/);
    const out = join(backup, '../out');
    await runCommand(['restore', backup, '--all-members', out, '--initial-cluster', `h1=${peerUrlOf(1)}`]);
    assert.match((await h1.run(`install ${out}/h1.etcd --dry-run`)).stderr, /leaves out h2 and h3/);
    t.mock.restoreAll();
  }
});

test('install refuses a rescue over the keys of another history', async (t) => {
  const { m3, h1, h3, backup } = await setUp(t);
  const out = join(backup, '../out');
  await runCommand(['restore', h1.dataDir, '--all-members', out]);
  await h3.setData(m3, { clusterId: 9n });
  assert.match((await h3.run(`install ${out}/h3.etcd --dry-run`)).stderr, /keys of another history/);
  assert.equal((await h3.run(`install ${out}/h3.etcd --dry-run --accept-loss`)).exitCode, 0);
});

test('names the root password before any stop, if the data has users', async (t) => {
  const { m1, h1, assertRefused } = await setUp(t);
  m1.apply(
    { authUserAdd: { name: 'root', options: { noPassword: true } } },
    { authRoleAdd: { name: 'root' } },
    { authUserGrantRole: { user: 'root', role: 'root' } },
    { authEnable: {} },
  );
  await h1.setData(m1);
  await assertRefused('', /root password.*edit --password.*member stop/);
});

test('a join refuses the receipt of another host, and data that has changed since its own', async (t) => {
  const { m3, h2, h3 } = await setUp(t);
  const [other, own] = [await h2.stop(), await h3.stop()];
  t.mock.restoreAll();
  const edit = ({ settings }: { settings: { peerUrls: string[] } }): void =>
    void settings.peerUrls.unshift(peerUrlOf(3));
  const events = await stageCluster(t, 'systemd-wiped-member', { edit });
  const join = (receipt: string) =>
    h3.run(`replace --copy-from h1 --stopped ${receipt} --timeout=10m --dry-run`);
  assert.equal((await join(own)).exitCode, 0);
  assert.match((await join(other)).stderr, /of another host, h2/);
  m3.apply(put('since'));
  await h3.setData(m3);
  const { exitCode, stderr } = await join(own);
  assert.deepEqual([exitCode, /changed since the receipt/.test(stderr), events], [4, true, []]);
});

test('a rescue compares the receipts again with the data after its stop', async (t) => {
  const { m1, m3, h1, h3, events, actions, stopOthers } = await setUp(t);
  const database = await m1.commit();
  for (const member of [m1, m3]) member.apply(put('acknowledged'));
  await Promise.all([h1.setData(m1), h3.setData(m3)]);
  const receipts = await stopOthers();
  actions.stop = () => h1.setData(m1, { database, lastIndex: m1.lastIndex - 1 });
  const { exitCode, stderr } = await h1.run(`restore ${receipts} --yes`);
  assert.match(stderr, /h3 has later writes/);
  assert.deepEqual([exitCode, events, readdirSync(h1.dataDir)], [4, ['stop'], ['member']]);
});

test('rescues no cluster that has never had a key', async (t) => {
  const { m1, h1, assertRefused } = await setUp(t);
  const database = await (await SimulatedMember.open(t, 1n)).commit();
  await h1.setData(m1, { database, lastIndex: m1.lastIndex - 1 });
  await assertRefused('--gone h2 --gone h3', /it has no keys/);
});

test('a second rescue accepts the data that the first restore has judged, but no later write', async (t) => {
  const { m3, h1, h3, backup, assertRefused } = await setUp(t);
  const receipts = `--stopped ${await h3.stop()}`;
  await h1.run(`restore ${backup} ${receipts} --gone h2 --yes`);
  editFacts(t, (facts) => delete facts.host.stop);
  const { exitCode, stderr } = await h1.run(`restore ${receipts} --dry-run`);
  assert.equal(exitCode, 0, stderr);
  m3.apply(put('since'));
  await h3.setData(m3);
  await assertRefused(`--stopped ${await h3.stop()}`, /h3 has data of another history/);
});

test('a rescue does not stop etcd on a host that could not take its result', async (t) => {
  const { assertRefused } = await setUp(t);
  let edit: (facts: DoctorFacts) => unknown;
  editFacts(t, (facts) => edit(facts));
  const faults: Array<[RegExp, typeof edit]> = [
    [/force-new-cluster/, ({ settings }) => (settings.isForced = true)],
    [/ends with its process/, ({ store }) => (store.isUnsaved = true)],
    [/beside the old data/, ({ host }) => (host.freeBytes = 0)],
  ];
  for (const [reason, fault] of faults) {
    edit = fault;
    await assertRefused('--gone h2 --gone h3', reason);
  }
});

test('a join that has finished does not replace the member again', async (t) => {
  const state = readState('kubeadm-healthy');
  const { name } = modelOf(state).members.find(({ id }) => id !== state.store.memberId)!;
  const events = await stageCluster(t, 'kubeadm-healthy');
  const host = new StagedHost(t, 1);
  const joinFrom = async (clusterId: string | undefined): Promise<number> => {
    const end = { data: 'whole', memberTag: 1, revision: 2, lastWrite: undefined } as const;
    const receipt = encodeReceipt({
      ...end,
      name: 'h1',
      urlTag: 1,
      timeMs: 0,
      clusterTag: tagOfId(clusterId),
    });
    return (await host.run(`replace --copy-from ${name} --stopped ${receipt} --timeout=10m --yes`)).exitCode;
  };
  assert.deepEqual([await joinFrom('c1'), await joinFrom(state.store.clusterId), events], [0, 4, []]);
});

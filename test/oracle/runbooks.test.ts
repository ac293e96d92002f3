// Produces each disaster of the runbooks with real etcd, checks the quoted symptoms, and runs the numbered steps as written.
// @needs etcd
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once, setMaxListeners } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { ask, endpointStatus, etcdctl, getAll, runLoad, skipReason, snapshotSave } from './etcd.ts';
import type { Target } from './etcd.ts';
import { databaseIn, restoreSingle, untilStorageVersion } from './healthy.ts';
import { BY_HAND, editNewest, type Host, newHosts, Runbook, RUNBOOKS } from './runbook-hosts.ts';

/** Offsets in a meta page. */
const META = { pageSize: 24, root: 32 };
const NAMESPACE_FLAGS = ['--map-root-user', '--mount'];

type Hosts = [Host, ...Host[]];

interface Scenario {
  members: string[];
  skip?: string | false;
  play: (book: Runbook, hosts: Hosts) => Promise<void>;
}

const digestOf = (value: Buffer | string): string => createHash('sha1').update(value).digest('hex');

/** Returns the keys that have no lease, with the digests of their values. */
async function keysOf(target: Target): Promise<Record<string, string>> {
  const kvs = (await getAll(target)).kvs.filter(({ lease }) => lease === 0n);
  return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), digestOf(value)]));
}

/** Starts the hosts, writes keys, and returns the keys once every member has them. */
async function startWithKeys(hosts: readonly Host[]): Promise<Record<string, string>> {
  await Promise.all(hosts.map((host) => host.start()));
  await runLoad(hosts[0]!.etcd, { kind: 'bench', keys: 100, revisions: 200, valueMin: 100, valueMax: 500 });
  const [keys] = await Promise.all(hosts.map((host) => keysOf(host.etcd)));
  assert.ok(Object.keys(keys!).length > 50);
  return keys!;
}

/** Checks that every member has exactly these keys and accepts a write. */
async function assertServes(targets: readonly Target[], keys: Record<string, string>): Promise<void> {
  for (const target of targets) {
    assert.deepEqual(await keysOf(target), keys);
    await ask(target, ['put', 'probe', '1']);
    await ask(target, ['del', 'probe']);
  }
}

async function succeed(host: Host, script: string): Promise<string> {
  const { code, output } = await host.shell(script);
  assert.equal(code, 0, `${script}\n${output}`);
  return output;
}

async function fail(host: Host, script: string): Promise<string> {
  const { code, output } = await host.shell(script);
  assert.notEqual(code, 0, `${script}\n${output}`);
  return output;
}

function changeFile(path: string, change: (bytes: Buffer) => Buffer): void {
  writeFileSync(path, change(readFileSync(path)));
}

/** Zeroes the root pages that the two meta pages name. */
function zeroRootPages(bytes: Buffer): Buffer {
  const pageSize = bytes.readUInt32LE(META.pageSize);
  for (const meta of [0, pageSize]) {
    const offset = Number(bytes.readBigUInt64LE(meta + META.root)) * pageSize;
    bytes.fill(0, offset, offset + pageSize);
  }
  return bytes;
}

/** Returns a function that changes the first occurrence of a text. */
const garble = (text: string) => (bytes: Buffer) => {
  const offset = bytes.indexOf(text);
  return bytes.fill('?', offset, offset + 1);
};

/** Runs the last steps by hand, with which most runbooks end. `flags` are added to `restore`. */
async function restoreByHand(hosts: Hosts, backup: string, flags = ''): Promise<void> {
  hosts[0].variables['BACKUP'] = backup;
  await BY_HAND.run('3a', [hosts[0]], { edit: (script) => script.replace('--all-members', `${flags} $&`) });
  await BY_HAND.run('4a', hosts);
}

async function quorumLost(book: Runbook, hosts: Hosts): Promise<void> {
  const keys = await startWithKeys(hosts);
  const [survivor, ...lost] = hosts;
  await Promise.all(lost.map((host) => host.etcd.kill()));
  for (const host of lost) rmSync(host.options.dataDir, { recursive: true });
  book.observe(await fail(survivor, 'etcdctl get key --command-timeout 1s'));
  let status = '';
  for (let left = 600; left > 0 && !status.includes('no leader'); left--) {
    await delay(250);
    status = (await ask(survivor.etcd, ['endpoint', 'status'])).stdout;
  }
  book.observe(status);

  await BY_HAND.run('1a', hosts);
  await book.run('1a', [survivor]);
  await restoreByHand(hosts, 'rescued.db');
  await assertServes(
    hosts.map((host) => host.etcd),
    keys,
  );
}

async function allMembersGone(book: Runbook, hosts: Hosts): Promise<void> {
  const keys = await startWithKeys(hosts);
  const [first, second, stale] = hosts as [Host, Host, Host];
  first.variables['BACKUP'] = join(first.variables['BACKUPS']!, 'last-night.db');
  await snapshotSave(first.etcd, first.variables['BACKUP']);
  await Promise.all(hosts.map((host) => host.etcd.kill()));
  for (const host of hosts) rmSync(host.options.dataDir, { recursive: true });
  book.observe(await fail(first, 'etcdctl get key --dial-timeout 1s --command-timeout 1s'));
  const restore = async (started: readonly Host[]): Promise<void> => {
    await book.run('1a', [first]);
    await BY_HAND.run('1a', hosts);
    await BY_HAND.run('3a', [first]);
    await BY_HAND.run('4a', started);
  };
  await restore(hosts);
  for (const host of hosts) await ask(host.etcd, ['put', 'only in the first restore', '1']);
  const before = (await getAll(first.etcd)).header;

  // One host misses the last step of the second restore, and starts with the directory of the first.
  await restore([first, second]);
  assert.ok((await getAll(first.etcd)).header.revision > before.revision);
  await stale.runUntil('cluster ID mismatch');
  await assertServes([first.etcd, second.etcd], keys);
  await BY_HAND.run('4a', [stale]);
  await assertServes([stale.etcd], keys);
}

async function corruptMember(book: Runbook, hosts: Hosts): Promise<void> {
  await startWithKeys(hosts);
  // The loss of the leader would only add the time of an election.
  const { leader, header } = await endpointStatus(hosts[0].etcd);
  const corrupt = hosts[leader === header.memberId ? 1 : 0]!;
  const others = hosts.filter((host) => host !== corrupt);
  await ask(corrupt.etcd, ['put', 'first', 'a value to damage']);
  await ask(corrupt.etcd, ['put', 'second', 'a later value']);
  await corrupt.etcd.stop();
  const { dataDir } = corrupt.options;
  const segment = join(dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  changeFile(segment, garble('a value to damage'));
  book.observe(await corrupt.failToStart());
  changeFile(databaseIn(dataDir), zeroRootPages);
  book.observe(await corrupt.failToStart());
  await ask(others[0]!.etcd, ['put', 'third', 'written meanwhile']);
  const keys = await keysOf(others[0]!.etcd);

  corrupt.variables['ETCDCTL_ENDPOINTS'] = others.map((host) => host.etcd.endpoint).join(',');
  await book.run('1a 1b 2a', [corrupt]);
  // A configuration file replaces the variables.
  writeFileSync(join(corrupt.home, 'etcd.yml'), 'data-dir: /etcd\n');
  for (const flags of [
    '--config-file /etcd.yml',
    '--force-new-cluster',
    '--data-dir /other',
    '--wal-dir /wal',
  ]) {
    corrupt.writeUnit(flags);
    await book.run('3a', [corrupt], { code: 1 });
  }
  assert.ok(existsSync(segment));
  corrupt.writeUnit();
  writeFileSync(corrupt.variables['ENV_FILE']!, '# a last line without its end');
  await book.run('3a', [corrupt]);
  await assertServes([corrupt.etcd], keys);
  assert.equal((await endpointStatus(corrupt.etcd)).header.clusterId, header.clusterId);
}

async function diskFull(book: Runbook, [host]: Hosts): Promise<void> {
  // The small disk exists only in the mount namespace of this process, which ends when its input closes.
  const { dataDir } = host.options;
  mkdirSync(dataDir);
  const mount = 'mount -t tmpfs -o size=140m,mode=700 disk "$0" && echo mounted && exec cat';
  const holder = spawn('unshare', [...NAMESPACE_FLAGS, 'sh', '-c', mount, dataDir]);
  try {
    const [first] = (await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')])) as [unknown];
    assert.equal(String(first), 'mounted\n');
    host.wrapper = ['nsenter', `--target=${holder.pid}`, '--user', '--mount', '--preserve-credentials'];
    host.options = { ...host.options, dataDir: `/proc/${holder.pid}/root${dataDir}`, snapshotCount: 20 };
    const keys = await startWithKeys([host]);
    const revision = (await endpointStatus(host.etcd)).header.revision + 5;
    const churn = `
      for i in 1 2 3 4; do head -c 1000000 /dev/zero | etcdctl put large; done
      etcdctl del large
      etcdctl compaction --physical ${revision}
      cat /dev/zero > "$DATA_DIR/other-files" || true`;
    await succeed(host, churn);
    // These entries change no key. One of them triggers a raft snapshot, which needs a new file.
    const exited = new AbortController();
    setMaxListeners(0, exited.signal);
    void host.etcd.exited.then(() => exited.abort());
    const call = { endpoint: host.etcd.endpoint, interrupt: exited.signal };
    for (let left = 200; left > 0 && !exited.signal.aborted; left--)
      await etcdctl('3.6', ['del', 'absent'], call);
    book.observe(host.etcd.log());

    await book.run('1a 2a 3a', [host]);
    await assertServes([host.etcd], keys);
  } finally {
    await host.server?.kill();
    holder.stdin.end();
  }
}

async function noSpace(book: Runbook, [host]: Hosts): Promise<void> {
  host.options.args = [...host.options.args!, '--quota-backend-bytes=3000000'];
  const keys = await startWithKeys([host]);
  const fill = 'for i in $(seq 100); do head -c 500000 /dev/zero | etcdctl put /registry/events/e; done';
  book.observe(await fail(host, fill));
  book.observe(await succeed(host, 'etcdctl alarm list'));
  await book.run('1a 2a', [host]);
  await assertServes([host.etcd], {
    ...keys,
    '/registry/events/e': digestOf(Buffer.alloc(500_000)),
  });

  assert.match(await fail(host, fill), /database space exceeded/);
  await BY_HAND.run('1a', [host]);
  await editNewest(book, '3a', host);
  await restoreByHand([host], 'edited.db');
  const kept = Object.entries(keys).filter(([key]) => !key.startsWith('/registry/events/'));
  await assertServes([host.etcd], Object.fromEntries(kept));
}

async function deletedNamespace(book: Runbook, [host]: Hosts): Promise<void> {
  // A real kube-apiserver deleted the namespace in this fixture.
  const fixture = join(projectRoot(), 'fixtures', 'kubernetes', 'k8s-small-after-3.6.db.gz');
  const backup = join(host.home, 'fixture.db');
  writeFileSync(backup, gunzipSync(readFileSync(fixture)));
  const { dataDir } = host.options;
  await restoreSingle('3.6', backup, { dataDir, ports: host.ports });
  await host.start();
  Object.assign(host.variables, { NAMESPACE: 'shop', KEY: '/registry/namespaces/shop' });
  assert.equal(await succeed(host, 'etcdctl get "$KEY"'), '');
  await book.run('1a 3a', [host]);
  const applied = readFileSync(join(host.home, 'applied.yaml'), 'utf8');
  assert.equal(applied.match(/^kind: /gm)?.length, 20);
  assert.match(applied, /^kind: Namespace$/m);

  await succeed(host, 'rm now.db before.db; etcdctl put app/a old');
  await succeed(host, 'etcdkit backup "$BACKUPS"');
  await succeed(host, 'etcdctl put app/a new; etcdctl put app/b new');
  const keys = await keysOf(host.etcd);
  const before = (await endpointStatus(host.etcd)).header.revision;
  await succeed(host, 'etcdctl del --prefix app/; etcdctl put later 1');
  const now = (await endpointStatus(host.etcd)).header.revision;
  await ask(host.etcd, ['compaction', '--physical', String(now)]);
  book.observe(await fail(host, `etcdctl get app/a --rev ${before}`));
  Object.assign(host.variables, { PREFIX: 'app/', KEY: 'app/a' });
  await book.run('1a', [host], { code: 1 });
  await book.run('2a 4a', [host]);
  await assertServes([host.etcd], { ...keys, later: digestOf('1') });
}

async function failedUpgrade(book: Runbook, hosts: Hosts): Promise<void> {
  const [first, ...others] = hosts;
  const install = (version: Host['version']): void => hosts.forEach((host) => (host.version = version));
  install('3.5');
  await startWithKeys(hosts);
  for (const host of hosts) await host.etcd.stop();
  install('3.6');
  await Promise.all(hosts.map((host) => host.start()));
  for (const host of hosts) await untilStorageVersion(host.etcd, '3.6.0');
  // The host that writes the backup lacks the last write.
  await first.etcd.stop();
  await ask(others[0]!.etcd, ['put', 'after', 'the upgrade']);
  const keys = await keysOf(others[0]!.etcd);
  install('3.5');
  book.observe(await first.failToStart());

  await BY_HAND.run('1a', hosts);
  await book.run('1a', [first]);
  await restoreByHand(hosts, 'stopped.db', '--target-version 3.5');
  await assertServes(
    hosts.map((host) => host.etcd),
    keys,
  );
}

async function lostRootPassword(book: Runbook, [host]: Hosts): Promise<void> {
  host.options.args = [...host.options.args!, '--bcrypt-cost=4'];
  const keys = await startWithKeys([host]);
  await succeed(host, 'etcdctl user add root:forgotten; etcdctl auth enable');
  book.observe(await fail(host, 'etcdctl --user root:guess get key'));
  book.observe(await fail(host, 'etcdctl get key'));

  // The second run finds the files of the first.
  for (const password of ['other', 'new-secret']) {
    await BY_HAND.run('1a', [host]);
    await editNewest(book, '1a', host, `${password}\n`);
    host.variables['ETCDCTL_USER'] = `root:${password}`;
    await restoreByHand([host], 'edited.db');
    delete host.variables['ETCDCTL_USER'];
    await ask({ ...host.etcd, user: `root:${password}` }, ['put', password, 'v']);
    keys[password] = digestOf('v');
  }
  await assertServes([{ ...host.etcd, user: 'root:new-secret' }], keys);
  assert.match(await fail(host, 'etcdctl --user root:forgotten get key'), /authentication failed/);
}

async function noValidBackup(book: Runbook, [host]: Hosts): Promise<void> {
  await startWithKeys([host]);
  await ask(host.etcd, ['put', 'first', 'a value to damage']);
  await ask(host.etcd, ['put', 'first', 'its current value']);
  await succeed(host, 'etcdctl snapshot save backups/cut.db; cp backups/cut.db backups/flipped.db');
  await host.etcd.stop();
  // The WAL of a restored member lacks the older keys, like one whose first segments were purged.
  const { dataDir } = host.options;
  const [cut, flipped] = ['cut.db', 'flipped.db'].map((name) => join(host.variables['BACKUPS']!, name));
  rmSync(dataDir, { recursive: true });
  await restoreSingle('3.6', cut!, { dataDir, ports: host.ports });
  await host.start();
  await ask(host.etcd, ['put', 'second', 'in no backup']);
  const keys = await keysOf(host.etcd);
  await host.etcd.stop();
  changeFile(databaseIn(dataDir), zeroRootPages);
  changeFile(cut!, (bytes) => bytes.subarray(0, 10 * bytes.readUInt32LE(META.pageSize)));
  changeFile(flipped!, garble('a value to damage'));
  book.observe(await host.failToStart());
  book.observe(await fail(host, 'etcdutl snapshot restore backups/cut.db --data-dir try-1'));
  book.observe(await fail(host, 'etcdutl snapshot restore backups/flipped.db --data-dir try-2'));

  await BY_HAND.run('1a', [host]);
  const edit = (script: string): string =>
    script.replace('/var/lib/etcd /var/backups/etcd', '"$DATA_DIR" "$BACKUPS"');
  await book.run('1a', [host], { code: 3, edit });
  await restoreByHand([host], 'rescued.db');
  await assertServes([host.etcd], keys);
}

/** Returns the reason to skip a test that mounts a file system, or false. */
function whyNoMounts(): string | false {
  const probe = spawnSync('unshare', [...NAMESPACE_FLAGS, 'mount', '-t', 'tmpfs', 'disk', tmpdir()]);
  return probe.status === 0 ? false : 'needs the right to mount';
}

const ONE = ['default'];
const THREE = ['a', 'b', 'c'];
const SCENARIOS: Record<string, Scenario> = {
  'all-members-gone': { members: THREE, play: allMembersGone },
  'quorum-lost': { members: THREE, play: quorumLost },
  'failed-upgrade': { members: THREE, play: failedUpgrade, skip: skipReason('3.5') },
  'deleted-namespace': { members: ONE, play: deletedNamespace },
  'disk-full': { members: ONE, play: diskFull, skip: whyNoMounts() },
  'corrupt-member': { members: THREE, play: corruptMember },
  nospace: { members: ONE, play: noSpace },
  'lost-root-password': { members: ONE, play: lostRootPassword },
  'no-valid-backup': { members: ONE, play: noValidBackup },
};

test('every runbook has a scenario', () => {
  const pages = readdirSync(RUNBOOKS).filter((name) => name.endsWith('.md'));
  // The runbook for StatefulSets needs a cluster, so test/hosts follows it.
  const runbooks = pages.filter((name) => !['hosts.md', 'statefulset.md'].includes(name));
  assert.deepEqual(runbooks.map((name) => name.slice(0, -3)).sort(), Object.keys(SCENARIOS).sort());
});

// The scenarios mostly wait for elections.
describe('runbooks end with a healthy etcd', { concurrency: 3, skip: skipReason('3.6') }, () => {
  for (const [name, { members, play, skip = false }] of Object.entries(SCENARIOS)) {
    test(name, { skip }, async (t) => {
      const book = new Runbook(name);
      const hosts = await newHosts(scratch(t), members);
      try {
        await play(book, hosts as Hosts);
      } finally {
        for (const host of hosts) await host.server?.kill();
      }
      book.assertCovered();
    });
  }
});

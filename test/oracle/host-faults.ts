/** The faults that `doctor` must name. Each is caused for real on member a, and ends when etcd has shown its symptom. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chownSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { CauseId } from '../../src/host/doctor/causes.ts';
import { Authority } from '../support/authority.ts';
import { until } from '../support/wait.ts';
import { program, type Version } from './cache.ts';
import { type Layout, type Node, PKI, type Site } from './host-site.ts';
import { freePorts } from './server.ts';
import { etcdutl, succeeded } from './tools.ts';

export interface CausedFault {
  id: CauseId;
  title: string;
  cause(a: Node, site: Site): Promise<unknown>;
  /** Whether the printed commands alone repair the cluster. */
  isRepaired?: boolean;
  /** Defaults to kubeadm. */
  layout?: Layout;
  /** Further flags of `doctor`. */
  doctorFlags?: string;
  /** The versions besides 3.6 in which the log differs. */
  versions?: readonly Version[];
  /** Flags of all members from their first start. */
  flags?: Record<string, string>;
  isInGate?: boolean;
  /** Whether the gate runs it on a cluster with users, instead of one without. */
  hasUsersInGate?: boolean;
  isOnlyInLog?: boolean;
  skip?: string | false;
}

const NOBODY = 65534;
const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const needsRoot = process.getuid?.() !== 0 && 'needs root';
const canRun = (file: string, ...args: string[]): boolean => spawnSync(file, args).status === 0;
export const needsStrace = !canRun('strace', '-o', '/dev/null', 'true') && 'needs strace';

export const databaseOf = (a: Node): string => join(a.dataDir, 'member/snap/db');
export const wipe = (a: Node): void => rmSync(join(a.dataDir, 'member'), { recursive: true });

export function overwrite(path: string, old: string, replacement: string): void {
  const text = readFileSync(path, 'latin1');
  assert.ok(text.includes(old));
  writeFileSync(path, text.replaceAll(old, replacement), 'latin1');
}

/** Starts a program that runs until the test ends, and waits for its first output. */
async function startHolder(site: Site, file: string, args: string[]): Promise<void> {
  const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  site.cleanups.push(() => child.kill());
  await once(child.stdout, 'data');
}

/** Restarts a member with slow syncs of the files that strace's `filter` selects, and writes until `isDone`. */
async function delaySyncs(a: Node, filter: string[], isDone: (writeCount: number) => boolean): Promise<void> {
  const delay = ['-e', 'trace=fdatasync', '-e', 'inject=fdatasync:delay_enter=1200000'];
  await a.stop();
  a.wrapper = ['strace', '-D', '-f', '-o', '/dev/null', '--seccomp-bpf', ...filter, ...delay];
  a.start();
  await a.untilServing();
  let writeCount = 0;
  await until(async () => (await a.etcdctl('put', 'slow', 'x')) && isDone(++writeCount));
}

/** Restores a backup of b as the only member of a new cluster. */
async function restoreAlone(a: Node, site: Site, dataDir: string): Promise<void> {
  const backup = join(site.folder, 'backup.db');
  await succeeded(site.nodes[1].etcdctl('snapshot', 'save', backup));
  const cluster = [
    '--name=a',
    `--initial-cluster=a=${a.peerUrl}`,
    `--initial-advertise-peer-urls=${a.peerUrl}`,
  ];
  await succeeded(etcdutl('3.6', ['snapshot', 'restore', backup, `--data-dir=${dataDir}`, ...cluster]));
}

/** Stops all members, and restores each from one backup. */
async function restoreAll(site: Site): Promise<void> {
  const backup = join(site.folder, 'backup.db');
  await succeeded(site.nodes[1].etcdctl('snapshot', 'save', backup));
  await Promise.all(site.nodes.map((node) => node.stop()));
  for (const { name, dataDir, peerUrl, version } of site.nodes) {
    rmSync(dataDir, { recursive: true });
    const member = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
    const cluster = `--initial-cluster=${site.initialCluster}`;
    await succeeded(etcdutl(version, ['snapshot', 'restore', backup, ...member, cluster]));
  }
}

/** Stops a, runs `change`, and starts a until it logs the symptom or exits with it. */
const restartWith =
  (change: (a: Node, site: Site) => unknown, symptom: RegExp, { exits = true } = {}): CausedFault['cause'] =>
  async (a, site) => {
    // A graceful stop commits the database.
    await a.stop('SIGTERM');
    await change(a, site);
    if (exits) return await a.failToStart(symptom);
    a.start();
    await a.untilLogged(symptom);
  };

const RUNS = { exits: false };

/** The member is alone in its cluster, and the old peers call it. */
async function untilCalled(a: Node): Promise<void> {
  await a.untilServing();
  await a.untilLogged(/cluster ID mismatch/);
}

export const HOST_FAULTS: readonly CausedFault[] = [
  {
    id: 'certificate-expired',
    title: 'an expired peer certificate',
    cause: restartWith(
      (a) => a.issue('peer', { from: -2, until: -1 }),
      /bad certificate|expired certificate/,
      RUNS,
    ),
    isRepaired: true,
    isInGate: true,
  },
  {
    id: 'certificate-expired',
    title: 'a server certificate that is not yet valid',
    cause: (a) => a.issue('server', { from: 1 }),
    layout: 'systemd',
  },
  {
    id: 'no-quorum',
    title: 'two members that are down',
    async cause(a, { nodes: [, b, c] }) {
      await Promise.all([b.stop(), c.stop()]);
      a.output = '';
      await a.untilLogged(/is starting a new election/);
    },
    layout: 'systemd',
  },
  {
    id: 'slow-disk',
    title: 'a disk that takes 1.2 s for a sync',
    cause: (a) => delaySyncs(a, [], () => (a.output.match(/slow fdatasync/g)?.length ?? 0) > 2),
    skip: needsStrace,
  },
  {
    id: 'database-damaged',
    title: 'a database with zeroed pages',
    cause: restartWith(
      (a) => writeFileSync(databaseOf(a), readFileSync(databaseOf(a)).fill(0, 8192)),
      /panic/,
    ),
    versions: ['3.5', '3.7'],
    isRepaired: true,
    isInGate: true,
  },
  {
    id: 'wal-misplaced',
    title: 'a restore without --wal-dir',
    flags: { 'wal-dir': '/var/lib/etcd/log' },
    async cause(a, site) {
      await a.stop();
      await restoreAlone(a, site, a.path('/restored'));
      wipe(a);
      renameSync(a.path('/restored/member'), join(a.dataDir, 'member'));
    },
  },
  {
    id: 'certificate-mismatch',
    title: 'an unset CA for the peers',
    cause: restartWith((a) => a.configure({ 'peer-trusted-ca-file': undefined }), /unknown authority/, RUNS),
    layout: 'systemd',
  },
  {
    id: 'stray-entry',
    title: 'the directory of a proxy beside the member',
    cause: restartWith((a) => mkdirSync(join(a.dataDir, 'proxy')), /both member and proxy/),
  },
  {
    id: 'nospace',
    title: 'a database at its quota',
    flags: { 'quota-backend-bytes': '2000000' },
    cause: (a) =>
      until(async () => /space exceeded/.test((await a.etcdctl('put', 'large', 'x'.repeat(100_000))).stderr)),
    versions: ['3.5', '3.7'],
    isRepaired: true,
    isInGate: true,
    hasUsersInGate: true,
  },
  {
    id: 'data-wiped',
    title: 'a wiped member with the state new',
    hasUsersInGate: true,
    cause: restartWith(
      (a, site) => (wipe(a), a.configure({ 'initial-cluster': site.initialCluster })),
      /already been bootstrapped/,
    ),
    isRepaired: true,
    isInGate: true,
  },
  {
    id: 'data-wiped',
    title: 'a wiped member with the state existing',
    cause: restartWith(
      (a, site) => (
        wipe(a),
        a.configure({ 'initial-cluster': site.initialCluster, 'initial-cluster-state': 'existing' })
      ),
      /tocommit/,
    ),
    isRepaired: true,
  },
  {
    id: 'other-cluster',
    title: 'a wiped first node',
    cause: (a, site) => restartWith(wipe, /ready to serve/, RUNS)(a, site).then(() => untilCalled(a)),
    isRepaired: true,
    isInGate: true,
  },
  {
    id: 'other-cluster',
    title: 'a first node without its WAL',
    cause: (a, site) =>
      restartWith(
        () => rmSync(join(a.dataDir, 'member/wal'), { recursive: true }),
        /cluster ID mismatch/,
        RUNS,
      )(a, site),
    isRepaired: true,
  },
  {
    id: 'other-cluster',
    title: 'one restored member',
    cause: (a, site) =>
      restartWith(
        () => (wipe(a), restoreAlone(a, site, a.dataDir)),
        /ready to serve/,
        RUNS,
      )(a, site).then(() => untilCalled(a)),
  },
  {
    id: 'copied-data',
    title: 'the data directory of another member',
    async cause(a, { nodes: [, , c] }) {
      await Promise.all([a.stop(), c.stop('SIGTERM')]);
      wipe(a);
      cpSync(join(c.dataDir, 'member'), join(a.dataDir, 'member'), { recursive: true });
      c.start();
      await c.untilServing();
    },
    isRepaired: true,
  },
  {
    id: 'certificate-mismatch',
    title: 'a server certificate of another CA',
    cause: async (a) => a.issue('server', {}, await Authority.create('other-ca', 3650)),
  },
  {
    id: 'address-changed',
    title: 'an address that the host has lost',
    cause: restartWith(
      (a) => a.configure({ 'listen-peer-urls': a.peerUrl.replace('127.0.0.1', '192.0.2.1') }),
      /cannot assign requested address/,
    ),
  },
  {
    id: 'certificate-mismatch',
    title: 'a peer certificate for another address',
    cause: restartWith((a) => a.issue('peer', { names: ['192.0.2.1'] }), /bad certificate/, RUNS),
  },
  {
    id: 'certificate-mismatch',
    title: 'a peer certificate of another CA',
    cause: restartWith(
      async (a) => a.issue('peer', {}, await Authority.create('etcd-ca', 3650)),
      /bad certificate|unknown certificate authority/,
      RUNS,
    ),
  },
  {
    id: 'certificate-mismatch',
    title: 'a peer certificate whose intermediate CA only this host has',
    cause: (a, site) =>
      restartWith(
        async () => {
          const intermediate = await site.authority.intermediate('local-ca');
          await a.issue('peer', {}, intermediate);
          a.write(`${PKI}/ca.crt`, `${site.authority.cert}\n${intermediate.cert}`);
        },
        /bad certificate|unknown certificate authority/,
        RUNS,
      )(a, site),
    layout: 'systemd',
  },
  {
    id: 'killed',
    title: 'a signal after each start',
    async cause(a) {
      for (let count = 0; count < 3; count++) {
        await a.stop('SIGTERM');
        if (count < 2) a.start();
        if (count < 2) await a.untilServing();
      }
    },
    isOnlyInLog: true,
    layout: 'systemd',
  },
  {
    id: 'member-removed',
    title: 'a member that was removed while it was down',
    cause: restartWith(
      async (a, { nodes: [, b] }) => b.changeMembers('remove', await a.memberId()),
      /permanently removed/,
    ),
    isRepaired: true,
  },
  {
    id: 'bad-join',
    title: 'a join without member add',
    cause: restartWith(async (a, site) => {
      await site.nodes[1].changeMembers('remove', await a.memberId());
      wipe(a);
      a.configure({ 'initial-cluster': site.initialCluster, 'initial-cluster-state': 'existing' });
    }, /member count is unequal/),
    isRepaired: true,
  },
  {
    id: 'bad-join',
    title: 'a join under another name',
    cause: restartWith(async (a, site) => {
      const [, b] = site.nodes;
      await b.changeMembers('remove', await a.memberId());
      await b.changeMembers('add', 'a', `--peer-urls=${a.peerUrl}`);
      wipe(a);
      a.configure({
        'initial-cluster': site.initialCluster.replace('a=', 'x='),
        'initial-cluster-state': 'existing',
      });
    }, /couldn't find local name/),
    isRepaired: true,
  },
  {
    id: 'port-in-use',
    title: 'another process on the client port',
    cause: restartWith((a, site) => {
      const listen = `require('net').createServer().listen(${new URL(a.clientUrl).port}, '127.0.0.1', () => console.log())`;
      return startHolder(site, process.execPath, ['-e', listen]);
    }, /address already in use/),
  },
  {
    id: 'permissions',
    title: 'a member directory that belongs to root',
    cause: restartWith((a) => {
      copyFileSync(program(a.version, 'etcd').file, a.path('/oracle'));
      a.uid = NOBODY;
      a.configure();
      chownSync(a.dataDir, NOBODY, NOBODY);
    }, /permission denied/),
    versions: ['3.5'],
    skip: needsRoot,
    layout: 'systemd',
    isRepaired: true,
  },
  {
    id: 'wal-damaged',
    title: 'a changed byte in the WAL',
    cause: restartWith((a) => {
      const walDir = join(a.dataDir, 'member/wal');
      overwrite(
        join(
          walDir,
          readdirSync(walDir).find((name) => name.endsWith('.wal'))!,
        ),
        'value-7',
        'valuE-7',
      );
    }, /crc mismatch/),
    isRepaired: true,
  },
  {
    id: 'disk-full',
    title: 'a full disk',
    cause: restartWith((a, site) => {
      renameSync(a.dataDir, a.path('/kept'));
      // If the WAL keeps its allocated blocks, etcd can reuse them and start.
      execFileSync('sh', [
        '-c',
        'mkdir "$0" && mount -t tmpfs -o size=100m tmpfs "$0" && cp -a --sparse=always "$1/member" "$0"',
        a.dataDir,
        a.path('/kept'),
      ]);
      site.cleanups.push(() => execFileSync('umount', ['-l', a.dataDir]));
      rmSync(join(a.dataDir, 'member/wal/0.tmp'), { force: true });
      const { bavail, bsize } = statfsSync(a.dataDir);
      writeFileSync(join(a.dataDir, 'filler'), Buffer.alloc(bavail * bsize));
    }, /no space left on device/),
    skip: !canRun('unshare', '--mount', 'true') && 'needs the right to mount',
  },
  {
    id: 'bad-setting',
    title: 'a flag that the new version lacks',
    cause: restartWith((a) => {
      a.version = '3.7';
      a.configure({
        'experimental-initial-corrupt-check': 'true',
        'experimental-watch-progress-notify-interval': '5s',
      });
    }, /flag provided but not defined/),
    layout: 'systemd',
  },
  {
    id: 'tls-file',
    title: 'a missing key',
    cause: restartWith((a) => rmSync(a.path(`${PKI}/server.key`)), /no such file or directory/),
  },
  {
    id: 'binary-too-old',
    title: 'the previous version',
    cause: restartWith((a) => {
      a.version = a.version === '3.7' ? '3.6' : '3.5';
      a.configure();
    }, /invalid downgrade|is not supported/),
    versions: ['3.7'],
  },
  {
    id: 'database-damaged',
    title: 'a changed value in a running member',
    cause: (a, site) =>
      restartWith(
        () => overwrite(databaseOf(a), 'value-7', 'valuE-7'),
        /ready to serve/,
        RUNS,
      )(a, site).then(() => a.untilServing()),
    doctorFlags: '--compare',
    isRepaired: true,
  },
  {
    id: 'diverged',
    title: 'a changed value that no WAL has, after a compaction at the last revision',
    async cause(a, site) {
      await restoreAll(site);
      overwrite(databaseOf(a), 'value-7', 'valuE-7');
      for (const node of site.nodes) node.start();
      await Promise.all(site.nodes.map((node) => node.untilServing()));
      const { header } = JSON.parse((await a.etcdctl('get', 'key-0', '-w', 'json')).stdout);
      await succeeded(a.etcdctl('compact', '--physical', String(header.revision)));
    },
    versions: ['3.5', '3.7'],
    layout: 'systemd',
    doctorFlags: '--compare',
  },
  {
    id: 'database-damaged',
    title: 'the alarm CORRUPT',
    flags: { 'experimental-corrupt-check-time': '1s' },
    async cause(a, site) {
      await restartWith(
        () => overwrite(databaseOf(a), 'value-7', 'valuE-7'),
        /ready to serve/,
        RUNS,
      )(a, site);
      await until(async () => (await a.etcdctl('alarm', 'list')).stdout.includes('CORRUPT'));
    },
    versions: ['3.5'],
    isRepaired: true,
  },
  {
    id: 'manifest-invalid',
    title: 'a tab in the manifest',
    cause: (a) => a.stop().then(() => overwrite(a.path(MANIFEST), '    - --name', '\t- --name')),
  },
  {
    id: 'manifest-moved',
    title: 'a manifest outside of its directory',
    cause: async (a) => (renameSync(a.path(MANIFEST), a.path('/etc/kubernetes/etcd.yaml')), a.syncPod()),
    isRepaired: true,
  },
  {
    id: 'manifest-doubled',
    title: 'a copy beside the manifest',
    cause: async (a) => copyFileSync(a.path(MANIFEST), a.path(`${MANIFEST}.bak`)),
    isRepaired: true,
  },
  {
    id: 'peer-url-changed',
    title: 'another peer port',
    async cause(a, site) {
      const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
      await restartWith(
        () => a.configure({ 'listen-peer-urls': url, 'initial-advertise-peer-urls': url }),
        /serving peer traffic/,
        RUNS,
      )(a, site);
    },
    isRepaired: true,
  },
  {
    id: 'database-locked',
    title: 'a process that holds the lock',
    cause: restartWith(
      (a, site) =>
        startHolder(site, 'flock', ['--no-fork', databaseOf(a), 'sh', '-c', 'echo; exec sleep 600']),
      /flocked by another process/,
      RUNS,
    ),
  },
  {
    id: 'force-new-cluster',
    title: 'a force-new-cluster that was left set',
    cause: async (a) => a.configure({ 'force-new-cluster': 'true' }),
  },
  {
    id: 'data-elsewhere',
    title: 'a restore one directory too deep',
    async cause(a, site) {
      await a.stop();
      wipe(a);
      await restoreAlone(a, site, join(a.dataDir, 'a.etcd'));
      await Promise.all(site.nodes.map((node) => node.stop()));
      a.start();
      await a.untilServing();
    },
  },
];

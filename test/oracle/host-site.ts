/**
 * A TLS cluster of real etcd whose three hosts are directories, in the layout of kubeadm or of a systemd unit. This
 * process stands in for the kubelet, systemctl and kubeadm. It reads the settings with code of its own.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import type { TestContext } from 'node:test';
import { parse as parseYaml } from 'yaml';
import { shellQuote } from '../../src/base/text/shell.ts';
import { Authority, type IssueOptions } from '../support/authority.ts';
import { podManifest, UNIT_TEXT } from '../support/host-trees.ts';
import { projectRoot } from '../support/project.ts';
import { until } from '../support/wait.ts';
import { program, type Version } from './cache.ts';
import { freePorts } from './server.ts';
import { runTool, succeeded, toolEnvironment } from './tools.ts';

export type Layout = 'kubeadm' | 'systemd';
type Flags = Record<string, string | undefined>;

const KEY_COUNT = 20;
const PAIRS = ['server', 'peer', 'healthcheck-client'];
const POLL_MS = 50;
const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const ENVIRONMENT = '/etc/default/etcd';
const JOURNAL = '/var/log/journal.txt';
const POD_LOGS = '/var/log/pods/kube-system_etcd-node_1/etcd';
export const PKI = '/etc/kubernetes/pki/etcd';
export const ROOT_LOGIN = { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'secret' };
/** The volume of the pod. etcd sees it as /var/lib/etcd. */
const POD_DATA = '/mnt/etcd';

/** One host of the site. */
export class Node {
  readonly site: Site;
  readonly name: string;
  readonly root: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly metricsPort: number;
  version: Version;
  flags: Flags = {};
  /** A command that etcd runs under. */
  wrapper: string[] = [];
  /** The user of etcd. */
  uid = 0;
  /** The output of the latest start. */
  output = '';
  #child: ChildProcess | undefined;
  #exit: Promise<unknown> = Promise.resolve();
  #startCount = 0;
  /** Identifies the state of the manifest that the kubelet has seen last. */
  #seen = '';
  #syncing: Promise<void> = Promise.resolve();

  constructor(site: Site, name: string, [client, peer, metrics]: number[]) {
    this.site = site;
    this.name = name;
    this.version = site.version;
    this.root = join(site.folder, name);
    this.clientUrl = `https://127.0.0.1:${client}`;
    this.peerUrl = `https://127.0.0.1:${peer}`;
    this.metricsPort = metrics!;
  }

  path(inner: string): string {
    return join(this.root, inner);
  }

  get dataDir(): string {
    return this.path(this.site.layout === 'kubeadm' ? POD_DATA : '/var/lib/etcd');
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  write(inner: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.path(inner)), { recursive: true });
    writeFileSync(this.path(inner), text, { mode });
  }

  async issue(name: string, options: IssueOptions = {}, authority = this.site.authority): Promise<void> {
    const { cert, key } = await authority.issue({
      commonName: name,
      names: ['127.0.0.1'],
      until: 365,
      ...options,
    });
    this.write(`${PKI}/${name}.crt`, cert);
    this.write(`${PKI}/${name}.key`, key);
  }

  /** Writes the settings with these changes. etcd uses them at its next start. */
  configure(changes: Flags = {}): void {
    this.flags = { ...this.flags, ...changes };
    const flags = Object.entries(this.flags).filter(([, value]) => value !== undefined);
    if (this.site.layout === 'kubeadm') {
      const args = flags.map(([name, value]) => `--${name}=${value}`);
      this.write(
        MANIFEST,
        podManifest({ args, image: `etcd:${this.version}.0-0`, dataPath: POD_DATA, uid: this.uid }),
      );
      this.#seen = this.#manifestState();
      return;
    }
    // Only a flag can be unknown to etcd.
    const isFlag = ([name]: [string, unknown]): boolean => name.startsWith('experimental-');
    const variables = flags
      .filter((one) => !isFlag(one))
      .map(([name, value]) => `ETCD_${name.toUpperCase().replaceAll('-', '_')}="${value}"\n`);
    const args = flags.filter(isFlag).map(([name, value]) => `--${name}=${value}`);
    this.write(ENVIRONMENT, `${variables.join('')}DAEMON_ARGS="${args.join(' ')}"\n`);
    this.write('/lib/systemd/system/etcd.service', UNIT_TEXT);
    this.write('/etc/passwd', `etcd:x:${this.uid}:${this.uid}::/:/bin/false\n`);
    const { file, args: leading } = program(this.version, 'etcd');
    this.write(
      '/usr/bin/etcd',
      `#!/bin/sh\nexec ${[file, ...leading].map(shellQuote).join(' ')} "$@"\n`,
      0o755,
    );
  }

  #launch(): { args: string[]; env: Record<string, string> } {
    const dataDir = this.site.layout === 'kubeadm' ? POD_DATA : '/var/lib/etcd';
    const local = (text: string): string =>
      text.replace('/var/lib/etcd', dataDir).replace(/(^|=)\//, `$1${this.root}/`);
    if (this.site.layout === 'kubeadm') {
      const pod = parseYaml(readFileSync(this.path(MANIFEST), 'utf8')) as {
        spec: { containers: Array<{ command: string[] }> };
      };
      return { args: pod.spec.containers[0]!.command.slice(1).map(local), env: {} };
    }
    const rows = [...readFileSync(this.path(ENVIRONMENT), 'utf8').matchAll(/^(\w+)="?(.*?)"?$/gm)];
    const env = Object.fromEntries(rows.map(([, name, value]) => [name!, local(value!)]));
    return { args: env['DAEMON_ARGS']!.split(' ').filter(Boolean), env };
  }

  start(): void {
    assert.ok(!this.isRunning);
    const { args, env } = this.#launch();
    const { file, args: leading } = program(this.version, 'etcd');
    const [command, ...words] = [
      ...this.wrapper,
      this.uid === 0 ? file : this.path('/oracle'),
      ...leading,
      ...args,
    ];
    const user = this.uid === 0 ? {} : { uid: this.uid, gid: this.uid };
    const child = spawn(command!, words, {
      env: toolEnvironment(env),
      stdio: ['ignore', 'ignore', 'pipe'],
      cwd: this.root,
      ...user,
    });
    const isPod = this.site.layout === 'kubeadm';
    const log = this.path(isPod ? `${POD_LOGS}/${this.#startCount++}.log` : JOURNAL);
    this.output = '';
    createInterface(child.stderr).on('line', (line) => {
      this.output += `${line}\n`;
      mkdirSync(dirname(log), { recursive: true });
      appendFileSync(log, `${isPod ? `${new Date().toISOString()} stderr F ` : ''}${line}\n`);
    });
    [this.#child, this.#exit] = [child, once(child, 'close')];
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** A graceful stop can wait for a leader, so the default is a kill. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.#exit;
  }

  /** Stops etcd, makes a change, and waits until it serves again. */
  async restartAfter(change: () => void): Promise<void> {
    await this.stop('SIGTERM');
    change();
    this.start();
    await this.untilServing();
  }

  /** Starts etcd, and waits until it has exited. */
  async failToStart(symptom: RegExp): Promise<void> {
    this.start();
    await this.#exit;
    assert.match(this.output, symptom);
  }

  untilLogged(symptom: RegExp): Promise<void> {
    return until(
      () => symptom.test(this.output) || (!this.isRunning && assert.fail(this.output.slice(-3000))),
      POLL_MS,
    );
  }

  deleteLog(): void {
    for (const path of [JOURNAL, POD_LOGS]) rmSync(this.path(path), { recursive: true, force: true });
  }

  #manifestState(): string {
    const stat = statSync(this.path(MANIFEST), { throwIfNoEntry: false, bigint: true });
    return stat ? `${stat.ino} ${stat.ctimeNs}` : '';
  }

  /** Does one round of the kubelet: any change of the manifest stops the pod, and starts a valid new one. */
  syncPod(): Promise<void> {
    return (this.#syncing = this.#syncing.then(async () => {
      const state = this.#manifestState();
      if (state === this.#seen) return;
      await this.stop();
      this.#seen = this.#manifestState();
      if (this.#seen !== '' && !readFileSync(this.path(MANIFEST), 'utf8').includes('\t')) this.start();
    }));
  }

  etcdctl(...args: string[]): ReturnType<typeof runTool> {
    const pki = (name: string): string => join(this.site.folder, name);
    const tls = [`--cacert=${pki('ca.crt')}`, `--cert=${pki('admin.crt')}`, `--key=${pki('admin.key')}`];
    return runTool('3.6', 'etcdctl', [
      `--endpoints=${this.clientUrl}`,
      ...tls,
      '--dial-timeout=60s',
      '--command-timeout=60s',
      ...args,
    ]);
  }

  async untilServing(): Promise<void> {
    await this.untilLogged(/ready to serve client requests/);
    await until(async () => (await this.etcdctl('get', 'health')).code === 0, POLL_MS);
  }

  /** Changes the members. etcd rejects that until its peers have been connected for five seconds. */
  changeMembers(...args: string[]): Promise<void> {
    return until(async () => (await this.etcdctl('member', ...args)).code === 0, POLL_MS);
  }

  async memberId(): Promise<string> {
    const { stdout } = await succeeded(this.site.nodes[1].etcdctl('member', 'list'));
    return stdout
      .split('\n')
      .find((line) => line.includes(this.peerUrl))!
      .split(',')[0]!;
  }

  /** Runs a script as if it were pasted into bash, which goes on after a failure. */
  async shell(
    script: string,
    variables: Record<string, string> = {},
  ): Promise<{ code: number | null; stdout: string; output: string }> {
    const prelude = [
      `etcdkit() { ${[process.execPath, join(projectRoot(), 'bin', 'etcdkit.js')].map(shellQuote).join(' ')} "$@"; }`,
      // The stand-in for the kubelet reads the manifests all the time.
      'sleep() { :; }',
      ...['systemctl', 'kubeadm'].map(
        (name) => `${name}() { echo "$*" >&3; read -r code <&3; return "$code"; }`,
      ),
    ];
    // The default limits are too short for a busy machine.
    const env = {
      PATH: `${this.site.folder}:${process.env['PATH']}`,
      ETCDCTL_DIAL_TIMEOUT: '60s',
      ...variables,
    };
    const child = spawn('bash', ['--norc', '-c', [...prelude, script].join('\n')], {
      cwd: this.root,
      env: toolEnvironment(env),
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    });
    let [stdout, output] = ['', ''];
    child.stdout!.on('data', (chunk) => ([stdout, output] = [stdout + chunk, output + chunk]));
    child.stderr!.on('data', (chunk) => (output += chunk));
    const control = child.stdio[3] as Duplex;
    createInterface(control)
      .on('error', () => {})
      .on('line', (request) => void this.#serve(request).then(() => control.write('0\n')));
    const kubelet =
      this.site.layout === 'kubeadm' ? setInterval(() => void this.syncPod(), POLL_MS) : undefined;
    const [code] = (await once(child, 'close')) as [number | null];
    clearInterval(kubelet);
    if (kubelet) await this.syncPod();
    return { code, stdout, output };
  }

  async #serve(request: string): Promise<void> {
    if (request === 'certs renew all') for (const name of PAIRS) await this.issue(name);
    else if (request === 'stop etcd') await this.stop();
    else if (request === 'start --no-block etcd' || request === 'restart kubelet') this.start();
    else assert.equal(request, 'daemon-reload');
  }
}

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'etcdkit-site-'));
  readonly layout: Layout;
  readonly version: Version;
  readonly authority: Authority;
  nodes!: [Node, Node, Node];
  /** Run when the test ends, after the members have stopped. */
  readonly cleanups: Array<() => void> = [];
  #clusterId = '';

  private constructor(layout: Layout, version: Version, authority: Authority) {
    this.layout = layout;
    this.version = version;
    this.authority = authority;
  }

  /** Starts the members a, b and c, and writes keys. b is the leader. As with kubeadm, the settings of a name only a. */
  static async start(t: TestContext, layout: Layout, version: Version, flags: Flags = {}): Promise<Site> {
    const site = new Site(layout, version, await Authority.create('etcd-ca', 3650));
    const ports = await freePorts(9);
    site.nodes = ['a', 'b', 'c'].map(
      (name, at) => new Node(site, name, ports.slice(3 * at)),
    ) as Site['nodes'];
    t.after(async () => {
      await Promise.all(site.nodes.map((node) => node.stop()));
      for (const cleanup of site.cleanups) cleanup();
      rmSync(site.folder, { recursive: true, force: true });
    });
    await site.#install(flags);
    const [a, b] = site.nodes;
    for (const node of site.nodes) node.start();
    await Promise.all(site.nodes.map((node) => node.untilServing()));
    const [id, endpoints] = [await b.memberId(), site.nodes.map(({ clientUrl }) => clientUrl).join()];
    await succeeded(b.etcdctl(`--endpoints=${endpoints}`, 'move-leader', id));
    for (let count = 0; count < KEY_COUNT; count++)
      await succeeded(a.etcdctl('put', `key-${count}`, `value-${count}`));
    site.#clusterId = await clusterIdAt(b);
    a.configure({ 'initial-cluster': `a=${a.peerUrl}` });
    return site;
  }

  async #install(flags: Flags): Promise<void> {
    chmodSync(this.folder, 0o755);
    const admin = await this.authority.issue({ commonName: 'root' });
    const journalctl = `#!/bin/sh\nfor word; do :; done\ncat "\${word#--root=}${JOURNAL}"\n`;
    const files = {
      'ca.crt': this.authority.cert,
      'admin.crt': admin.cert,
      'admin.key': admin.key,
      journalctl,
    };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(this.folder, name), text, { mode: 0o755 });
    for (const node of this.nodes) {
      node.write(`${PKI}/ca.crt`, this.authority.cert);
      node.write(`${PKI}/ca.key`, '');
      for (const name of PAIRS) await node.issue(name);
      mkdirSync(node.dataDir, { recursive: true });
      chmodSync(node.dataDir, 0o700);
      const tlsOf = (side: string, name: string): Flags => ({
        [`${side}cert-file`]: `${PKI}/${name}.crt`,
        [`${side}key-file`]: `${PKI}/${name}.key`,
        [`${side}trusted-ca-file`]: `${PKI}/ca.crt`,
        [`${side}client-cert-auth`]: 'true',
      });
      node.configure({
        name: node.name,
        'data-dir': '/var/lib/etcd',
        'listen-client-urls': node.clientUrl,
        'advertise-client-urls': node.clientUrl,
        'listen-peer-urls': node.peerUrl,
        'initial-advertise-peer-urls': node.peerUrl,
        'listen-metrics-urls': this.layout === 'kubeadm' ? `http://127.0.0.1:${node.metricsPort}` : undefined,
        'initial-cluster': this.initialCluster,
        ...tlsOf('', 'server'),
        ...tlsOf('peer-', 'peer'),
        'election-timeout': '3000',
        ...flags,
      });
    }
  }

  /** Enables authentication. `etcdctl` still works, because its certificate is for root. No certificate of a host is. */
  async enableUsers(): Promise<void> {
    const [, b] = this.nodes;
    await succeeded(b.etcdctl('user', 'add', `root:${ROOT_LOGIN.ETCDCTL_PASSWORD}`));
    await succeeded(b.etcdctl('auth', 'enable'));
  }

  get initialCluster(): string {
    return this.nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  }

  /** Waits until every member serves, and checks that each is a voter of the first cluster and has all keys. */
  async assertHealthy(): Promise<void> {
    for (const node of this.nodes) {
      await node.untilServing();
      await succeeded(node.etcdctl('put', `after-${node.name}`, 'x'));
      const { stdout } = await succeeded(node.etcdctl('get', 'key-', '--prefix', '--print-value-only'));
      assert.deepEqual(
        stdout.trim().split('\n').sort(),
        Array.from({ length: KEY_COUNT }, (_, at) => `value-${at}`).sort(),
      );
      assert.equal(await clusterIdAt(node), this.#clusterId);
    }
    const { stdout } = await succeeded(this.nodes[1].etcdctl('member', 'list'));
    assert.equal(stdout.match(/, started, .*, false$/gm)?.length, 3, stdout);
    assert.ok(this.layout !== 'kubeadm' || existsSync(this.nodes[0].path(MANIFEST)));
  }
}

async function clusterIdAt(node: Node): Promise<string> {
  return /"ClusterID" : (\d+)/.exec(
    (await succeeded(node.etcdctl('endpoint', 'status', '-w', 'fields'))).stdout,
  )![1]!;
}

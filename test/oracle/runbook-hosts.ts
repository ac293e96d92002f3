/**
 * Runs the shell blocks of a runbook on simulated hosts. A host is a directory and a real etcd. Its `systemctl` sends
 * each request to this process over file descriptor 3, so that the harness owns every server.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { shellQuote } from '../../src/base/text/shell.ts';
import { projectRoot } from '../support/project.ts';
import { program } from './cache.ts';
import { freeMemberPorts, peerUrlOf, startEtcd } from './etcd.ts';
import type { EtcdServer, Ports, StartOptions, Version } from './etcd.ts';
import { QUICK, STEADY } from './server.ts';
import { toolEnvironment } from './tools.ts';

export const RUNBOOKS = join(projectRoot(), 'docs/guides/runbooks');
const UNITS = 'etc/systemd/system';
const LIMIT_MS = 180_000;

/** One machine with an etcd unit. */
export class Host {
  version: Version = '3.6';
  /** Settings of the unit. */
  options: StartOptions;
  /** Shell variables, as in hosts.md. */
  readonly variables: Record<string, string>;
  /** Command that the shell runs under. */
  wrapper: string[] = [];
  /** Working directory of the shell. */
  readonly home: string;
  readonly ports: Ports;
  server: EtcdServer | undefined;

  constructor(root: string, name: string, ports: Ports, cluster: ReadonlyMap<string, Ports>) {
    this.ports = ports;
    this.home = join(root, name);
    const dataDir = join(this.home, 'etcd');
    const initialCluster = [...cluster].map(([each, at]) => `${each}=${peerUrlOf(at)}`).join(',');
    // By default etcd rejects membership changes during its first five seconds.
    const args = cluster.size > 1 ? [...STEADY, '--strict-reconfig-check=false'] : QUICK;
    this.options = { name, dataDir, ports, initialCluster, args, timeoutMs: LIMIT_MS };
    this.variables = {
      NAME: name,
      PEER_URL: peerUrlOf(ports),
      CLUSTER: initialCluster,
      OTHERS: [...cluster.keys()].flatMap((other) => (other === name ? [] : `${other}=${other}`)).join(' '),
      BACKUPS: join(this.home, 'backups'),
      DATA_DIR: dataDir,
      WAL_DIR: '',
      OWNER: `${userInfo().uid}:${userInfo().gid}`,
      ENV_FILE: join(this.home, 'etcd.env'),
      ETCDCTL_ENDPOINTS: `http://127.0.0.1:${ports.client}`,
    };
    for (const folder of ['backups', UNITS]) mkdirSync(join(this.home, folder), { recursive: true });
    // `doctor` reads only the files of another machine.
    writeFileSync(join(this.home, 'etc/machine-id'), 'another');
    this.writeUnit();
  }

  /** Writes the unit that `doctor` reads. The harness starts etcd without it. */
  writeUnit(flags = ''): void {
    const text = `[Service]\nEnvironmentFile=-/etcd.env\nExecStart=/usr/bin/etcd --data-dir /etcd ${flags}\n`;
    writeFileSync(join(this.home, UNITS, 'etcd.service'), text);
  }

  /** The server that was started last. */
  get etcd(): EtcdServer {
    assert.ok(this.server, 'etcd was never started');
    return this.server;
  }

  /** Adds a separate WAL directory to the settings. Call it before the first start. */
  separateWal(): void {
    const walDir = join(this.home, 'wal');
    this.variables['WAL_DIR'] = walDir;
    this.writeUnit('--wal-dir /wal');
    this.options = { ...this.options, args: [...this.options.args!, `--wal-dir=${walDir}`] };
  }

  /** Runs the step of hosts.md for a separate WAL directory. */
  async linkWal(): Promise<void> {
    const page = readFileSync(join(RUNBOOKS, 'hosts.md'), 'utf8');
    const { code, output } = await this.shell(/^if .* ln -s .*$/m.exec(page)![0]);
    assert.equal(code, 0, output);
  }

  /** Starts etcd with the settings in `ENV_FILE`, and waits until it is healthy. */
  async start(): Promise<void> {
    const file = this.variables['ENV_FILE']!;
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
    const settings = [...text.matchAll(/^ETCD_(\w+)="(.*)"$/gm)];
    const flags = settings.map(([, name, value]) => `--${name!.toLowerCase().replaceAll('_', '-')}=${value}`);
    this.server = await startEtcd(this.version, { ...this.options, args: [...this.options.args!, ...flags] });
  }

  /** Starts etcd, expects it to exit, and returns all of its output. */
  async failToStart(): Promise<string> {
    const { code, output } = await this.shell(`exec ${commandLine(this.#etcdCommand())}`);
    assert.ok(code !== 0 && code !== null, `etcd did not fail:\n${output}`);
    return output;
  }

  /** Runs etcd until it logs the text. Fails if it serves clients before that. */
  async runUntil(text: string): Promise<void> {
    const [file, ...args] = this.#etcdCommand();
    const child = spawn(file!, args, { stdio: ['ignore', 'ignore', 'pipe'], timeout: LIMIT_MS });
    const exited = once(child, 'exit');
    try {
      for await (const line of createInterface(child.stderr)) {
        assert.doesNotMatch(line, /ready to serve client requests/);
        if (line.includes(text)) return;
      }
      assert.fail(`etcd did not log: ${text}`);
    } finally {
      child.kill('SIGKILL');
      await exited;
    }
  }

  #etcdCommand(): string[] {
    const { file, args } = program(this.version, 'etcd');
    const { NAME, DATA_DIR, PEER_URL, ETCDCTL_ENDPOINTS } = this.variables;
    return [
      file,
      ...args,
      `--name=${NAME}`,
      `--data-dir=${DATA_DIR}`,
      `--listen-peer-urls=${PEER_URL}`,
      `--listen-client-urls=${ETCDCTL_ENDPOINTS}`,
      `--advertise-client-urls=${ETCDCTL_ENDPOINTS}`,
    ];
  }

  /** Runs a script with bash, which stops at the first failing command. */
  async shell(script: string, input = ''): Promise<{ code: number | null; output: string }> {
    const [file, ...args] = [
      ...this.wrapper,
      'bash',
      '--norc',
      '-euo',
      'pipefail',
      '-c',
      prelude(this.home) + script,
    ];
    const child = spawn(file, args, {
      env: toolEnvironment(this.variables),
      stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
      timeout: LIMIT_MS,
    });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    child.stdin.on('error', () => {}).end(input);
    const control = child.stdio[3] as Duplex;
    createInterface(control)
      .on('error', () => {})
      .on('line', (request) => {
        this.#systemctl(request).then(
          () => control.write('0\n'),
          (error: unknown) => {
            output += `${String(error)}\n`;
            control.write('1\n');
          },
        );
      });
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, output };
  }

  async #systemctl(request: string): Promise<void> {
    if (request === 'daemon-reload') return;
    if (request === 'start etcd') return await this.start();
    assert.equal(request, 'stop etcd');
    await this.server?.stop();
  }
}

const commandLine = (words: readonly string[]): string => words.map(shellQuote).join(' ');

/** Returns the shell functions that stand in for a host's programs, and the functions of hosts.md for systemd. */
function prelude(home: string): string {
  const { file } = program('3.6', 'etcdctl');
  const page = readFileSync(join(RUNBOOKS, 'hosts.md'), 'utf8');
  const systemd = page.split('\n## systemd\n')[1]!;
  return [
    `cd ${shellQuote(home)}`,
    // The default limits are too short for a busy machine. A later flag overrides them.
    'etcdkit() { if [ "$1" = ctl ]; then shift; set -- ctl --dial-timeout=60s --command-timeout=60s "$@"; fi',
    '  if [ "$1" = doctor ]; then set -- "$@" --root .; fi',
    `  ${commandLine([process.execPath, join(projectRoot(), 'bin', 'etcdkit.js')])} "$@"; }`,
    `etcdctl() { ${shellQuote(file)} etcdctl --dial-timeout=60s --command-timeout=60s "$@"; }`,
    `etcdutl() { ${shellQuote(file)} etcdutl "$@"; }`,
    'systemctl() { echo "$*" >&3; read -r code <&3; return "$code"; }',
    // A path on another host lies in the home of that host.
    'remote() { case $1 in *:*) echo "../${1%%:*}${1#*:"$PWD"}" ;; *) echo "$1" ;; esac; }',
    'scp() { cp -L "$1" "$(remote "$2")" "$(remote "$3")"; }',
    // The real command would wait for the writes of all other tests.
    'sync() { :; }',
    'kubectl() { [ "$1 $2 $3 $5" = "apply --server-side --field-manager -f" ] && cat "$6"/*.yaml > applied.yaml; }',
    ...page.match(/^(?:put_aside|\w+_members?)\(\) \{$.*?^\}$/gms)!,
    ...systemd.match(/^\w+_etcd\(\).*$/gm)!,
    '',
  ].join('\n');
}

/** Returns the hosts of a new cluster. Their servers are not started. */
export async function newHosts(root: string, names: readonly string[]): Promise<Host[]> {
  const cluster = new Map<string, Ports>();
  for (const name of names) cluster.set(name, await freeMemberPorts());
  return [...cluster].map(([name, ports]) => new Host(root, name, ports, cluster));
}

/** A runbook, with a record of the blocks that ran and the symptoms that appeared. */
export class Runbook {
  /** Shell blocks, named by step and position: `2a` is the first block of step 2. */
  readonly #blocks = new Map<string, string>();
  readonly #unused: Set<string>;
  #symptoms: string[];

  constructor(name: string) {
    const text = readFileSync(join(RUNBOOKS, `${name}.md`), 'utf8');
    for (const section of text.split(/^#+ /m).filter((each) => /^\d/.test(each))) {
      for (const [i, [, script]] of [...section.matchAll(/^```sh\n(.*?)^```$/gms)].entries())
        this.#blocks.set(`${Number.parseInt(section)}${String.fromCharCode(97 + i)}`, script!);
    }
    this.#unused = new Set(this.#blocks.keys());
    this.#symptoms = /^```text\n(.*?)\n```$/ms.exec(text)?.[1]!.split('\n') ?? [];
  }

  /** Records the symptoms that occur in the output of etcd or its tools. Fails if there is none. */
  observe(output: string): void {
    const left = this.#symptoms.filter((symptom) => !output.includes(symptom));
    assert.notDeepEqual(left, this.#symptoms, `none of ${left.join('; ')} in:\n${output.slice(-4000)}`);
    this.#symptoms = left;
  }

  /** Returns the script of a block. */
  read(name: string): string {
    const script = this.#blocks.get(name);
    assert.ok(script, `there is no block ${name}`);
    this.#unused.delete(name);
    return script;
  }

  /** Runs blocks in one shell on each host, on all hosts at once. The shell must exit with `code`. */
  async run(
    names: string,
    hosts: readonly Host[],
    { code = 0, input = '', edit = (script: string): string => script } = {},
  ): Promise<void> {
    const scripts = names.split(' ').map((name) => this.read(name));
    // The blocks share their variables. `set -e` ignores a failure in an && list, so each line is checked.
    const script = edit(scripts.join('')).replaceAll(/^(?!#).* && .*$/gm, '$& || exit');
    for (const result of await Promise.all(hosts.map((host) => host.shell(script, input))))
      assert.equal(result.code, code, `${script}\n${result.output}`);
  }

  assertCovered(): void {
    assert.deepEqual({ blocks: [...this.#unused], symptoms: this.#symptoms }, { blocks: [], symptoms: [] });
  }
}

/** The steps that the runbooks share. */
export const BY_HAND = new Runbook('hosts');

/** Runs a block of a runbook after the step that finds the newest member. */
export function editNewest(book: Runbook, block: string, host: Host, input = ''): Promise<void> {
  return book.run(block, [host], { input, edit: (script) => BY_HAND.read('2a') + script });
}

/** Runs a real kube-apiserver and its clients from conda-forge, on 127.0.0.1. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { shellQuote } from '../../src/base/text/shell.ts';
import { projectRoot } from '../support/project.ts';
import { HANG_MS } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { cacheFolder, skipReason } from './cache.ts';
import { freePorts } from './server.ts';
import { toolEnvironment, type ToolResult } from './tools.ts';

const VERSION = '1.34';
const PACKAGES = [`kubernetes-server=${VERSION}`, `kubernetes-client=${VERSION}`, 'kubernetes-helm', 'k9s'];
const PREFIX = join(cacheFolder(), `kubernetes-${VERSION}`);
const PROGRAMS = join(PREFIX, 'bin');
const LOCK = `${PREFIX}.lock`;

export const TOKEN = 'test-token';

const canInstall = existsSync(PROGRAMS) || spawnSync('micromamba', ['--version']).status === 0;

export const skipWithoutKubernetes = skipReason('3.6') || (!canInstall && 'needs micromamba');

/** Installs the programs unless they exist. The lock makes a second test process wait for the first. */
function install(): void {
  const script = '[ -x "$0/bin/k9s" ] || micromamba create -y -q -p "$0" -c conda-forge "$@"';
  execFileSync('flock', [LOCK, 'sh', '-c', script, PREFIX, ...PACKAGES]);
}

/** An API server. Disposing of it kills its processes. */
export class ControlPlane implements Disposable {
  readonly port: number;
  /** Working directory and home of the programs. */
  readonly home: string;
  readonly #children: ChildProcess[] = [];

  private constructor(home: string, port: number) {
    this.home = home;
    this.port = port;
  }

  /** Starts the API server with further flags, and waits until it is ready. */
  static async start(
    home: string,
    endpoints: readonly string[],
    flags: Readonly<Record<string, string>> = {},
  ): Promise<ControlPlane> {
    install();
    const plane = new ControlPlane(home, (await freePorts(1))[0]!);
    plane.#writeCredentials();
    const server = plane.#spawn('kube-apiserver', {
      'etcd-servers': endpoints.join(','),
      'bind-address': '127.0.0.1',
      'advertise-address': '192.0.2.1',
      'secure-port': String(plane.port),
      'cert-dir': 'certificates',
      'token-auth-file': 'tokens.csv',
      'service-account-issuer': 'https://test',
      'service-account-key-file': 'key.pem',
      'service-account-signing-key-file': 'key.pem',
      'service-cluster-ip-range': '10.96.0.0/16',
      ...flags,
    });
    await until(async () => {
      assert.equal(server.exitCode, null, 'kube-apiserver has exited');
      return (await plane.shell('kubectl get --raw /readyz')).code === 0;
    }, 200);
    return plane;
  }

  /** Starts kube-controller-manager, which finishes the deletion of a namespace, among other things. */
  startControllers(): void {
    this.#spawn('kube-controller-manager', {
      kubeconfig: 'kubeconfig',
      'secure-port': '0',
      'leader-elect': 'false',
      'root-ca-file': 'certificates/apiserver.crt',
      'service-account-private-key-file': 'key.pem',
    });
  }

  /** Runs a script with bash, which stops at the first failure. It can call etcdkit, kubectl, helm and k9s. */
  shell(script: string): Promise<ToolResult> {
    const etcdkit = [process.execPath, join(projectRoot(), 'bin', 'etcdkit.js')].map(shellQuote).join(' ');
    const env = toolEnvironment({
      PATH: PROGRAMS + delimiter + process.env['PATH'],
      HOME: this.home,
      KUBECONFIG: join(this.home, 'kubeconfig'),
    });
    const args = ['--norc', '-eo', 'pipefail', '-c', `etcdkit() { ${etcdkit} "$@"; }\n${script}`];
    const options = { cwd: this.home, env, timeout: HANG_MS, maxBuffer: 1 << 26 };
    return new Promise((resolve) => {
      const child = execFile('bash', args, options, (_, stdout, stderr) =>
        resolve({ code: child.exitCode ?? -1, stdout, stderr }),
      );
    });
  }

  [Symbol.dispose](): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }

  #writeCredentials(): void {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const cluster = { server: `https://127.0.0.1:${this.port}`, 'insecure-skip-tls-verify': true };
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: TOKEN } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(join(this.home, 'key.pem'), privateKey.export({ type: 'sec1', format: 'pem' }));
    writeFileSync(join(this.home, 'tokens.csv'), `${TOKEN},admin,1,system:masters\n`);
    writeFileSync(join(this.home, 'kubeconfig'), JSON.stringify(kubeconfig), { mode: 0o600 });
  }

  #spawn(program: string, flags: Readonly<Record<string, string>>): ChildProcess {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const child = spawn(join(PROGRAMS, program), args, { cwd: this.home, stdio: 'ignore' });
    this.#children.push(child);
    return child;
  }
}

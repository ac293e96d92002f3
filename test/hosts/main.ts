/** The command line of `npm run test:hosts [-- WORD…]`. It builds the hosts, and runs scenarios on them. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import type { Installation } from './cluster.ts';
import { killScripts, runScriptAloud, scriptPath } from './host.ts';
import { declareTest, nameOf, type Scenario } from './scenario.ts';
import { COMPOSE_SCENARIOS } from './scenarios/compose.ts';
import { KUBEADM_SCENARIOS } from './scenarios/kubeadm.ts';
import { SYSTEMD_SCENARIOS } from './scenarios/systemd.ts';

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;
const EXIT_INTERRUPTED = 130;

const SCENARIOS = { systemd: SYSTEMD_SCENARIOS, kubeadm: KUBEADM_SCENARIOS, compose: COMPOSE_SCENARIOS };
const INSTALLATIONS = Object.keys(SCENARIOS) as Installation[];

type Test = [Installation, Scenario];

function fail(message: string, exitCode: number): never {
  process.stderr.write(`${message}\n`);
  process.exit(exitCode);
}

function testsOf(installations: readonly Installation[]): Test[] {
  return installations.flatMap((installation) =>
    SCENARIOS[installation].map((scenario): Test => [installation, scenario]),
  );
}

/** Returns the selected tests. Each word is an installation or a part of a name. Exits if a word selects nothing. */
function select(words: readonly string[]): Test[] {
  const installations = INSTALLATIONS.filter((installation) => words.includes(installation));
  const parts = words.filter((word) => !Object.hasOwn(SCENARIOS, word));
  const tests = testsOf(installations.length > 0 ? installations : INSTALLATIONS);
  const names = tests.map((test) => nameOf(...test));
  const unused = parts.find((part) => !names.some((name) => name.includes(part)));
  if (unused) fail(`no scenario matches ${unused}; these exist:\n  ${names.join('\n  ')}`, EXIT_USAGE);
  if (parts.length === 0) return tests;
  return tests.filter((test) => parts.some((part) => nameOf(...test).includes(part)));
}

/** Returns the work directory of the rig. Exits if this user cannot run one. */
function workDirectory(): string {
  const args = ['-c', 'source "$0" && printf %s "$WORK"', scriptPath('settings.sh')];
  const { status, stdout, stderr } = spawnSync('bash', args, { encoding: 'utf8' });
  return status === 0 ? stdout : fail(stderr.trim(), EXIT_USAGE);
}

/** Locks the rig until this process exits, so that a second run does not remove its hosts. */
function lockRig(): void {
  const directory = workDirectory();
  mkdirSync(directory, { recursive: true });
  const fd = openSync(join(directory, 'lock'), 'w');
  const { status } = spawnSync('flock', ['--nonblock', '3'], { stdio: ['ignore', 'ignore', 'inherit', fd] });
  if (status !== 0) fail(`another run uses ${directory}; set ETCDKIT_HOSTS_TAG to another name`, EXIT_USAGE);
}

/** Removes all hosts. The script has a process group of its own, so a second Ctrl-C does not end it. */
function removeHosts(): void {
  const { status } = spawnSync('setsid', ['--wait', scriptPath('host.sh'), 'clean'], { stdio: 'inherit' });
  if (status !== 0) process.exitCode = EXIT_FAILED;
}

function cleanUpAtExit(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => process.exit(EXIT_INTERRUPTED));
  process.on('exit', () => {
    killScripts();
    if (!process.env['ETCDKIT_HOSTS_KEEP']) removeHosts();
  });
}

const selected = select(process.argv.slice(2));
lockRig();
cleanUpAtExit();
// A run that was killed has left its hosts.
removeHosts();
if (!(await runScriptAloud('build.sh'))) fail('cannot build the hosts', EXIT_FAILED);
for (const test of selected) declareTest(...test);

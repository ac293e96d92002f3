/**
 * Builds the real etcd programs into the cache: `node dist/test/oracle/build.js [3.4|3.5|3.6|3.7|tools…]`. 3.5 to 3.7
 * are built from the Go modules in this folder, and 3.4 is unpacked from the distribution's packages. Up-to-date builds
 * are skipped. If a build fails, it prints a warning and exits with 1, unless `ETCDKIT_ORACLE=optional`.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HANG_MS } from '../support/tier.ts';
import {
  absence,
  cacheFolder,
  expectedStamp,
  isOptional,
  OracleError,
  program,
  sourceFolder,
  VERSIONS,
} from './cache.ts';
import type { Build } from './cache.ts';
import { unpackDebian } from './debian.ts';

const say = (text: string): void => void process.stderr.write(`[oracle] ${text}\n`);

function shout(lines: readonly string[]): void {
  const bar = '!'.repeat(78);
  process.stderr.write([bar, ...lines.map((line) => `!! ${line}`), bar, ''].join('\n'));
}

/** Runs a command and returns its stdout. Throws with its output if it fails. */
function run(file: string, args: readonly string[], cwd: string): string {
  const env = { ...process.env, GOWORK: 'off', GOFLAGS: `${process.env['GOFLAGS'] ?? ''} -p=2`.trim() };
  const result = spawnSync(file, args, { cwd, env, encoding: 'utf8', timeout: HANG_MS });
  if (result.error) throw new OracleError(`${file}: ${result.error.message}`, { cause: result.error });
  if (result.status === 0) return result.stdout;
  const said = `${result.stdout}${result.stderr}`.trim().slice(-3000);
  throw new OracleError(`${file} ${args.join(' ')}: exit code ${result.status}\n${said}`);
}

/** Empties a build's folder. The stamp is removed first, so that an interrupted build counts as missing. */
function emptyFolder(version: Build): string {
  const folder = join(cacheFolder(), version);
  rmSync(join(folder, 'stamp'), { force: true });
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  return folder;
}

function writeStamp(version: Build): void {
  const file = join(cacheFolder(), version, 'stamp');
  writeFileSync(`${file}.new`, expectedStamp(version));
  renameSync(`${file}.new`, file);
}

function buildFromModules(version: Build): void {
  const folder = emptyFolder(version);
  // The tools are separate programs, listed in go.mod.
  const [target, what] = version === 'tools' ? [`${folder}/`, 'tool'] : [join(folder, 'oracle'), '.'];
  const args = [
    'build',
    '-trimpath',
    '-buildvcs=false',
    '-mod=readonly',
    '-gcflags=all=-dwarf=false',
    '-ldflags=-s -w',
    '-o',
    target,
    what,
  ];
  run('go', args, sourceFolder(version));
  writeStamp(version);
}

/** Throws if the distribution has no etcd 3.4. Newer distributions ship later releases. */
function unpackPackages(): void {
  const folder = emptyFolder('3.4');
  unpackDebian(folder, ['etcd-server', 'etcd-client']);
  const answer = run(join(folder, 'usr', 'bin', 'etcd'), ['--version'], folder);
  if (!answer.startsWith('etcd Version: 3.4.')) {
    throw new OracleError(`the packages hold another version: ${answer.split('\n')[0]}`);
  }
  writeStamp('3.4');
}

/** Runs one build unless it is up to date, and returns the error message, if any. */
function provide(version: Build): string | undefined {
  if (absence(version) === undefined) {
    say(`etcd ${version}: up to date`);
    return undefined;
  }
  const start = Date.now();
  try {
    if (version === '3.4') unpackPackages();
    else buildFromModules(version);
    say(`${nameOf(version)}: ready after ${((Date.now() - start) / 1000).toFixed(1)} s`);
    return undefined;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    const folder = emptyFolder(version);
    writeFileSync(join(folder, 'absent'), `${why.split('\n')[0]}\n`);
    return why;
  }
}

/** Returns the version that the program reports, which also shows that it runs. */
function nameOf(version: Build): string {
  if (version === 'tools') return "etcd's tools for its files";
  const { file, args } = program(version, 'etcd');
  return run(file, [...args, '--version'], cacheFolder()).split('\n')[0]!;
}

function main(): number {
  const all: readonly Build[] = [...VERSIONS, 'tools'];
  const names = process.argv.slice(2);
  const builds = all.filter((build) => names.length === 0 || names.includes(build));
  mkdirSync(cacheFolder(), { recursive: true });
  const failed = builds.filter((version) => {
    const why = provide(version);
    const requirement = version === '3.4' ? 'the packages of Debian 12' : 'Go 1.27';
    if (why !== undefined) shout([`etcd ${version} did not build. It needs ${requirement}.`, why]);
    return why !== undefined;
  });
  if (failed.length === 0 || isOptional()) return 0;
  say('to skip the tests that need these programs, set ETCDKIT_ORACLE=optional');
  return 1;
}

process.exitCode = main();

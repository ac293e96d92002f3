// Another user of the host can connect to no socket of the server of `drill`, or of `serve` of a backup.
// @needs etcd
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { test, type TestContext } from 'node:test';
import { drill } from '../../src/commands/drill/drill.ts';
import { plainContext } from '../../src/context.ts';
import { serve } from '../../src/index.ts';
import { BIN } from '../cli/program.ts';
import { asNobody } from '../support/as-nobody.ts';
import { runCommand, withVariables } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { NEEDS_ROOT, needsLinux } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { BUILT_VERSIONS, program, skipReason, type Version, VERSIONS } from './cache.ts';
import { etcdctl, succeeded } from './tools.ts';

const skip = NEEDS_ROOT.skip || needsLinux().skip;
const backupFor = (version: Version): string => fixture(`snap/snap-${version}.db`);

/** Sets a TMPDIR that every user can enter, and a umask that protects nothing. */
function useOpenTmpdir(t: TestContext): string {
  const TMPDIR = mkdtempSync('/tmp/open-');
  chmodSync(TMPDIR, 0o1777);
  const variables = withVariables({ TMPDIR });
  const umask = process.umask(0);
  t.after(() => {
    process.umask(umask);
    variables[Symbol.dispose]();
    rmSync(TMPDIR, { recursive: true });
  });
  return TMPDIR;
}

function readLinkIfOpen(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}

/** Returns the paths on which a process listens. Fails if it has a port or an abstract socket. */
function listSockets(pid: number): string[] {
  const open = readdirSync(`/proc/${pid}/fd`).map((fd) => readLinkIfOpen(`/proc/${pid}/fd/${fd}`));
  const ownRows = (table: string, inodeColumn: number): string[][] =>
    readFileSync(`/proc/${pid}/net/${table}`, 'utf8')
      .split('\n')
      .map((line) => line.trim().split(/ +/))
      .filter((row) => open.includes(`socket:[${row[inodeColumn]}]`));
  const tcpTables = readdirSync(`/proc/${pid}/net`).filter((name) => /^tcp6?$/.test(name));
  const ports = tcpTables.flatMap((table) => ownRows(table, 9)).filter((row) => row[3] === '0A');
  assert.deepEqual(ports, []);
  const names = ownRows('unix', 6)
    .filter((row) => row[3] === '00010000')
    .map((row) => row[7]!);
  assert.doesNotMatch(names.join('\n'), /^@/m);
  assert.notEqual(names.length, 0);
  return names.map((name) => resolve(readlinkSync(`/proc/${pid}/cwd`), name));
}

/** Connects to each socket of a process as this user and as another. All attempts are made before it returns. */
function assertPrivate(pid: number): Promise<unknown> {
  const attempts = listSockets(pid).flatMap((path) => {
    const [own, foreign] = [connect(path), asNobody(() => connect(path))];
    return [
      once(own, 'connect').finally(() => own.destroy()),
      assert.rejects(once(foreign, 'connect'), { code: 'EACCES' }).finally(() => foreign.destroy()),
    ];
  });
  return Promise.all(attempts);
}

function findServerPid(): number {
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim().split(' ');
  return Number(
    children.find((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('--name=drill')),
  );
}

function writeLauncher(t: TestContext, version: Version): string {
  const { file, args } = program(version, 'etcd');
  const path = join(scratch(t), 'etcd');
  writeFileSync(path, `#!/bin/sh\nexec ${[file, ...args].join(' ')} "$@"\n`, { mode: 0o755 });
  return path;
}

for (const version of [undefined, ...VERSIONS]) {
  const options = { skip: skip || (version !== undefined && skipReason(version)) };
  test(
    `drill admits no other user to ${version ? `etcd ${version}` : 'the bundled server'}`,
    options,
    async (t) => {
      const etcd = version && writeLauncher(t, version);
      const temporary = useOpenTmpdir(t);
      const checks: Array<Promise<unknown>> = [];
      const progress = (phase: string) => {
        if (phase === 'reading the keys') checks.push(assertPrivate(findServerPid()));
        return () => {};
      };
      const { keyCount } = await drill(
        backupFor(version ?? '3.6'),
        { etcd },
        { ...plainContext(), progress },
      );
      assert.ok(keyCount > 0);
      assert.equal((await Promise.all(checks)).length, 1);
      assert.deepEqual(readdirSync(temporary), []);
    },
  );
}

test(
  'serve admits no other user to a backup, and prints the endpoint for every etcdctl',
  { skip },
  async (t) => {
    const temporary = useOpenTmpdir(t);
    const args = [BIN, 'serve', backupFor('3.6'), '--insecure-skip-auth', '--log-level=error'];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    t.after(() => child.kill('SIGKILL'));
    let endpoint = '';
    for await (const line of createInterface(child.stdout)) {
      endpoint = /--endpoints (\S+)/.exec(line)?.[1] ?? '';
      if (endpoint !== '') break;
    }
    await assertPrivate(child.pid!);
    const listing = ['get', '', '--prefix', '--keys-only'];
    const { stdout } = await runCommand(['ctl', '--endpoints', endpoint, ...listing]);
    assert.notEqual(stdout, '');
    for (const version of BUILT_VERSIONS.filter((built) => !skipReason(built)))
      assert.equal((await succeeded(etcdctl(version, listing, { endpoint }))).stdout.length > 0, true);
    child.kill();
    assert.deepEqual(await once(child, 'exit'), [0, null]);
    assert.deepEqual(readdirSync(temporary), []);
  },
);

test('the function serve uses a private socket for a backup, and removes it', { skip }, async (t) => {
  const temporary = useOpenTmpdir(t);
  await assert.rejects(serve({ snapshot: join(temporary, 'absent.db') }), { code: 'io.not-found' });
  await using server = await serve({ snapshot: backupFor('3.6') });
  assert.deepEqual(
    server.urls,
    listSockets(process.pid).map((path) => `unix://${path}`),
  );
  await assertPrivate(process.pid);
  await server.stop();
  assert.deepEqual(readdirSync(temporary), []);
});

test('drill and serve refuse a TMPDIR that is too long for a socket', async (t) => {
  const TMPDIR = join(scratch(t), 'é'.repeat(30));
  mkdirSync(TMPDIR);
  for (const command of ['drill', 'serve']) {
    const { exitCode, stderr } = await runCommand([command, backupFor('3.6')], { environment: { TMPDIR } });
    assert.match(stderr, /the limit is 100\n.*set TMPDIR/);
    assert.deepEqual([exitCode, readdirSync(TMPDIR)], [4, []]);
  }
});

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, test, type TestContext } from 'node:test';
import { readFixture } from '../../support/fixtures.ts';
import { needsLinux } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';
import { BIN } from '../../cli/program.ts';

const moduleOf = (path: string): string =>
  JSON.stringify(new URL(`../../../src/${path}`, import.meta.url).href);

/** Writes `plan.mjs`, a command with the context and the confirmation of the `member` commands. Returns its directory. */
function writeProgram(t: TestContext, body: string): string {
  const directory = scratch(t);
  const source = `
    import { once } from 'node:events';
    import { openDialogue } from ${moduleOf('commands/member/plan-command.js')};
    import { carryOut } from ${moduleOf('commands/member/local-member.js')};
    import { makeContext } from ${moduleOf('ui/process-context.js')};
    import { writeError, writeReport } from ${moduleOf('ui/output.js')};
    import { inspectVolumes } from ${moduleOf('host/docker.js')};
    import { runServiceCommands } from ${moduleOf('host/service.js')};
    const context = makeContext({ flags: {}, style: {}, caller: '' });
    async function confirm(yes) {
      const dialogue = await openDialogue({ flags: { yes }, context: () => context }, () => 'plan');
      const plan = () => ({ steps: [{}] });
      await carryOut({ lock() {}, plan, run: plan }, { yes, ...dialogue }, context);
    }
    async function awaitHangup() {
      const timer = setInterval(() => {}, 1000);
      const hangup = once(process, 'SIGHUP');
      writeReport('waiting');
      await hangup;
      clearInterval(timer);
    }
    ${body}
    process.exitCode = context.signal.aborted ? 130 : 0;`;
  writeFileSync(join(directory, 'plan.mjs'), source);
  return directory;
}

/** Starts the program as the leader of a process group, with pipes as its outputs. */
function startInGroup(directory: string) {
  const env = { ...process.env, PATH: `${directory}:${process.env['PATH']}` };
  return spawn(process.execPath, ['plan.mjs'], { cwd: directory, env, detached: true });
}

describe('on a terminal that is lost', needsLinux('script'), () => {
  /** Runs the program on a terminal, and closes that when the program waits for it. Returns the exit code. */
  async function loseTerminal(t: TestContext, body: string, keys = ''): Promise<number> {
    const directory = writeProgram(t, body);
    // The hangup ends the outer shell, and the kernel then sends it to the other processes.
    const session = `sh -c 'trap : HUP; "$NODE" plan.mjs; echo $? >status'; exit`;
    const terminal = spawn('script', ['--quiet', '--command', session, '/dev/null'], {
      cwd: directory,
      env: { ...process.env, SHELL: '/bin/sh', NODE: process.execPath },
    });
    let screen = '';
    terminal.stdout.on('data', (chunk: Buffer) => (screen += chunk.toString()));
    terminal.stdin.write(keys);
    const path = join(directory, 'status');
    const readStatus = (): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');
    await until(() => screen.includes('waiting') || readStatus() !== '');
    terminal.kill('SIGKILL');
    assert.match(screen, /waiting/);
    await until(() => readStatus() !== '');
    return Number(readStatus());
  }

  const FINISH = `await awaitHangup(); writeError('step'); writeReport('result');`;

  test('interrupts a command without a confirmed plan', async (t) => {
    assert.equal(await loseTerminal(t, 'await awaitHangup();'), 130);
  });

  test('finishes a plan that an answer has confirmed', async (t) => {
    assert.equal(await loseTerminal(t, `await confirm(false); ${FINISH}`, 'y\n'), 0);
  });

  test('finishes a plan that --yes has confirmed', async (t) => {
    assert.equal(await loseTerminal(t, `await confirm(true); ${FINISH}`), 0);
  });
});

test('finishes a plan whose pipes are closed, and whose process group gets a hangup', async (t) => {
  const directory = writeProgram(
    t,
    `await confirm(true);
    await awaitHangup();
    writeError('step');
    await runServiceCommands(["echo begun >>log; sh -c 'kill -HUP 0; echo ended >>log'"]);
    writeReport('result');`,
  );
  const child = startInGroup(directory);
  await once(child.stdout, 'data');
  child.stdout.destroy();
  child.stderr.destroy();
  child.kill('SIGHUP');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
  assert.equal(readFileSync(join(directory, 'log'), 'utf8'), 'begun\nended\n');
});

test('runs each service command once, also if a hangup arrives while its shell starts', async (t) => {
  const count = 200;
  const directory = writeProgram(
    t,
    `const timer = setInterval(() => process.kill(0, 'SIGHUP'), 3);
    await runServiceCommands(Array(${count}).fill('printf x >>log'));
    clearInterval(timer);`,
  );
  assert.deepEqual(await once(startInGroup(directory), 'exit'), [0, null]);
  assert.equal(readFileSync(join(directory, 'log'), 'utf8').length, count);
});

test('ends a service command of a confirmed plan at Ctrl-C', async (t) => {
  const directory = writeProgram(
    t,
    `await confirm(true);
    await runServiceCommands(['kill -INT 0; echo ended >log']).catch(() => {});
    while (!context.signal.aborted) await new Promise(setImmediate);`,
  );
  assert.deepEqual(await once(startInGroup(directory), 'exit'), [130, null]);
  assert.ok(!existsSync(join(directory, 'log')));
});

test('asks Docker again if a hangup has ended the question', async (t) => {
  const directory = writeProgram(t, `writeReport(inspectVolumes('docker', ['data'])[0].Name);`);
  const docker = `#!/bin/sh
    [ -e asked ] || { : >asked; kill -HUP 0; }
    echo '[{"Name": "data"}]'`;
  writeFileSync(join(directory, 'docker'), docker, { mode: 0o755 });
  assert.equal(await text(startInGroup(directory).stdout), 'data');
});

test('ignores a hangup in an offline command whose outputs are not terminals', async (t) => {
  const temporary = scratch(t);
  const backup = readFixture('snap/snap-3.6.db');
  const child = spawn(process.execPath, [BIN, 'verify', '-'], { env: { ...process.env, TMPDIR: temporary } });
  child.stdin.write(backup.subarray(0, -1));
  await until(() => readdirSync(temporary).length > 0);
  child.kill('SIGHUP');
  child.stdin.end(backup.subarray(-1));
  const [report, ending] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  assert.match(report, /GOOD/);
  assert.deepEqual([ending, readdirSync(temporary)], [[0, null], []]);
});

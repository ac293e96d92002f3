// Covers the behaviour that etcdctl 3.6 does not have. `test/oracle/ctl-*.test.ts` compares the rest with it.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';
import { serveAt } from '../../support/served.ts';

let served: Awaited<ReturnType<typeof serveAt>>;

async function run(
  line: string,
  options: { input?: string; programPath?: string; environment?: Record<string, string> } = {},
): Promise<{ exitCode: number; stdout: string; stderr: string }> {
  const environment = {
    ETCDCTL_ENDPOINTS: served.endpoint,
    ETCDCTL_COMMAND_TIMEOUT: '24h',
    ETCDCTL_DIAL_TIMEOUT: '24h',
    ...options.environment,
  };
  const { exitCode, raw, stderr } = await runCommand(line.split(' '), {
    ...options,
    environment,
  });
  return { exitCode, stdout: raw.stdout.toString('latin1'), stderr };
}

describe('ctl', () => {
  after(async () => {
    await served.server.stop(1000);
  });
  const folder = scratch({ after });
  before(async () => {
    served = await serveAt(join(folder, 'member'), { emulate: '3.7' });
  });

  test('runs as etcdctl, and after flags or a prefix of its name', async () => {
    assert.equal((await run('put ctl ct', { programPath: '/usr/bin/etcdctl' })).stdout, 'OK\n');
    for (const line of ['ctl get ctl', 'ct get ctl', '-w simple ctl get ctl'])
      assert.deepEqual(await run(line), { exitCode: 0, stdout: 'ctl\nct\n', stderr: '' });
  });

  test('names a missing login, except as etcdctl', async (t) => {
    const secured = await serveAt(join(folder, 'secured'), { emulate: '3.7' });
    t.after(() => secured.server.stop(1000));
    const environment = { ETCDCTL_ENDPOINTS: secured.endpoint };
    for (const line of ['user add root:secret', 'auth enable']) await run(`ctl ${line}`, { environment });
    for (const line of ['put k v', 'defrag']) {
      assert.match((await run(`ctl ${line}`, { environment })).stderr, /hint: .*ETCDCTL_USER=root/);
      const { stderr } = await run(line, { environment, programPath: '/usr/bin/etcdctl' });
      assert.match(stderr, /user name is empty\)?\n$/);
    }
  });

  test('get --stream prints the same as get', async () => {
    const puts = Array.from({ length: 100 }, (_, at) => `put s/${at} ${at}\n`);
    await run('ctl txn', { input: `\n${puts.join('')}\n\n` });
    assert.equal((await run('ctl get s/ --prefix --stream')).stdout.split('\n').length, 201);
    for (const flags of [
      '-w simple',
      '-w json',
      '-w protobuf',
      '-w fields --limit 70',
      '-w fields --count-only',
      '-w json --rev 1',
      '--rev 999',
    ])
      assert.deepEqual(
        await run(`ctl get s/ --prefix --stream ${flags}`),
        await run(`ctl get s/ --prefix ${flags}`),
      );
  });

  test('the flags of watch -i are the defaults of its lines', async () => {
    const { exitCode, stderr } = await run('ctl watch -i --prefix', {
      input: 'watch a b\nwatch a b --prefix=false\n',
    });
    assert.equal(exitCode, 3);
    assert.match(stderr, /^Invalid command watch a b \(`range_end`[^\n]*\nError: error reading/);
  });

  for (const [command, message] of [
    ['get a', 'context deadline exceeded'],
    ['lease grant 5', 'failed to grant lease (context deadline exceeded)'],
  ])
    test(`names the reason for a missed deadline of ${command}`, async () => {
      let lines: string[] = [];
      // On a busy machine, the deadline can pass before the first attempt has failed.
      for (let timeoutMs = 300; !lines[1] && timeoutMs < 60_000; timeoutMs *= 2) {
        const environment = { ETCDCTL_ENDPOINTS: '127.0.0.1:0', ETCDCTL_COMMAND_TIMEOUT: `${timeoutMs}ms` };
        const { exitCode, stderr } = await run(`ctl ${command}`, { environment });
        assert.equal(exitCode, 1);
        lines = stderr.split('\n');
      }
      assert.equal(lines[0], `Error: ${message}`);
      assert.match(lines[1]!, /^ {2}hint: the last attempt failed: .*127\.0\.0\.1:0/);
    });

  test('rejects invalid environment, unknown commands and malformed comparisons', async () => {
    assert.equal((await run('ctl get a', { environment: { ETCDCTL_DIAL_TIMEOUT: 'soon' } })).exitCode, 1);
    assert.match(
      (await run('ctl wacth a')).stderr,
      /^Error: unknown command "wacth" for "etcdkit ctl"\n.*could be watch/,
    );
    assert.equal((await run('ctl txn', { input: 'mod("a") >= "1"\n\n\n\n' })).exitCode, 3);
    assert.equal((await run('ctl snapshot verify backup.db')).exitCode, 1);
    assert.equal((await run('ctl watch a b c')).exitCode, 128);
  });

  test('--debug hides passwords', async () => {
    const { stderr } = await run('ctl get a --debug --user root:secret --password secret');
    assert.match(stderr, /^ETCDCTL_USER=root:\*\*\*$/m);
    assert.doesNotMatch(stderr, /secret/);
  });

  test('reads the password and then the value from one input', async () => {
    await run('ctl put p --user root', { input: 'secret\nvalue\n' });
    assert.equal((await run('ctl get p')).stdout, 'p\nvalue\n\n');
  });

  test('prints help under the name that it was called by', async () => {
    assert.match((await run('ctl')).stdout, /^etcdkit ctl <command>[^]*etcdkit ctl put +Set the value/);
    assert.match(
      (await run('help ctl get')).stdout,
      /^etcdkit ctl get <key>[^]*--stream[^]*--command-timeout/,
    );
    assert.match((await run('del -h', { programPath: 'etcdctl' })).stdout, /^etcdctl del <key>/);
  });

  test('completes commands, flags and values', async () => {
    const complete = async (line: string, programPath = 'etcdkit'): Promise<string[]> =>
      (await run(`__complete --current=${line}`, { programPath })).stdout.match(/^[^\t\n]+/gm)!;
    assert.match(
      (await run('completion bash', { programPath: 'etcdctl' })).stdout,
      /^complete -F _etcdctl etcdctl$/m,
    );
    assert.deepEqual(await complete('ct'), ['words', 'ctl']);
    assert.deepEqual(await complete('wa ctl'), ['words', 'watch']);
    assert.deepEqual(await complete('--pre get', 'etcdctl'), ['words', '--prefix']);
    assert.deepEqual(await complete('--order=D ctl get'), ['words', '--order=DESCEND']);
    assert.deepEqual(await complete(' ctl --cacert'), ['files']);
  });
});

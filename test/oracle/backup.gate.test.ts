/** The ways in which a backup job could hurt, with real etcd. */
// @needs etcd
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../support/command.ts';
import { needsLinux } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { program, skipReason } from './cache.ts';
import { type EtcdServer, startAlone, startCluster } from './server.ts';
import { etcdctl, succeeded } from './tools.ts';

const skip = skipReason('3.6');
const PAGE_SIZE = 4096;

const ask = async ({ endpoint }: EtcdServer, ...args: string[]): Promise<string> =>
  (await succeeded(etcdctl('3.6', args, { endpoint }))).stdout;

test('ends no member that has a damaged page of old history', { skip }, async (t) => {
  const folder = scratch(t);
  const members = await startCluster(
    '3.6',
    ['a', 'b', 'c'].map((name) => ({ name, dataDir: join(folder, name) })),
  );
  t.after(() => Promise.all(members.map((one) => one.kill())));
  const [a, , c] = members as [EtcdServer, EtcdServer, EtcdServer];
  for (let i = 0; i < 30; i++) await ask(c, 'put', 'k', `old-${i}-${'x'.repeat(900)}`);
  await ask(c, 'defrag');
  const path = join(c.dataDir, 'member/snap/db');
  const page = Math.floor(readFileSync(path).indexOf('old-10-') / PAGE_SIZE);
  await using file = await open(path, 'r+');
  await file.write(Buffer.alloc(PAGE_SIZE), 0, PAGE_SIZE, page * PAGE_SIZE);
  for (const given of [[a], members]) {
    const endpoints = given.map(({ endpoint }) => endpoint).join();
    const { exitCode, stderr } = await runCommand([
      'backup',
      join(folder, 'backups'),
      '--endpoints',
      endpoints,
    ]);
    assert.equal(exitCode, 0, stderr);
    await ask(c, 'put', 'probe', '1');
  }
});

test('keeps and names the last backup from before all keys were deleted', { skip }, async (t) => {
  const server = await startAlone('3.6', { dataDir: scratch(t) });
  t.after(() => server.kill());
  const folder = scratch(t);
  const job = ['backup', folder, '--keep=2', '--endpoints', server.endpoint];
  for (const key of ['/a', '/b', '/c']) await ask(server, 'put', key, 'v');
  await runCommand(job);
  const [full] = readdirSync(folder);
  await ask(server, 'del', '/', '--prefix');
  await ask(server, 'compact', '5', '--physical');
  for (const [index, expected] of [3, 0, 0, 0, 0, 0, 0].entries()) {
    const { exitCode, stderr } = await runCommand(job);
    assert.equal(exitCode, expected, stderr);
    const isNamed = new RegExp(`the key count fell from 3 to 0 \\w+\\s+\\S+${full}`).test(stderr);
    assert.equal(isNamed, index < 3, `the warning lasts until there are three keys again: ${stderr}`);
    await ask(server, 'put', `/new-${index}`, 'v');
  }
  assert.deepEqual([readdirSync(folder)[0], readdirSync(folder).length], [full, 4]);
});

const needsNamespace =
  needsLinux('unshare').skip ||
  (spawnSync('unshare', ['-mn', 'true']).status !== 0 && 'needs the right to mount');

test(
  'refuses the port of a container that leads to another etcd here',
  { skip: skip || needsNamespace },
  async (t) => {
    const other = await startAlone('3.6', { dataDir: scratch(t) });
    t.after(() => other.kill());
    await ask(other, 'put', '/route', '1');
    const { file, args } = program('3.6', 'etcd');
    const flags = [
      `--data-dir=${scratch(t)}`,
      `--listen-client-urls=${other.endpoint}`,
      `--advertise-client-urls=${other.endpoint}`,
      `--listen-peer-urls=${other.peerUrl}`,
    ];
    const container = spawn('unshare', ['-mn', file, ...args, ...flags]);
    t.after(() => container.kill('SIGKILL') && once(container, 'exit'));
    let log = '';
    container.stderr.on('data', (text) => (log += text));
    await until(() => log.includes('ready to serve') || container.exitCode !== null);
    assert.equal(container.exitCode, null, log);

    const folder = scratch(t);
    const select = (pid: number): string[] => ['--root=/', `--installation=/proc/${pid}`];
    for (const command of [
      ['backup', folder],
      ['ctl', '--host', 'del', '/route'],
    ]) {
      const { exitCode, stderr } = await runCommand([...command, ...select(container.pid!)]);
      assert.equal(exitCode, 1, stderr);
      assert.match(stderr, /network of its own, which nsenter[^]*--endpoints/);
    }
    assert.deepEqual([readdirSync(folder), await ask(other, 'get', '/route')], [[], '/route\n1\n']);
    assert.equal((await runCommand(['backup', folder, ...select(other.pid)])).exitCode, 0);
  },
);

/** Runs the commands in the README. `test/release/readme.test.ts` runs those of the installation. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { shellQuote } from '../../src/bytes/text/shell.ts';
import { freePorts } from '../oracle/server.ts';
import { openChannel } from '../support/channel.ts';
import { readFixture } from '../support/fixtures.ts';
import { runGolden } from '../support/golden.ts';
import { hostTree, podManifest } from '../support/host-trees.ts';
import { projectRoot } from '../support/project.ts';
import { README, TRANSCRIPT, USAGE_BLOCKS } from '../support/readme.ts';
import { scratch } from '../support/scratch.ts';
import { readAll, serveAt, serveInChild } from '../support/served.ts';

/** Directory that outlives the server of a test. */
const home = scratch({ after });
const ENDPOINT = '127.0.0.1:2379';
const DEMO = join(projectRoot(), 'demo.mjs');
const [, [ENTER_DEMO] = [], ...EXAMPLES] = USAGE_BLOCKS;

/** Runs a block among the files of `npm start`, and those that the blocks before it have written. */
async function runBlock(t: TestContext, lines: readonly string[]): Promise<void> {
  let script = lines.join('\n');
  if (script.includes(ENDPOINT)) {
    const { server, endpoint } = await serveAt(join(home, 'member'));
    t.after(() => server.stop(1000));
    script = script.replaceAll(ENDPOINT, new URL(endpoint).host);
  }
  const output = await runGolden(['set -e', `cd ${shellQuote(home)}`, ENTER_DEMO, script].join('\n'));
  // The backups differ, and the host of the tests has no etcd.
  assert.ok(output.endsWith(`[exit ${/^etcdkit (?:diff|doctor|member)/.test(script) ? 1 : 0}]`), output);
}

async function runServer(t: TestContext, line: string): Promise<void> {
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, readFixture('snap/snap-3.6.db'));
  const words = line
    .split(' ')
    .slice(2)
    .map((word) => (word === 'backup.db' ? backup : word));
  const urls = ['--listen-client-urls=http://127.0.0.1:0', `--advertise-client-urls=http://${ENDPOINT}`];
  const { child, endpoint, ended } = await serveInChild(t, [...words, ...urls]);
  const channel = await openChannel(endpoint);
  assert.equal((await readAll(channel)).size, 12);
  await channel.close();
  child.kill('SIGTERM');
  await ended;
}

/** Runs a server in the background, and then its clients. The last one is a watch, which does not end. */
async function runClients(t: TestContext, [server = '', ...clients]: readonly string[]): Promise<void> {
  const cwd = scratch(t);
  const bin = join(projectRoot(), 'bin/etcdkit.js');
  const wordsOf = (line: string): string[] => [bin, ...line.replace(/ &$/, '').split(' ').slice(1)];
  const endpoint = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const urls = [`--listen-client-urls=${endpoint}`, `--advertise-client-urls=${endpoint}`];
  const serving = spawn(process.execPath, [...wordsOf(server), ...urls], { cwd, stdio: 'ignore' });
  const ended = once(serving, 'close');
  const env = { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_COMMAND_TIMEOUT: '24h', ETCDCTL_DIAL_TIMEOUT: '24h' };
  let output = '';
  try {
    for (const line of clients) {
      const client = spawn(process.execPath, wordsOf(line), {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      client.stdout.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        if (/PUT\n.*\n.*\n/.test(output)) client.kill('SIGINT');
      });
      await once(client, 'close');
    }
  } finally {
    serving.kill('SIGKILL');
    await ended;
  }
  assert.equal(output, 'OK\ngreeting\nhello\nPUT\ngreeting\nhello\n');
}

test('npm start shows the main commands on two screens, and can be repeated', () => {
  for (let count = 0; count < 2; count++) {
    const output = execFileSync(process.execPath, [DEMO], { cwd: home, encoding: 'utf8' });
    const commands = output.match(/(?<=^\$ etcdkit )\w+/gm)!.join(' ');
    assert.equal(commands, 'verify restore defrag migrate verify recover serve ctl');
    assert.match(output, /^\/registry\/namespaces\/default$/m);
    assert.ok(output.split('\n').length <= 80);
    appendFileSync(join(home, 'demo/notes'), 'kept ');
  }
  assert.equal(readFileSync(join(home, 'demo/notes'), 'utf8'), 'kept kept ');
});

test('npm start fails if a step does', (t) => {
  const cwd = scratch(t);
  writeFileSync(join(cwd, 'flock'), '#!/bin/sh\nexit 70\n', { mode: 0o755 });
  const { status, stderr } = spawnSync(process.execPath, [DEMO], {
    cwd,
    env: { PATH: cwd },
    encoding: 'utf8',
  });
  assert.match(stderr, /npm start failed: etcdkit defrag/);
  assert.equal(status, 1);
});

test('npm start keeps a folder that it has not made', (t) => {
  const cwd = hostTree(t, { 'demo/notes': 'mine' });
  assert.equal(spawnSync(process.execPath, [DEMO], { cwd }).status, 1);
  assert.equal(readFileSync(join(cwd, 'demo/notes'), 'utf8'), 'mine');
});

for (const lines of EXAMPLES) {
  const [first = ''] = lines;
  test(`runs ${lines.join('; ')}`, (t) => {
    if (!first.startsWith('etcdkit serve')) return runBlock(t, lines);
    return lines.length > 1 ? runClients(t, lines) : runServer(t, first);
  });
}

test('the transcript is what the commands print on a host with a zeroed page', async (t) => {
  const args = [
    '--data-dir=/var/lib/etcd',
    '--listen-peer-urls=http://127.0.0.1:0',
    '--listen-client-urls=http://127.0.0.1:0',
    '--advertise-client-urls=http://127.0.0.1:42379',
    '--initial-advertise-peer-urls=http://127.0.0.1:42380',
  ];
  const root = hostTree(t, {
    '/etc/machine-id': 'another',
    '/etc/kubernetes/manifests/etcd.yaml': podManifest({ args }),
  });
  const steps = TRANSCRIPT.split(/^\$ /m)
    .slice(1)
    .map((step) => step.split('\n'));
  const output = await runGolden(
    [
      'mkdir -p var/lib/etcd',
      'tar xzf kubernetes/k8s-small-datadir-3.6.tar.gz -C var/lib/etcd --strip-components=1',
      `mv var ${root}; export ETCDKIT_ROOT=${root}`,
      `dd if=/dev/zero of=${root}/var/lib/etcd/member/snap/db bs=4096 seek=40 count=1 conv=notrunc status=none`,
      ...steps.map(([command]) => command!.replace(' /var', ` ${root}/var`)),
    ].join('\n'),
  );
  const words = (text: string): string => text.replaceAll(root, '').replaceAll(/\s+/g, ' ');
  let at = 0;
  for (const line of steps.flatMap((step) => step.slice(1)).filter((one) => one !== '…' && one !== '```')) {
    at = words(output).indexOf(words(line), at);
    assert.ok(at >= 0, `${line}\nis not in\n${output}`);
  }
  assert.ok(steps.length === 3 && output.endsWith('[exit 0]'), output);
});

test('has at most 200 lines, and commands in blocks and in the table', () => {
  assert.ok(README.trimEnd().split('\n').length <= 200);
  assert.deepEqual(USAGE_BLOCKS[0], ['npm start', 'npm test']);
  assert.ok(USAGE_BLOCKS.length > 15);
});

test('the disaster table is a selection from the full table', () => {
  const rowsOf = (text: string): string[] => /^\| disaster \|.*(?:\n\|.*)*/m.exec(text)![0].split('\n');
  const all = rowsOf(readFileSync(join(projectRoot(), 'docs/recovery/README.md'), 'utf8'));
  const chosen = rowsOf(README);
  assert.ok(chosen.length > 5);
  assert.deepEqual(
    chosen,
    all.filter((row) => chosen.includes(row)),
  );
});

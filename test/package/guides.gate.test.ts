/**
 * Runs the commands of the README and the guides that need no host. `test/release/install.test.ts` runs those of the
 * installation, and `test/hosts` the others.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { after, test, type TestContext } from 'node:test';
import { freePorts } from '../oracle/server.ts';
import { openChannel } from '../support/channel.ts';
import { readFixture } from '../support/fixtures.ts';
import { hostTree } from '../support/host-trees.ts';
import { blocksIn, commandsIn, readPage, SECTIONS, sectionsOf, shownCommandsIn } from '../support/pages.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { readAll, serveAt, serveInChild } from '../support/served.ts';

/** Directory that outlives the server of a test. */
const home = scratch({ after });
const ENDPOINT = '127.0.0.1:2379';
const DEMO = join(projectRoot(), 'scripts/demo.mjs');
const GUIDES = readdirSync(join(projectRoot(), 'docs/guides')).filter((name) => name.endsWith('.md'));
const PAGES = ['README.md', ...GUIDES.map((name) => `docs/guides/${name}`)];
/** The commands of the examples that find a difference or damage. */
const EXIT_CODES = {
  'etcdkit diff': 1,
  'etcdkit doctor': 3,
};

/** Asserts that the output has these lines in this order. `…` stands for any text, and line breaks for any space. */
function assertShows(output: string, shown: readonly string[]): void {
  const words = (text: string): string => text.replaceAll(/\s+/g, ' ').trim();
  let at = 0;
  for (const part of shown.flatMap((line) => line.split('…'))) {
    at = words(output).indexOf(words(part), at);
    assert.ok(at >= 0, `${part}\nis not in\n${output}`);
  }
}

/** Runs a command among the files of `npm start` in `cwd`, and returns its output. */
async function runInDemo(cwd: string, command: string): Promise<string> {
  const script = `exec 2>&1; ${commandsIn('start').at(-1)} && ${command}`;
  const env = { PATH: process.env['PATH'], ETCDKIT_ROOT: '.' };
  const child = spawn('sh', ['-c', script], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const [output] = await Promise.all([readText(child.stdout), once(child, 'close')]);
  const [, exitCode = 0] = Object.entries(EXIT_CODES).find(([start]) => command.startsWith(start)) ?? [];
  assert.equal(child.exitCode, exitCode, `${command}\n${output}`);
  return output;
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
  channel.close();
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
    assert.equal(commands, 'verify restore defrag migrate doctor recover k8s serve ctl');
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

for (const path of PAGES) {
  const commands = shownCommandsIn(readPage(path));
  if (commands.length === 0) continue;
  test(`the examples of ${path} print what they show`, async (t) => {
    const cwd = scratch(t);
    execFileSync('cp', ['-a', join(home, 'demo'), cwd]);
    const { server, endpoint } = await serveAt(join(home, 'member'));
    t.after(() => server.stop(1000));
    const address = `${new URL(endpoint).host} --dial-timeout 24h`;
    for (const { command, shown } of commands)
      assertShows(await runInDemo(cwd, command.replace(ENDPOINT, address)), shown);
  });
}

test('serves a backup as in the guide', (t) => runServer(t, commandsIn('serveBackup')[0]!));

test('serves a directory to the clients of the guide', (t) => runClients(t, commandsIn('serveDirectory')));

test('the picture of the README shows the current output', (t) => {
  const script = join(projectRoot(), 'scripts/picture.mjs');
  const picture = execFileSync(process.execPath, [script], { cwd: scratch(t), encoding: 'utf8' });
  assert.equal(readPage('docs/start.svg'), picture, 'run: node scripts/picture.mjs >docs/start.svg');
});

test('the README begins with the two commands, and has at most 150 lines', () => {
  assert.deepEqual(commandsIn('start').slice(0, 2), ['npm start', 'npm test']);
  assert.ok(readPage('README.md').trimEnd().split('\n').length <= 150);
});

test('the README has the saved keys of the table of disasters', () => {
  const row = /^\| the root page zeroed; database alone .*/m.exec(readPage('docs/design/disasters.md'))![0];
  const [keys, etcdutl, _bbolt, etcdkit] = row.match(/\d+/g)!;
  assert.ok(readPage('README.md').includes(`| ${etcdutl} of ${keys} | ${etcdkit} of ${keys} |`));
});

test('every section with a sh block is known to the tests', () => {
  const known = Object.values(SECTIONS).map((section) => section.join(': '));
  const found = PAGES.flatMap((path) =>
    [...sectionsOf(path)]
      .filter(([, text]) => blocksIn(text, 'sh').length > 0)
      .map(([heading]) => `${path}: ${heading}`),
  );
  assert.deepEqual(
    found.filter((section) => !known.includes(section)),
    [],
  );
});

/** The content of a backup and the passwords of the command line stay with the operator. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand, withVariables } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { serveInChild } from '../support/served.ts';

const BACKUP = fixture('snap/snap-3.6.db');
const LISTEN = '--listen-client-urls=http://127.0.0.1:0';

async function statusOfRange(endpoint: string, headers: Record<string, string>): Promise<number | undefined> {
  const call = request(`${endpoint}/v3/kv/range`, { method: 'POST', headers, agent: false }).end(
    '{"key":"YQ=="}',
  );
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  return response.resume().statusCode;
}

const HEADERS = [
  {},
  { host: 'localhost:1' },
  { origin: 'http://other.example' },
  { origin: 'null' },
  { host: 'other.example' },
];

for (const [flags, expected] of [
  [[], [200, 200, 403, 403, 421]],
  [['--cors=http://other.example'], [200, 200, 200, 403, 421]],
  [
    ['--cors=*', '--host-whitelist=*'],
    [200, 200, 200, 200, 200],
  ],
] as const) {
  test(`serves a backup to web pages only as [${flags.join(' ')}] allows`, async (t) => {
    const served = await serveInChild(t, [BACKUP, LISTEN, ...flags]);
    assert.deepEqual(await Promise.all(HEADERS.map((one) => statusOfRange(served.endpoint, one))), expected);
    assert.match(served.log(), /private socket.*every user of this host can read/);
  });
}

test('removes the decrypted copy of a killed run, and not that of a running one', async (t) => {
  const temporary = scratch(t);
  using _ = withVariables({ TMPDIR: temporary });
  const identity = `--identity=${fixture('wrappers/test-key.txt')}`;
  const { child, ended } = await serveInChild(t, [fixture('wrappers/snap.zst.age'), identity, LISTEN]);
  const list = (): string[] => readdirSync(temporary, { recursive: true, encoding: 'utf8' });
  const before = list();
  assert.ok(before.some((name) => name.includes('/snap')));
  assert.doesNotMatch(before.join(), /\.age/);
  await runCommand(['verify', BACKUP]);
  assert.deepEqual(list(), before);

  child.kill('SIGKILL');
  await ended;
  const ofAnotherContainer = `etcdkit-unpacked-0-${child.pid}-abcdef`;
  mkdirSync(join(temporary, ofAnotherContainer));
  await runCommand(['verify', BACKUP]);
  assert.deepEqual(list(), [ofAnotherContainer]);
});

for (const line of [
  'ctl get a --endpoints http://root:hunter2@127.0.0.1:0',
  'ctl endpoint health -w json --endpoints root:hunter2@127.0.0.1:0',
  'ctl get a -uroot:hunter2',
  'ctl --usr root:hunter2 get a',
  'save x.db --endpoints ftp://root:a/hunter2@h:0',
  'save x.db -password=hunter2',
  'backup b --keep --password=hunter2',
  'ctl get a --endpoints --user=root:hunter2',
  'doctor --peer http://root:hunter2@h',
  'verify https://root:hunter2@h/b.db',
]) {
  test(`does not repeat the password of ${line}`, async (t) => {
    const { exitCode, stdout, stderr } = await runCommand(line.split(' '), { directory: scratch(t) });
    assert.notEqual(exitCode, 0);
    assert.doesNotMatch(stdout + stderr, /hunter2/);
  });
}

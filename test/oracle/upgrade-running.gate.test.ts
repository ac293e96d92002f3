// `upgrade check` reads the pages of a running etcd: in a copy, or else in a backup from that member.
// @needs etcd
import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync, readFileSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type CommandResult, runCommand } from '../support/command.ts';
import { databaseOf } from '../support/migration.ts';
import { scratch } from '../support/scratch.ts';
import { ask, type EtcdServer, skipReason, startAlone } from './etcd.ts';

const PAGE = 4096;
const skip = skipReason('3.6');

/** Starts a member with an old page that it does not read again. */
async function startMember(t: TestContext): Promise<EtcdServer> {
  const args = ['--backend-batch-limit=1'];
  const server = await startAlone('3.6', { dataDir: join(scratch(t), 'data'), unsafeNoFsync: true, args });
  t.after(() => server.kill());
  for (let i = 0; i < 12; i++)
    await ask(server, ['put', `k${i}`, (i === 0 ? 'needle' : '').padEnd(2000, 'x')]);
  return server;
}

function zeroOldPage({ dataDir }: EtcdServer): void {
  const bytes = readFileSync(databaseOf(dataDir));
  const fd = openSync(databaseOf(dataDir), 'r+');
  for (let at = 0; at < bytes.length; at += PAGE)
    if (bytes.subarray(at, at + PAGE).includes('needle')) writeSync(fd, Buffer.alloc(PAGE), 0, PAGE, at);
  closeSync(fd);
}

const growBeyondCopy = ({ dataDir }: EtcdServer): void => truncateSync(databaseOf(dataDir), 2 ** 30 + PAGE);

async function check(t: TestContext, { dataDir }: EtcdServer, ...flags: string[]): Promise<CommandResult> {
  const environment = { ETCDKIT_ROOT: scratch(t), TMPDIR: scratch(t) };
  const result = await runCommand(['upgrade', 'check', dataDir, '--to=3.7', ...flags], { environment });
  assert.deepEqual(readdirSync(environment.TMPDIR), []);
  assert.ok(!result.stdout.includes(environment.TMPDIR));
  return result;
}

function assertVerdict({ exitCode, stdout, stderr }: CommandResult, expected: number, text: RegExp): void {
  assert.equal(exitCode, expected, stdout + stderr);
  assert.match(stdout, text);
}

test('finds a zeroed page in a copy', { skip }, async (t) => {
  const server = await startMember(t);
  assertVerdict(await check(t, server, '--verbose'), 0, /: READY[^]* checked .*integrity/);
  zeroOldPage(server);
  assertVerdict(await check(t, server), 3, /NOT READY[^]*page \d+/);
});

test('finds a zeroed page of a large database in a backup from that member', { skip }, async (t) => {
  const [server, other] = [await startMember(t), await startMember(t)];
  const endpoints = `--endpoints=${other.endpoint},${server.endpoint}`;
  const size = readFileSync(databaseOf(server.dataDir)).length;
  growBeyondCopy(server);
  assertVerdict(await check(t, server, endpoints), 0, /: READY/);
  truncateSync(databaseOf(server.dataDir), size);
  zeroOldPage(server);
  growBeyondCopy(server);
  assertVerdict(await check(t, server, endpoints), 3, /NOT READY[^]*page \d+/);
});

test('is UNCHECKED without a copy and without a backup from that member', { skip }, async (t) => {
  const [server, other] = [await startMember(t), await startMember(t)];
  growBeyondCopy(server);
  assertVerdict(await check(t, server, '--quiet'), 1, /UNCHECKED[^]*--endpoints/);
  assertVerdict(await check(t, server, `--endpoints=${other.endpoint}`), 1, /UNCHECKED[^]*is member/);
  const { stdout } = await check(t, server, '--json');
  const { verdict, notChecked, warnings } = JSON.parse(stdout) as Record<string, string[]>;
  assert.equal(verdict, 'unchecked');
  assert.ok(notChecked!.includes('integrity'));
  assert.match(warnings!.join(), /the pages were not checked/);
});

// The commands read a running etcd: in a copy, or else in a backup from that member.
// @needs etcd
import assert from 'node:assert/strict';
import fs, {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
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
  const args = ['--backend-batch-limit=1', '--compaction-batch-limit=1', '--compaction-sleep-interval=1h'];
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

/** Starts a compaction that never ends, and changes the file whenever a copy has begun. */
async function preventCopy(t: TestContext, server: EtcdServer): Promise<void> {
  await ask(server, ['compact', '12']);
  const database = databaseOf(server.dataDir);
  const write = fs.writeSync;
  t.mock.method(fs, 'writeSync', (...parameters: unknown[]): unknown => {
    if (parameters[4] === 0) truncateSync(database, statSync(database).size + PAGE);
    return Reflect.apply(write, fs, parameters);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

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

test('finds a zeroed page in a backup from that member', { skip }, async (t) => {
  const [server, other] = [await startMember(t), await startMember(t)];
  const endpoints = `--endpoints=${other.endpoint},${server.endpoint}`;
  await preventCopy(t, server);
  assertVerdict(await check(t, server, endpoints), 0, /: READY/);
  zeroOldPage(server);
  assertVerdict(await check(t, server, endpoints), 3, /NOT READY[^]*page \d+/);
});

test('is UNCHECKED without a copy and without a backup from that member', { skip }, async (t) => {
  const [server, other] = [await startMember(t), await startMember(t)];
  await preventCopy(t, server);
  assertVerdict(
    await check(t, server, `--endpoints=${other.endpoint}`),
    1,
    /UNCHECKED[^]*is member[^]*--endpoints/,
  );
  const { stdout } = await check(t, server, '--json');
  const { verdict, notChecked, warnings } = JSON.parse(stdout) as Record<string, string[]>;
  assert.equal(verdict, 'unchecked');
  assert.ok(notChecked!.includes('integrity'));
  assert.match(warnings!.join(), /the pages were not checked/);
});

test('the other commands fetch from the process that has the database', { skip }, async (t) => {
  const [server, other] = [await startMember(t), await startMember(t)];
  await preventCopy(t, server);
  const { dataDir } = server;
  const output = join(scratch(t), 'saved.db');
  const environment = { ETCDKIT_ROOT: '/', ETCDCTL_ENDPOINTS: other.endpoint };
  const read = await runCommand(['kv', 'get', dataDir, 'k0'], { environment });
  assertVerdict(read, 0, /needle/);
  assert.ok(read.stderr.includes(`using ${server.endpoint}`), read.stderr);
  const saved = await runCommand(['save', dataDir, '-o', output], { environment });
  assertVerdict(saved, 0, /revision 13/);
});

test('gives both reasons if neither way works', { skip }, async (t) => {
  const [server, other] = [await startMember(t), await startMember(t)];
  await preventCopy(t, server);
  const environment = { ETCDKIT_ROOT: scratch(t), ETCDCTL_ENDPOINTS: other.endpoint };
  const { exitCode, stderr } = await runCommand(['hashkv', server.dataDir], { environment });
  assert.equal(exitCode, 1);
  assert.match(stderr, /faster than it can be copied, and the member sent no backup: \S+ is member/);
});

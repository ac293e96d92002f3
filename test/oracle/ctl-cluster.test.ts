// Runs `ctl` and etcdctl 3.6 against the same three members: membership, leadership, defragmentation, locks.
// @needs etcd
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../src/client/client.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { program, skipReason, type Version } from './cache.ts';
import { type EtcdServer, freeMemberPorts, peerUrlOf, startCluster, startEtcd } from './server.ts';
import { endAfter } from './subject.ts';
import { toolEnvironment } from './tools.ts';

const TOOLS = ['etcdctl', 'ctl'] as const;
type Tool = (typeof TOOLS)[number];

interface Result {
  code: number | null;
  stdout: string;
  /** The line of stderr that starts with `Error:`. */
  error: string;
}

interface Running {
  result: Promise<Result>;
  /** Waits until stdout or stderr matches. */
  printed(pattern: RegExp): Promise<void>;
  stdout(): string;
  interrupt(): Promise<Result>;
}

interface Site {
  servers: EtcdServer[];
  client: Client;
  start(tool: Tool, line: string | string[]): Running;
  run(tool: Tool, line: string): Promise<Result>;
}

function startTool(t: TestContext, tool: Tool, args: string[], endpoints: string): Running {
  const ours = { file: process.execPath, args: [join(projectRoot(), 'bin/etcdkit.js'), 'ctl'] };
  const { file, args: leading } = tool === 'ctl' ? ours : program('3.6', 'etcdctl');
  const env = toolEnvironment({ ETCDCTL_ENDPOINTS: endpoints, ETCDCTL_COMMAND_TIMEOUT: '30s' });
  const child = spawn(file, [...leading, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  t.after(() => void child.kill('SIGKILL'));
  let [stdout, stderr] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  const result = once(child, 'close').then(([code]) => ({
    code: code as number | null,
    stdout,
    error: /^Error: .*/m.exec(stderr)?.[0] ?? '',
  }));
  return {
    result,
    printed: (pattern) => until(() => pattern.test(stdout + stderr)),
    stdout: () => stdout,
    interrupt() {
      child.kill('SIGINT');
      return result;
    },
  };
}

async function startSite(t: TestContext, version: Version): Promise<Site> {
  const folder = scratch(t);
  // The strict check rejects a change of membership in the first five seconds.
  const args = ['--strict-reconfig-check=false'];
  const servers = await startCluster(
    version,
    ['a', 'b', 'c'].map((name) => ({ name, args, dataDir: join(folder, name) })),
  );
  for (const server of servers) endAfter(t, () => server);
  const endpoints = servers.map(({ endpoint }) => endpoint);
  const client = new Client({ endpoints, callTimeoutMs: 30_000 });
  t.after(() => client.close());
  const start: Site['start'] = (tool, line) =>
    startTool(t, tool, typeof line === 'string' ? line.split(' ') : line, endpoints.join());
  return { servers, client, start, run: (tool, line) => start(tool, line).result };
}

async function assertSame({ run }: Site, line: string, mask = /^$/g): Promise<void> {
  const results = await Promise.all(TOOLS.map((tool) => run(tool, line)));
  const [theirs, ours] = results.map((result) => ({ ...result, stdout: result.stdout.replaceAll(mask, '') }));
  assert.deepEqual(ours, theirs, line);
  assert.equal(ours!.code, 0, line);
}

/** Returns the leader and one follower, once all members agree on them. */
async function rolesOf({
  client,
}: Site): Promise<Record<'leader' | 'follower', { id: string; endpoint: string }>> {
  const read = (): Promise<{ id: string; endpoint: string; leader: string }[]> =>
    Promise.all(
      client.endpoints.map(async (endpoint) => {
        const { header, leader } = await client.at(endpoint).call('Status', {});
        return { id: header!.memberId.toString(16), endpoint, leader: leader.toString(16) };
      }),
    );
  let all = await read();
  await until(async () =>
    (all = await read()).every(({ leader }) => leader !== '0' && leader === all[0]!.leader),
  );
  return {
    leader: all.find(({ id, leader }) => id === leader)!,
    follower: all.find(({ id, leader }) => id !== leader)!,
  };
}

/** Waits until every member has applied all changes, so that it does not matter which one a tool asks. */
async function settle({ client }: Site): Promise<void> {
  for (const endpoint of client.endpoints)
    await client.at(endpoint).call('MemberList', { linearizable: true });
}

async function checkLeadership(site: Site): Promise<void> {
  for (const tool of TOOLS) {
    const { leader, follower } = await rolesOf(site);
    const stdout = `Leadership transferred from ${leader.id} to ${follower.id}\n`;
    assert.deepEqual(
      await site.run(tool, `move-leader ${follower.id}`),
      { code: 0, stdout, error: '' },
      tool,
    );
  }
  // etcdctl would start with the lowest id.
  const { members } = await site.client.call('MemberList', {});
  assert.equal((await site.run('ctl', `move-leader ${members[0]!.id.toString(16)}`)).code, 0);
  const { leader } = await rolesOf(site);
  const { code, stdout } = await site.run('ctl', 'defrag --cluster');
  const order = [...stdout.matchAll(/^Finished defragmenting etcd member\[(.*)\]/gm)].map(([, url]) => url!);
  assert.deepEqual(
    [code, order.toSorted(), order[2]],
    [0, site.client.endpoints.toSorted(), leader.endpoint],
  );
}

/** Adds, updates and removes a learner that never starts. Returns the outputs without its id. */
async function playLearner(site: Site, tool: Tool, format: string): Promise<unknown[]> {
  const run = async (line: string): Promise<Result> => {
    const result = await site.run(tool, `member ${line} -w ${format}`);
    assert.equal(result.code, 0, `${tool} member ${line}: ${result.error}`);
    await settle(site);
    return result;
  };
  // etcd derives the id from the URLs and the current second, and rejects the id of a removed member.
  const fresh = peerUrlOf(await freeMemberPorts());
  const results = [await run(`add d --learner --peer-urls ${fresh},http://127.0.0.1:1`)];
  const { id } = (await site.client.call('MemberList', {})).members.find(({ isLearner }) => isLearner)!;
  const hex = id.toString(16);
  if (tool === 'ctl') await assertSame(site, `member list --hex -w ${format}`, /"member_id":"\w+"/g);
  results.push(await run(`update ${hex} --peer-urls http://127.0.0.1:3`), await run(`remove ${hex}`));
  return results.map(({ stdout }) => {
    const text = stdout.replaceAll(new RegExp(` *${hex}|${fresh}|${id}|"member_id":\\d+`, 'g'), '');
    // Members are sorted by id, and the new id is random.
    return text.split(/[,[\]\n"]|(?=\})/).sort();
  });
}

async function checkMembership(t: TestContext, site: Site, version: Version): Promise<void> {
  for (const format of ['simple', 'json'])
    assert.deepEqual(await playLearner(site, 'ctl', format), await playLearner(site, 'etcdctl', format));
  const ports = await freeMemberPorts();
  const { stdout } = await site.run('ctl', `member add d --learner --peer-urls ${peerUrlOf(ports)}`);
  const [, id = '', cluster, initialCluster] =
    /^Member ([ \w]{16}) added as learner to cluster (.*)\n[^]*INITIAL_CLUSTER="(.*)"/.exec(stdout)!;
  await settle(site);
  const args = ['--initial-cluster-state=existing'];
  const starting = startEtcd(version, {
    name: 'd',
    dataDir: join(scratch(t), 'd'),
    ports,
    initialCluster: initialCluster!,
    args,
  });
  starting.catch(() => {});
  t.after(async () => (await starting).kill());
  let promoted: Result | undefined;
  await until(
    async () =>
      !(promoted = await site.run('ctl', `member promote ${id.trim()}`)).error.includes(
        'in sync with leader',
      ),
  );
  assert.deepEqual(promoted, { code: 0, stdout: `Member ${id} promoted in cluster ${cluster}\n`, error: '' });
  await starting;
  assert.equal((await site.run('ctl', `member remove ${id.trim()}`)).code, 0);
}

async function untilQueued({ client }: Site, name: string, count: number): Promise<void> {
  const range = { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) };
  await until(async () => (await client.call('Range', range)).count === count);
}

async function checkLocks(site: Site): Promise<void> {
  for (const [first, second] of [TOOLS, TOOLS.toReversed()]) {
    const holder = site.start(first!, 'lock l');
    await holder.printed(/^l\//);
    const [waiter, quitter] = [
      site.start(second!, 'lock l echo held'),
      site.start(second!, 'lock l echo held'),
    ];
    await untilQueued(site, 'l', 3);
    assert.deepEqual(await quitter.interrupt(), { code: 1, stdout: '', error: 'Error: context canceled' });
    assert.equal(waiter.stdout(), '');
    assert.equal((await holder.interrupt()).code, 0);
    assert.deepEqual(await waiter.result, { code: 0, stdout: 'held\n', error: '' });
    await untilQueued(site, 'l', 0);
  }
  const holders = [
    ...TOOLS.map((tool) => site.start(tool, `lock ${tool} --ttl 5`)),
    site.start('ctl', ['lock', 'job', '--ttl=5', '--', 'sh', '-c', 'echo $ETCD_LOCK_KEY; exec sleep 100']),
  ];
  for (const holder of holders) {
    await holder.printed(/\/\w+\s/);
    await site.client.call('LeaseRevoke', { id: BigInt(`0x${/\/(\w+)/.exec(holder.stdout())![1]}`) });
  }
  const ended = await holders[2]!.result;
  assert.deepEqual([ended.code, ended.error], [1, 'Error: the lock was lost, so sh was ended']);
  for (const { result } of holders.slice(0, 2)) {
    const { code, error } = await result;
    assert.deepEqual([code, error], [1, 'Error: session expired']);
  }
}

async function checkElection(site: Site): Promise<void> {
  const observers = TOOLS.map((tool) => site.start(tool, 'elect -l e'));
  const seen = (pattern: RegExp): Promise<unknown> =>
    Promise.all(observers.map((each) => each.printed(pattern)));
  const first = site.start('etcdctl', 'elect e first');
  await Promise.all([seen(/first\n/), first.printed(/first\n/)]);
  const second = site.start('ctl', 'elect e second');
  await untilQueued(site, 'e', 2);
  const key = Buffer.from(first.stdout().split('\n')[0]!);
  await site.client.call('Put', { key, value: Buffer.from('changed'), ignoreLease: true });
  await seen(/changed\n/);
  assert.equal(second.stdout(), '');
  await first.interrupt();
  await Promise.all([seen(/second\n/), second.printed(/second\n/)]);
  const [theirs, ours] = await Promise.all(observers.map((each) => each.interrupt()));
  assert.deepEqual(ours, theirs);
  assert.equal((await second.interrupt()).code, 0);
}

for (const version of ['3.5', '3.6', '3.7'] as const) {
  const skip = skipReason('3.6') || skipReason(version);
  test(`ctl matches etcdctl against three members of ${version}`, { skip }, async (t) => {
    const site = await startSite(t, version);
    await t.test('lists every member', async () => {
      await settle(site);
      await assertSame(site, 'member list -w table');
      // The sizes and raft indexes change for a moment after the start.
      for (const format of ['table', 'json', 'fields']) {
        const compare = (): Promise<void> => assertSame(site, `endpoint status --cluster -w ${format}`);
        let comparing = compare();
        for (let retry = 0; retry < 10; retry++) comparing = comparing.catch(() => sleep(500).then(compare));
        await comparing;
      }
      await assertSame(site, 'endpoint hashkv --cluster -w table');
    });
    await t.test('shares locks and elections with etcdctl', async () => {
      await Promise.all([checkLocks(site), checkElection(site)]);
    });
    await t.test('moves the leader, and defragments it last', () => checkLeadership(site));
    await t.test('changes the membership', (sub) => checkMembership(sub, site, version));
  });
}

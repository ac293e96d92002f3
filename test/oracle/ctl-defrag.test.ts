// Runs `ctl defrag --cluster` with `--min-free` and `--dry-run` against three members of real etcd.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../src/format/proto/rpcpb.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { parseTimings } from '../../src/host/doctor/gather/timings.ts';
import { readPage } from '../support/pages.ts';
import { freeMemberPorts, peerUrlOf, skipReason, startCluster } from './etcd.ts';
import { endAfter } from './subject.ts';

const urlsIn = (stdout: string, pattern: RegExp): string[] =>
  [...stdout.matchAll(pattern)].map(([, url]) => url!);
const FINISHED = /^Finished defragmenting etcd member\[(.*)\]/gm;

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(`defragments members of ${version} only when it pays`, { skip: skipReason(version) }, async (t) => {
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
    const defrag = (flags: string) =>
      runCommand(['ctl', 'defrag', '--cluster', `--endpoints=${endpoints.join()}`, ...flags.split(' ')], {
        environment: flags.includes('timeout') ? {} : { ETCDCTL_COMMAND_TIMEOUT: '60s' },
      });
    const statusOf = (endpoint: string) => client.at(endpoint).call('Status', {});
    const largeMembers = async (): Promise<string[]> => {
      const all = await Promise.all(endpoints.map(statusOf));
      return endpoints.filter((_, at) => all[at]!.dbSize > 1e6);
    };
    const memberId = (await statusOf(endpoints[0]!)).header!.memberId;
    const setAlarm = (alarm: number, action: number) => client.call('Alarm', { action, alarm, memberId });

    const key = Buffer.from('k');
    for (let count = 0; count < 8; count++) await client.call('Put', { key, value: Buffer.alloc(500_000) });
    const { header } = await client.call('Put', { key });
    await client.call('Compact', { revision: BigInt(header!.revision), physical: true });
    // Pages become free only after further commits.
    await until(async () => {
      await client.call('Put', { key });
      return (await Promise.all(endpoints.map(statusOf))).every(({ dbSizeInUse }) => dbSizeInUse < 200_000);
    });
    const [small, ...large] = endpoints as [string, ...string[]];
    await client.at(small).call('Defragment', {});

    await t.test('--dry-run prints the sizes and changes nothing', async () => {
      const { exitCode, stdout } = await defrag('--min-free 80 --dry-run');
      assert.equal(exitCode, 0);
      assert.deepEqual(urlsIn(stdout, /\[(.*)\]: [\d.]+ MB, 9\d% free$/gm).sort(), large.toSorted());
      assert.deepEqual(urlsIn(stdout, /\[(.*)\]: \d+ kB, \d+% free, skipped \(below 80%\)$/gm), [small]);
      assert.match(stdout, /\nWould defragment 2 of 3 members\n$/);
      assert.match((await defrag('--dry-run')).stdout, /\nWould defragment 3 of 3 members\n$/);
      assert.deepEqual(await largeMembers(), large);
    });

    await t.test('refuses while CORRUPT is active', async () => {
      await setAlarm(ALARM_TYPE.corrupt, ALARM_ACTION.activate);
      for (const flags of ['--min-free 80', '--dry-run']) {
        const { exitCode, stderr } = await defrag(flags);
        assert.equal(exitCode, 1);
        assert.match(stderr, new RegExp(`CORRUPT is active for member ${memberId.toString(16)}`));
      }
      await setAlarm(ALARM_TYPE.corrupt, ALARM_ACTION.deactivate);
      assert.deepEqual(await largeMembers(), large);
    });

    await t.test('defragments despite NOSPACE and a learner that is down', async () => {
      await client.call('MemberAdd', { peerUrls: [peerUrlOf(await freeMemberPorts())], isLearner: true });
      await setAlarm(ALARM_TYPE.nospace, ALARM_ACTION.activate);
      const { exitCode, stdout, stderr } = await defrag('--min-free 80');
      assert.equal(exitCode, 0, stderr);
      assert.deepEqual(urlsIn(stdout, FINISHED).sort(), large.toSorted());
      assert.deepEqual(await largeMembers(), []);
    });

    await t.test('exits with 0 if there is nothing to do', async () => {
      const { exitCode, stdout } = await defrag('--min-free 80');
      assert.equal(exitCode, 0);
      assert.match(stdout, /\nNothing to defragment\n$/);
    });

    await t.test('goes by size, moves the leadership, and writes metrics that count the move', async () => {
      assert.match(
        (await defrag('--min-free 1MB')).stdout,
        /skipped \(below 1\.0 MB\)\n[^]*Nothing to defragment\n$/,
      );
      const before = (await statusOf(small)).leader;
      const { stdout, stderr } = await defrag('--min-free 0B -w prometheus');
      assert.match(stdout, /^etcdkit_defrag_success 1\n[^]*^etcdkit_defrag_members 3$/m);
      assert.deepEqual(
        stdout.match(/(?<=^# TYPE )\w+/gm),
        readPage('docs/reference/metrics.md').match(/(?<=^\| `)etcdkit_defrag_\w+/gm),
      );
      assert.match(stderr, /^Moved the leadership .*\nFinished .*\n$/m);
      assert.notEqual((await statusOf(small)).leader, before);
      const texts = await Promise.all(endpoints.map(async (url) => (await fetch(`${url}/metrics`)).text()));
      assert.ok(texts.some((text) => parseTimings(text, Date.now()).leaderMoveCount! > 0));
    });

    await t.test('refuses while a voter is down', async () => {
      const all = await Promise.all(endpoints.map(statusOf));
      const follower = servers[all.findIndex(({ header, leader }) => header!.memberId !== leader)]!;
      await follower.kill();
      const { exitCode, stdout, stderr } = await defrag('--min-free 0 --command-timeout 5s');
      assert.deepEqual([exitCode, urlsIn(stdout, FINISHED)], [1, []]);
      assert.ok(stderr.startsWith(`Error: ${follower.endpoint} cannot read through the quorum`), stderr);
    });
  });
}

/** A rolling upgrade over three versions, led only by `upgrade check`. */
import assert from 'node:assert/strict';
import type { Cluster } from '../cluster.ts';
import type { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';

const CHECK = 'etcdkit upgrade check --to';
const ROUNDS_MAX = 80;
const NOT_READY = 3;

/** Asserts that a jump, a step back, and a restart beside a stopped member are refused. */
async function assertWrongStepsRefused({ hosts }: Cluster, operator: Operator, next: Host, minor: number) {
  const statusOf = async (host: Host, to: number) => (await operator.enter(host, `${CHECK} 3.${to}`)).status;
  for (const host of hosts)
    for (const wrong of [minor + 1, minor + 2, minor - 2].filter((one) => one >= 5 && one <= 7))
      assert.equal(await statusOf(host, wrong), NOT_READY, `3.${wrong} on ${host.name}`);
  const other = hosts.find((host) => host !== next)!;
  await other.run('stop_etcd');
  assert.equal(await statusOf(next, minor), NOT_READY, `${next.name} beside a stopped member`);
  await other.run('start_etcd');
  for (const host of hosts) await host.waitUntil('is_serving');
}

export const rollingUpgrade: Scenario = {
  name: 'rolling-upgrade',
  title: 'goes from etcd 3.4 to 3.7 with what upgrade check prints, and loses no write',
  async run(cluster, operator) {
    const { h1, hosts } = cluster;
    await h1.run('start_writer');
    let [host, command] = [h1, `${CHECK} 3.7`];
    const installs: string[] = [];
    for (let round = 0; ; round++) {
      assert.ok(round < ROUNDS_MAX, 'the upgrade does not end');
      const { stdout } = await operator.enter(host, command);
      const commands = stdout.match(/(?<=^ +)(?:etcdkit|systemctl) .*/gm) ?? [];
      const [, reached] = /^All members run etcd (3\.\d)/m.exec(stdout) ?? [];
      if (reached === '3.7') break;
      command = reached ? `${CHECK} 3.7` : commands.pop()!;
      const [, minor] = /^Install etcd 3\.(\d)/m.exec(stdout) ?? [];
      if (minor) {
        await assertWrongStepsRefused(cluster, operator, host, Number(minor));
        await host.run(`install_release 3.${minor}`);
        installs.push(`${host.name} 3.${minor}`);
        for (const printed of commands) assert.equal((await operator.enter(host, printed)).status, 0);
      } else await host.run('sleep 1');
      host = hosts.find(({ name }) => stdout.includes(`ext is ${name}`)) ?? host;
    }
    assert.equal(new Set(installs).size, 9, installs.join());
    const acknowledged = (await h1.run('stop_writer')).split('\n');
    assert.ok(acknowledged.length > 100);
    for (const one of hosts) {
      const stored = new Set((await one.run('ctl get --prefix /writer/ --keys-only')).split('\n'));
      assert.deepEqual(
        acknowledged.filter((key) => !stored.has(key)),
        [],
        `${one.name} lacks writes`,
      );
    }
  },
};

/** Scenarios on three containers in one project of Compose. */
import assert from 'node:assert/strict';
import { OLD_KEY } from '../cluster.ts';
import { Host } from '../host.ts';
import type { Scenario } from '../scenario.ts';
import { badFlag, healthy, nospace, stoppedService, wrongOwner } from './cluster-faults.ts';
import {
  earlierRestore,
  installKilled,
  lostContainers,
  restoreAlone,
  restoreTwice,
  stopAndStart,
} from './install.ts';
import { survivorBehind } from './old-data.ts';
import { damage, expectSuccess } from './replace.ts';

const CLIENT_FLAGS = '--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://127.0.0.1:2379';

const several: Scenario = {
  name: 'several',
  title: 'shows each member, diagnoses the stopped one, and selects one by its service',
  async run(cluster, operator) {
    const { h1, h2 } = cluster;
    const all = new Host('all', h1.name);
    const states = async (): Promise<string[]> =>
      (await operator.diagnose(all)).installations.map(({ name, state }) => `${name} ${state}`);
    assert.deepEqual(await states(), ['app_h1_1 HEALTHY', 'app_h2_1 HEALTHY', 'app_h3_1 HEALTHY']);
    await cluster.stopMember(h2);
    assert.match((await states())[1]!, /^app_h2_1 .* is stopped$/);
    await operator.pasteSteps(all);
    await h2.waitUntil('is_serving');
    await expectSuccess(operator, h1, 'etcdkit backup backups --installation h2 && etcdkit verify backups');
  },
};

/** Returns a scenario with a further container, which is read, saved, stopped and started through its engine. */
const lone = (name: string, engine: string, command: string): Scenario => ({
  name,
  title: `reads, saves, stops and starts ${command.split(' -')[0]} in ${engine}`,
  async run({ h1 }, operator) {
    const host = new Host('lone', h1.name);
    await h1.run(`import_shell_image ${engine}`);
    await host.run(`${engine} run -d --name $CONTAINER -v etcd-${name}:/data localhost/shell ${command}`);
    await host.waitUntil('etcdkit doctor');
    assert.deepEqual((await operator.diagnose(host)).risks, []);
    await host.run('etcdkit ctl --host --installation $CONTAINER put key value');
    await expectSuccess(operator, host, `etcdkit backup ${name} && etcdkit member stop --yes`);
    await operator.expectCause(host, 'member-stopped');
    await expectSuccess(operator, host, `etcdkit member start --yes && ${engine} stop $CONTAINER`);
    await operator.expectCause(host, 'service-stopped');
    await operator.pasteSteps(host);
    await host.waitUntil('etcdkit doctor');
    await host.run(`${engine} rm -f $CONTAINER`);
  },
});

const zeroedPage: Scenario = {
  name: 'zeroed-page',
  title: 'names the setting for the Compose file, and then replaces a damaged member',
  async run(cluster, operator) {
    const { h2 } = cluster;
    await damage(cluster, h2, `zero_pages ${OLD_KEY}`);
    const { steps } = await operator.expectCause(h2, 'database-damaged');
    const [setting] = /ETCD_\w+=\w+/.exec(steps[0]!.text) ?? [];
    await h2.run(`echo ${setting} >>app/h2.env; compose up --no-start h2`);
    const { script } = await operator.consult(h2);
    await expectSuccess(operator, h2, `${script} --yes`);
  },
};

const noVolume: Scenario = {
  name: 'no-volume',
  title: 'warns of data that only the container holds',
  async run({ h1 }, operator) {
    await h1.run(`docker run -d --name bare "$(inspect '{{.Config.Image}}')" etcd ${CLIENT_FLAGS}`);
    await h1.waitUntil('etcdkit doctor --installation bare');
    const { stdout } = await operator.enter(h1, 'etcdkit doctor --installation bare');
    assert.match(stdout, /^HEALTHY[^]*keeps its data in its container/);
    await h1.run('docker rm -f bare');
  },
};

export const COMPOSE_SCENARIOS: readonly Scenario[] = [
  healthy,
  several,
  lone('shell', 'docker', `/bin/sh -c 'exec etcd --data-dir /data ${CLIENT_FLAGS}'`),
  lone('script', 'docker', `/start.sh --data-dir /data/own ${CLIENT_FLAGS}`),
  lone('podman', 'podman', `/bin/etcd --data-dir /data ${CLIENT_FLAGS}`),
  noVolume,
  stoppedService,
  wrongOwner,
  badFlag,
  zeroedPage,
  stopAndStart,
  restoreTwice,
  restoreAlone,
  lostContainers,
  survivorBehind,
  installKilled,
  earlierRestore,
  nospace,
];

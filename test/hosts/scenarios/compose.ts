/** Scenarios on three containers in one project of Compose. */
import assert from 'node:assert/strict';
import { OLD_KEY } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';
import { badFlag, healthy, nospace, stoppedService, wrongOwner } from './cluster-faults.ts';
import {
  earlierRestore,
  installKilled,
  lostQuorum,
  restoreAlone,
  restoreTwice,
  stopAndStart,
} from './install.ts';
import { damage, expectSuccess } from './replace.ts';

const choice: Scenario = {
  name: 'choice',
  title: 'lets the user choose a container, and saves a backup of it',
  async run({ h1, h2 }, operator) {
    const { status, stderr } = await operator.enter(h1, 'command etcdkit doctor');
    assert.notEqual(status, 0);
    assert.equal(stderr.match(/--installation app_h\d_1/g)?.length, 3);
    await expectSuccess(operator, h2, 'mkdir backups; etcdkit backup backups && etcdkit verify backups');
  },
};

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
    const flags = '--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://127.0.0.1:2379';
    await h1.run(`docker run -d --name bare "$(inspect '{{.Config.Image}}')" etcd ${flags}`);
    await h1.waitUntil('etcdkit doctor --installation bare');
    const { stdout } = await operator.enter(h1, 'etcdkit doctor --installation bare');
    assert.match(stdout, /^HEALTHY[^]*keeps its data in its container/);
    await h1.run('docker rm -f bare');
  },
};

export const COMPOSE_SCENARIOS: readonly Scenario[] = [
  healthy,
  choice,
  noVolume,
  stoppedService,
  wrongOwner,
  badFlag,
  zeroedPage,
  stopAndStart,
  restoreTwice,
  restoreAlone,
  lostQuorum,
  installKilled,
  earlierRestore,
  nospace,
];

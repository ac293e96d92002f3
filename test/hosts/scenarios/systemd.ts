/** Scenarios on three hosts with Debian's etcd under systemd. */
import assert from 'node:assert/strict';
import { OLD_KEY } from '../cluster.ts';
import { assertManualStep } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import {
  badFlag,
  diskFullOfWal,
  fullDisk,
  healthy,
  liveKeys,
  nospace,
  slowDisk,
  powerCut,
  stoppedService,
  wrongOwner,
} from './cluster-faults.ts';
import { defragCluster, defragTimer, nightlyBackup } from './guides.ts';
import {
  rescueBehind,
  rescueLeftOut,
  restoreBackup,
  restoreKilled,
  restoreOnWipedHost,
} from './member-restore.ts';
import { replaceHangup } from './hangup.ts';
import {
  earlierRestore,
  installAgain,
  installKilled,
  installRefused,
  lostQuorum,
  neverStarted,
  restoreTwice,
  stopAndStart,
  wayBack,
} from './install.ts';
import { noWal, oldMajority } from './old-data.ts';
import {
  deletedHome,
  EXIT_REFUSED,
  expectSuccess,
  killedAfter,
  replaceCutShort,
  replaceInterrupted,
  replaceUnconfirmed,
  replaceWithoutQuorum,
  STEPS,
  wipedMember,
  zeroedPage,
} from './replace.ts';
import { stopOnFullDisk } from './stops.ts';
import { rollingUpgrade } from './upgrade.ts';

const expiredCertificates: Scenario = {
  name: 'expired-certificates',
  title: 'names the expired certificate of each member',
  async run(cluster, operator) {
    await cluster.runOnEach('stop_etcd; issue_certificate -1');
    await cluster.runOnEach('start_etcd; wait_until has_started');
    for (const host of cluster.hosts) {
      assertManualStep(await operator.expectCause(host, 'certificate-expired'));
      await host.run('issue_certificate 365');
    }
    await operator.follow(...cluster.hosts);
  },
};

const distribution: Scenario = {
  name: 'distribution',
  title: 'reads a process of k0s beside an unused unit, and its data once it has ended',
  async run({ h3 }, operator) {
    const data = '/var/lib/k0s/etcd';
    await h3.run(`systemctl -q disable --now etcd; mkdir /var/lib/k0s; mv $DATA_DIR ${data}`);
    await h3.run(
      `systemd-run -q -u k0s --uid etcd -p EnvironmentFile=$SETTINGS etcd --name h3 --data-dir ${data}`,
    );
    await h3.waitUntil('is_serving');
    assert.deepEqual((await operator.diagnose(h3)).risks, []);
    await expectSuccess(operator, h3, 'etcdkit backup of-k0s && etcdkit ctl --host member list');
    await h3.run(`systemctl stop k0s; cp -a ${data} $DATA_DIR.saved`);
    assert.equal((await operator.diagnose(h3)).verdict, 'undecided');
    await h3.run(`DATA_DIR=${data} zero_pages ${OLD_KEY}`);
    assertManualStep(await operator.expectCause(h3, 'database-damaged'));
    await h3.run('rm -r /var/lib/k0s; mv $DATA_DIR.saved $DATA_DIR; systemctl -q enable --now etcd');
  },
};

const rareFault: Scenario = {
  name: 'rare-fault',
  title: 'quotes the last error of etcd for a fault that no check knows',
  async run(cluster, operator) {
    const { h1 } = cluster;
    const dropIn = '/etc/systemd/system/etcd.service.d/limit.conf';
    await cluster.stopMember(h1);
    await h1.run(`printf '[Service]\\nLimitNOFILE=100\\n' | install -D -m 644 /dev/stdin ${dropIn}`);
    await h1.run('systemctl daemon-reload; start_etcd');
    await h1.waitUntil('has_failed');
    const { stdout } = await operator.enter(h1, 'etcdkit doctor');
    assert.match(stdout, /^UNDECIDED[^]*last error +file descriptor limit/);
    await h1.run(`rm ${dropIn}`);
    await operator.follow(h1);
  },
};

const stoppedCluster: Scenario = {
  name: 'stopped-cluster',
  title: 'starts three stopped members, and does not wait for a quorum on the first',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await cluster.runOnEach('stop_etcd');
    for (const host of cluster.hosts) await operator.expectCause(host, 'service-stopped');
    await operator.pasteSteps(h1);
    // A command that waits for a quorum returns only when the unit has timed out.
    const state = await h1.run('systemctl show --property ActiveState --property NRestarts etcd');
    assert.match(state, /^ActiveState=activating$/m);
    assert.match(state, /^NRestarts=0$/m);
    await operator.follow(h2, h3, h1);
  },
};

const settingsOfEtcd: Scenario = {
  name: 'settings-of-etcd',
  title: "creates no directory for etcd's user that only root could create",
  async run(cluster, operator) {
    const { h1 } = cluster;
    const target = '/run/systemd/system/etcd.service.d';
    await cluster.stopMember(h1);
    await h1.run(
      `chown etcd "$SETTINGS"; cp -p "$SETTINGS" settings; echo ETCD_DATA_DIR=${target} >>"$SETTINGS"`,
    );
    assert.doesNotMatch((await operator.consult(h1)).script, /member replace/);
    const { status, stderr } = await operator.enter(h1, 'etcdkit member replace --yes');
    assert.match(
      stderr.replaceAll(/\s+/g, ' '),
      /can change \/etc\/default\/etcd, but could not create or rename \/run/,
    );
    assert.equal(status, EXIT_REFUSED);
    await h1.run(`test ! -e ${target}; cp settings "$SETTINGS"`);
    await expectSuccess(operator, h1, 'etcdkit member replace --yes');
    await h1.run('chown root "$SETTINGS"');
  },
};

export const SYSTEMD_SCENARIOS: readonly Scenario[] = [
  healthy,
  nightlyBackup,
  stoppedService,
  stoppedCluster,
  wrongOwner,
  badFlag,
  rareFault,
  fullDisk,
  diskFullOfWal,
  slowDisk,
  expiredCertificates,
  powerCut,
  distribution,
  replaceUnconfirmed,
  replaceWithoutQuorum,
  zeroedPage,
  wipedMember,
  deletedHome,
  replaceInterrupted,
  replaceCutShort,
  replaceHangup,
  ...STEPS.slice(0, -1).map(killedAfter),
  stopAndStart,
  stopOnFullDisk,
  restoreBackup,
  rescueBehind,
  rescueLeftOut,
  restoreOnWipedHost,
  restoreKilled('backup.db'),
  restoreKilled(''),
  restoreTwice,
  lostQuorum,
  oldMajority,
  noWal,
  neverStarted,
  installRefused,
  installKilled,
  earlierRestore,
  installAgain,
  wayBack,
  settingsOfEtcd,
  defragCluster,
  defragTimer,
  // This one is last, because a new member would replay its writes and raise the alarm again.
  nospace,
  liveKeys,
  // The other scenarios need Debian's etcd.
  rollingUpgrade,
];

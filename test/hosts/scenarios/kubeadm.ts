/** Scenarios on three control plane nodes of kubeadm. */
import assert from 'node:assert/strict';
import type { Host } from '../host.ts';
import { commandsOf } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import { badFlag, fullDisk, healthy, liveKeys, nospace, powerCut, stoppedService } from './cluster-faults.ts';
import { fleet, gateway } from './fleet.ts';
import { defragCronJob, deletedNamespace, nightlyBackup, upgrade } from './guides.ts';
import { lostQuorum, restoreTwice, stopAndStart } from './install.ts';
import { followedCluster } from './follow.ts';
import { emptyCluster } from './old-data.ts';
import { rescueBehind, restoreBackup, restoreKilled, restoreOnWipedHost } from './member-restore.ts';
import { lostHost } from './lost-host.ts';
import {
  expectSuccess,
  killedAfter,
  replaceCutShort,
  replaceWithoutQuorum,
  wipedFirstNode,
  wipedMember,
  zeroedPage,
} from './replace.ts';
import { statefulSet } from './statefulset.ts';
import { stopOnFullDisk, stuckKubelet } from './stops.ts';

/** Causes for a unit that does not run. One that systemd restarts in a loop may be seen in either state. */
const SERVICE_CAUSES = ['service-failed', 'service-stopped'];

const expiredCertificates: Scenario = {
  name: 'expired-certificates',
  title: 'renews all certificates of kubeadm, and restarts the control plane',
  async run(cluster, operator) {
    await cluster.runOnEach('expire_certificates');
    for (const host of cluster.hosts) {
      const report = await operator.expectCause(host, 'certificate-expired');
      assert.match(commandsOf(report).join('\n'), /kubeadm certs renew all/);
      await host.run('pidof kube-apiserver kube-controller-manager kube-scheduler >old.pids || true');
      await operator.pasteSteps(host);
    }
    // After a reboot, the steps have stopped the members that could not see their peers.
    await operator.follow(...cluster.hosts);
    await cluster.runOnEach('for pid in $(<old.pids); do wait_until test ! -e "/proc/$pid"; done');
    await cluster.runOnEach('wait_until is_serving');
    await cluster.runOnEach('wait_until kubectl get nodes');
    await cluster.runOnEach('wait_until pidof kube-controller-manager; wait_until pidof kube-scheduler');
  },
};

const failedKubelet: Scenario = {
  name: 'failed-kubelet',
  title: 'quotes the error of a kubelet that fails after a reboot',
  async run({ h2 }, operator) {
    await h2.run('break_kubelet');
    await h2.cutPower();
    await h2.boot();
    await h2.waitUntil('has_logged kubelet "unknown flag"');
    const { cause } = await operator.expectCause(h2, ...SERVICE_CAUSES);
    assert.match(JSON.stringify(cause?.proof), /unknown flag: --network-plugin/);
    await h2.run('repair_kubelet');
    await operator.follow(h2);
  },
};

const stoppedContainerd: Scenario = {
  name: 'stopped-containerd',
  title: 'starts a stopped container runtime',
  async run({ h2 }, operator) {
    await h2.run('systemctl stop containerd; kill_etcd');
    const { cause } = await operator.expectCause(h2, ...SERVICE_CAUSES);
    assert.match(JSON.stringify(cause), /containerd/);
    await operator.follow(h2);
  },
};

const failedContainerd: Scenario = {
  name: 'failed-containerd',
  title: 'quotes the error of a container runtime that fails',
  async run({ h3 }, operator) {
    await h3.run('break_containerd; systemctl stop containerd; kill_etcd');
    await h3.run('systemctl start --no-block containerd');
    await h3.waitUntil('has_logged containerd "failed to load TOML"');
    const { cause } = await operator.expectCause(h3, ...SERVICE_CAUSES);
    assert.match(JSON.stringify(cause?.proof), /failed to load TOML/);
    await h3.run('repair_containerd');
    await operator.follow(h3);
  },
};

const missingImage: Scenario = {
  name: 'missing-image',
  title: 'names an image of etcd that cannot be pulled',
  async run(cluster, operator) {
    const { h1 } = cluster;
    await cluster.stopMember(h1);
    await h1.run('remove_etcd_image; start_etcd');
    await h1.waitUntil('has_logged kubelet ErrImagePull');
    const { cause } = await operator.expectCause(h1, 'image-missing');
    assert.match(JSON.stringify(cause), /localhost\/etcd/);
    await h1.run('import_images /rig/images/etcd.tar');
  },
};

const rewrittenManifest: Scenario = {
  name: 'rewritten-manifest',
  title: 'starts the manifest that ran last, after kubeadm has written a new one during a stop',
  async run({ h1 }, operator) {
    const stopAndRewrite = async (mark: string): Promise<void> => {
      await expectSuccess(operator, h1, 'etcdkit member stop --yes');
      await h1.run(
        `quietly kubeadm init phase etcd local --config kubeadm.yaml; echo '# ${mark}' >>"$SETTINGS"`,
      );
      await h1.waitUntil('is_serving');
    };
    const expectStart = async (mark: string): Promise<void> => {
      await expectSuccess(operator, h1, 'etcdkit member start --yes');
      await h1.run(`grep -q '# ${mark}' "$SETTINGS"; kubectl get nodes`);
      assert.equal(await h1.run('find /etc/kubernetes/stopped /var/lib/etcdkit/stopped -type f'), '');
    };
    await stopAndRewrite('first');
    const { risks } = await operator.diagnose(h1);
    assert.ok(risks.some(({ id }) => id === 'stop-leftovers'));
    await expectStart('first');
    await stopAndRewrite('second');
    // The stop may have restarted the kubelet, which then removes no pod while the API server is parked.
    await h1.run('mv "$SETTINGS" /etc/kubernetes/; sleep 5; kill_etcd');
    await expectStart('second');
  },
};

/**
 * Reboots the hosts whose member does not serve, or else all. A new leader would repair a wiped member by itself.
 * Waits until each member and API server that has served does so again.
 */
async function tryReboot(hosts: readonly Host[]): Promise<void> {
  const listPassed = async (host: Host): Promise<string[]> => {
    const probes = ['is_serving', 'kube get --raw /readyz'];
    const outcomes = await Promise.all(probes.map((probe) => host.attempt(probe)));
    return probes.filter((_, at) => outcomes[at]!.status === 0);
  };
  const passed = await Promise.all(hosts.map(listPassed));
  const broken = hosts.filter((_, at) => !passed[at]!.includes('is_serving'));
  await Promise.all((broken.length > 0 ? broken : hosts).map((host) => host.reboot()));
  for (const [at, host] of hosts.entries())
    for (const probe of ['has_booted', ...passed[at]!]) await host.waitUntil(probe);
}

/**
 * Returns a disaster, and its twin in which the operator first tries a reboot. The scenario must cause the disaster
 * without the operator.
 */
function withReboot(disaster: Scenario): Scenario[] {
  const twin: Scenario = {
    ...disaster,
    name: `${disaster.name}-after-reboot`,
    run(cluster, operator) {
      operator.beginWith(() => tryReboot(cluster.hosts));
      return disaster.run(cluster, operator);
    },
  };
  return [disaster, twin];
}

export const KUBEADM_SCENARIOS: readonly Scenario[] = [
  healthy,
  nightlyBackup,
  ...withReboot(deletedNamespace),
  stoppedService,
  ...withReboot(badFlag),
  fullDisk,
  failedKubelet,
  stoppedContainerd,
  failedContainerd,
  missingImage,
  ...withReboot(expiredCertificates),
  powerCut,
  replaceWithoutQuorum,
  ...withReboot(zeroedPage),
  ...withReboot(wipedMember),
  ...withReboot(wipedFirstNode),
  ...withReboot(killedAfter('remove')),
  replaceCutShort,
  stopAndStart,
  stopOnFullDisk,
  stuckKubelet,
  rewrittenManifest,
  restoreBackup,
  rescueBehind,
  restoreOnWipedHost,
  followedCluster,
  restoreKilled('backup.db'),
  ...withReboot(restoreTwice),
  ...withReboot(lostQuorum),
  ...withReboot(emptyCluster),
  statefulSet,
  lostHost,
  gateway,
  fleet,
  // These are last. A new member would replay the writes and raise the alarm again, and the others expect etcd 3.6.
  ...withReboot(nospace),
  ...withReboot(liveKeys),
  defragCronJob,
  upgrade,
];

/** Scenarios in which the host works against a stop. */
import assert from 'node:assert/strict';
import type { Scenario } from '../scenario.ts';
import { expectSuccess } from './replace.ts';
import { restoreCluster, STOP } from './restore-steps.ts';

export const stuckKubelet: Scenario = {
  name: 'stuck-kubelet',
  title: 'ends the parked pods of a node that was rebooted without a quorum, and no other pod',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await h1.run('add_bystander; wait_until list_bystanders');
    for (const host of [h2, h3]) await host.run(`${STOP}; wipe_member`);
    await h1.reboot();
    await h1.run('wait_until pidof etcd; wait_until list_bystanders');
    const bystanders = await h1.run('list_bystanders');
    const { status, stderr } = await operator.enter(h1, `${STOP} --deadline 2m`);
    assert.match(stderr, /sent SIGTERM/);
    assert.equal(status, 0);
    await h1.run('is_down; test -z "$(pidof kube-apiserver kube-controller-manager kube-scheduler)"');
    assert.equal(await h1.run('list_bystanders'), bystanders);
    await h1.run('remove_bystander');
    await restoreCluster(cluster, operator, '');
  },
};

export const stopOnFullDisk: Scenario = {
  name: 'stop-without-room',
  title: 'keeps a member stopped past a reboot, although no file can be created',
  async run(cluster, operator) {
    const { h1, h2 } = cluster;
    const directory = cluster.installation === 'kubeadm' ? '/etc/kubernetes' : '/etc/systemd/system';
    const listFiles = `find ${directory} ! -type d | sort`;
    await h2.run(
      'rm -rf /etc/kubernetes/stopped /etc/systemd/system/etcd.service.d; mkdir -p /var/lib/etcdkit',
    );
    const before = await h2.run(listFiles);
    await h2.run(`exhaust ${directory}; exhaust /var/lib/etcdkit`);
    await expectSuccess(operator, h2, STOP);
    await h2.run(`is_down; relieve ${directory}; relieve /var/lib/etcdkit`);
    await h2.reboot();
    if (cluster.installation === 'kubeadm') await h2.waitUntil('has_booted');
    await cluster.writeKeys(h1);
    await operator.expectCause(h2, 'member-stopped');
    await expectSuccess(operator, h2, 'etcdkit member start --yes');
    assert.equal(await h2.run(listFiles), before);
  },
};

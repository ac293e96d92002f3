/** The scenario of `backup --follow`: all members are lost during writes, and come back from encrypted pieces in S3. */
import assert from 'node:assert/strict';
import { IDENTITY, RECIPIENT } from '../../support/layouts.ts';
import { commandsIn } from '../../support/pages.ts';
import type { Cluster } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';
import { restoreCluster } from './restore-steps.ts';

const LOST_SECONDS_MAX = 15;
const S3 = 'AWS_ENDPOINT_URL=http://127.0.0.1:8335 AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret';
const INPUT = 's3://backups/etcd --identity key.txt';

async function startJob({ h1 }: Cluster): Promise<void> {
  const flags = `BACKUP_FLAGS=--encrypt-to=${RECIPIENT}`;
  await h1.run(`mkdir -p follow/backups ~/.aws
    echo ${IDENTITY} >key.txt
    systemd-run -q --unit follow-s3 /rig/bin/rclone serve s3 ~/follow --addr 127.0.0.1:8335 --auth-key key,secret --config ''
    wait_until curl -s http://127.0.0.1:8335
    printf '%s\\n' ${S3} DESTINATION=s3://backups/etcd ${flags} >/etc/etcdkit.env
    printf '%s\\n' [default] endpoint_url=http://127.0.0.1:8335 aws_access_key_id=key aws_secret_access_key=secret >~/.aws/config
    tar -xzf /rig/release/*.tar.gz
    (cd etcdkit-*/; ${commandsIn('followBackup').join('\n')})
    wait_until sh -c 'ls follow/backups/etcd/*.age'`);
}

async function loseAllMembers(cluster: Cluster): Promise<void> {
  await cluster.h1.run('systemctl kill -s KILL etcdkit-follow; systemctl stop etcdkit-follow');
  await cluster.runOnEach('stop_etcd; wipe_member');
}

export const followedCluster: Scenario = {
  name: 'follow',
  title: 'loses seconds when all members are lost, and brings a deleted namespace back',
  async run(cluster, operator) {
    const { h1, h2 } = cluster;
    await startJob(cluster);
    await h1.run('kube create namespace shop; kube create configmap stock -n shop; sleep 12');
    const time = (
      await h1.run('date -u +%FT%TZ; sleep 1; kube delete namespace shop --wait=false >&2')
    ).trim();
    // Each acknowledged write names its second.
    const writing = h2.attempt(
      'for _ in {1..300}; do s=$(date +%s); kube annotate --overwrite namespace default at=$s >&2 || break; echo $s; sleep 0.2; done',
    );
    await h1.run('sleep 25');
    await loseAllMembers(cluster);
    const acknowledged = Number((await writing).stdout.trim().split('\n').at(-1));
    await restoreCluster(cluster, operator, INPUT);
    await h1.waitUntil('kube get --raw /readyz');
    const restored = Number(
      await h1.run('kube get namespace default -o jsonpath={.metadata.annotations.at}'),
    );
    assert.ok(acknowledged - restored <= LOST_SECONDS_MAX, `${acknowledged - restored} seconds are lost`);
    assert.notEqual((await h1.attempt('kube get configmap stock -n shop')).status, 0);

    await restoreCluster(cluster, operator, `${INPUT} --until ${time}`);
    await h1.waitUntil('kube get configmap stock -n shop');
    await h1.run(
      'systemctl disable etcdkit-follow; systemctl stop follow-s3; rm -r /etc/etcdkit.env ~/.aws follow',
    );
  },
};

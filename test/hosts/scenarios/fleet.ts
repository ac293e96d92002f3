/** Scenarios with rclone as the server of S3. */
import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { commandsIn, readPage } from '../../support/pages.ts';
import type { Cluster } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';

const FOLDERS = Array.from({ length: 200 }, (_, index) => `team-${index % 5}/cluster-${index}`);
/** By their names, these belong to the shards 1 and 2. */
const DAMAGED = 'team-2/cluster-7';
const STALE = 'team-1/cluster-1';

interface Pod {
  metadata: { name: string; labels: Record<string, string> };
  spec: { nodeName: string };
  status: {
    containerStatuses: [{ containerID: string; state: { terminated?: { exitCode: number } } }];
  };
}

const shardOf = (pod: Pod): number => Number(pod.metadata.labels['batch.kubernetes.io/job-completion-index']);
const exitCodeOf = (pod: Pod): number | undefined =>
  pod.status.containerStatuses[0].state.terminated?.exitCode;

async function listPods({ h1 }: Cluster): Promise<Pod[]> {
  return (JSON.parse(await h1.run('kube get pods -l job-name=fleet -o json')) as { items: Pod[] }).items;
}

/** Serves a bucket with one backup for each folder, and stores the variables for it in the Secret of the manifest. */
async function serveBucket({ h1 }: Cluster): Promise<void> {
  await h1.run(`
    quietly ctl snapshot save fleet.db
    gzip fleet.db
    for name in ${FOLDERS.join(' ')}; do mkdir -p s3/backups/$name; ln fleet.db.gz s3/backups/$name/etcd.db.gz; done
    rm s3/backups/{${DAMAGED},${STALE}}/etcd.db.gz
    head -c 20000 fleet.db.gz >s3/backups/${DAMAGED}/etcd.db.gz
    cp fleet.db.gz s3/backups/${STALE}/etcd.db.gz
    touch -d '3 days ago' s3/backups/${STALE}/etcd.db.gz
    systemd-run -q --unit s3 /rig/bin/rclone serve s3 ~/s3 --addr "$ADDRESS:8333" --auth-key key,secret --config ''
    wait_until curl -s "http://$ADDRESS:8333"
    kube create secret generic etcdkit-fleet --from-literal "AWS_ENDPOINT_URL=http://$ADDRESS:8333" \\
      --from-literal AWS_ACCESS_KEY_ID=key --from-literal AWS_SECRET_ACCESS_KEY=secret`);
}

/** Starts the Job of the shipped manifest. The hosts have no network between pods, and no worker nodes. */
async function startJob({ h1 }: Cluster): Promise<void> {
  const manifest = parse(readPage('packaging/nightly/fleet-cronjob.yaml'));
  manifest.spec.suspend = true;
  const pod = manifest.spec.jobTemplate.spec.template.spec;
  Object.assign(pod, { hostNetwork: true, tolerations: [{ operator: 'Exists' }] });
  // Unlike the released image, that of the rig has no entry point.
  pod.containers[0].command = ['etcdkit'];
  await h1.run(
    'kube apply -f -; kube create job fleet --from cronjob/etcdkit-fleet',
    JSON.stringify(manifest),
  );
}

export const fleet: Scenario = {
  name: 'fleet',
  title: 'checks 200 folders in 4 shards, names a damaged and a stale one, and retries lost pods',
  async run(cluster) {
    const { h1, hosts } = cluster;
    await cluster.runOnEach('import_images /rig/etcdkit.tar');
    await serveBucket(cluster);
    // No shard can end while the server is stopped.
    await h1.run('systemctl kill -s STOP s3');
    await startJob(cluster);
    await h1.waitUntil('kube wait job fleet --for jsonpath={.status.ready}=4 --timeout 5s');
    const [deleted, killed] = (await listPods(cluster)).sort((a, b) => shardOf(a) - shardOf(b)) as [Pod, Pod];
    const container = killed.status.containerStatuses[0].containerID.replace('containerd://', '');
    const node = hosts.find(({ name }) => name === killed.spec.nodeName)!;
    await node.run(`ctr -n k8s.io tasks kill -s KILL ${container}`);
    await h1.run(`kubectl delete pod ${deleted.metadata.name}; systemctl kill -s CONT s3`);
    await h1.waitUntil('kube wait job fleet --for condition=Failed --timeout 5s');

    const indexes = await h1.run(
      'kube get job fleet -o jsonpath="{.status.completedIndexes} {.status.failedIndexes}"',
    );
    assert.equal(indexes, '0,3 1,2');
    const pods = await listPods(cluster);
    const endings = pods.map((pod) => `${shardOf(pod)}: ${exitCodeOf(pod)}`);
    assert.deepEqual(endings.sort(), ['0: 0', '1: 137', '1: 3', '2: 1', '3: 0']);
    const names = pods.map(({ metadata }) => metadata.name).filter((name) => name !== killed.metadata.name);
    const logs = await h1.run(`for pod in ${names.join(' ')}; do kube logs $pod; done`);
    const rows = Array.from(
      logs.matchAll(/^([A-Z][A-Z ]+?) +s3:\/\/backups\/(\S+)/gm),
      ([, verdict, name]) => `${name} ${verdict}`,
    );
    const verdicts: Record<string, string> = { [DAMAGED]: 'DAMAGED', [STALE]: 'TOO OLD' };
    assert.deepEqual(rows.sort(), FOLDERS.map((name) => `${name} ${verdicts[name] ?? 'GOOD'}`).sort());
    await h1.run(
      'kube delete job/fleet cronjob/etcdkit-fleet secret/etcdkit-fleet; systemctl stop s3; rm -r s3 fleet.db.gz',
    );
  },
};

export const gateway: Scenario = {
  name: 'gateway',
  title: 'stores and checks a backup through rclone, as the guide shows for Azure and Google Cloud',
  async run({ h1 }) {
    await h1.run('ln -sf /rig/bin/rclone /usr/local/bin/; mkdir -p cloud/backups');
    await h1.run('quietly rclone config create cloud alias remote ~/cloud');
    assert.match(await h1.run(commandsIn('gateway').join('\n')), /^1 backup: 1 good/m);
    await h1.run('gunzip -c cloud/backups/etcd/*.gz | grep -qaF /rig/0/50');
  },
};

/** Scenarios that follow the guides as a new user does. Each command must succeed at the first try. */
import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { VERSION } from '../../../src/version.ts';
import { commandsIn, readPage, type SECTIONS } from '../../support/pages.ts';
import type { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import type { Cluster } from '../cluster.ts';
import { expectSuccess } from './replace.ts';

const PLATFORM = `linux-${process.arch}`;

/** Runs the commands of a section in a directory of the host. */
async function follow(
  operator: Operator,
  host: Host,
  section: keyof typeof SECTIONS,
  directory = '.',
): Promise<void> {
  for (const command of commandsIn(section))
    await expectSuccess(operator, host, `cd ${directory} && ${command.replaceAll('linux-x64', PLATFORM)}`);
}

/** Runs a command, and returns the first command in its output. */
async function nextCommand(operator: Operator, host: Host, command: string): Promise<string> {
  const { status, stdout } = await operator.enter(host, command);
  assert.equal(status, 0);
  return /^ +((?:etcdkit|kubectl) .*)/m.exec(stdout)![1]!;
}

export const nightlyBackup: Scenario = {
  name: 'nightly-backup',
  title: 'installs the release archive, and stores a good backup with its units',
  async run(cluster, operator) {
    const { h1 } = cluster;
    await h1.run('rm /usr/local/bin/etcdkit; cp /rig/release/* .');
    await follow(operator, h1, 'installBinary');
    await follow(operator, h1, 'nightlyBackup', `etcdkit-${VERSION}-${PLATFORM}`);
    await h1.run('systemctl is-active etcdkit-backup.timer');
    await h1.run('etcdkit kv get /var/backups/etcd/*.zst /rig/0/50 | grep -F 0-50x');
    await h1.run('systemctl disable --now etcdkit-backup.timer');
    await follow(operator, h1, 'backupAlert', `etcdkit-${VERSION}-${PLATFORM}`);
    await follow(operator, h1, 'weeklyDrill', `etcdkit-${VERSION}-${PLATFORM}`);
    await h1.run('systemctl disable --now etcdkit-list.timer etcdkit-drill.timer');
    await assertWaitsForEtcd(cluster);
    await assertTakesDestination(h1);
    await follow(operator, h1, 'findCause');
  },
};

/** Starts the job before etcd, as the timer does after a boot. */
async function assertWaitsForEtcd(cluster: Cluster): Promise<void> {
  const { h1 } = cluster;
  await cluster.stopMember(h1);
  await h1.run('systemctl start --no-block etcdkit-backup.service');
  await h1.waitUntil('pgrep -fx "sleep 10"');
  // A second start joins the running job, and has its result.
  await h1.run('start_etcd; systemctl start etcdkit-backup.service');
  assert.equal(Number(await h1.run('ls /var/backups/etcd | wc -l')), 2);
}

/** Runs the unchanged units with a bucket and with another folder. */
async function assertTakesDestination(host: Host): Promise<void> {
  const runJobs = (destination: string): string =>
    `echo DESTINATION=${destination} >>/etc/etcdkit.env
    systemctl reset-failed 'etcdkit-*'
    for job in backup verify list drill; do systemctl start etcdkit-$job.service || exit; done`;
  await host.run(`cp etcdkit-*/packaging/nightly/etcdkit-verify.service /etc/systemd/system/
    cp /etc/etcdkit.env etcdkit.env
    mkdir -p jobs/backups
    systemd-run -q --unit jobs-s3 /rig/bin/rclone serve s3 ~/jobs --addr 127.0.0.1:8334 --auth-key key,secret --config ''
    wait_until curl -s http://127.0.0.1:8334
    printf '%s\\n' AWS_ENDPOINT_URL=http://127.0.0.1:8334 AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret >>/etc/etcdkit.env`);
  await host.run(`${runJobs('s3://backups/etcd')}; ls jobs/backups/etcd/*.zst`);
  await host.run(`${runJobs('/srv/backups')}; ls /srv/backups/*.zst`);
  assert.notEqual((await host.attempt(runJobs('/var/tmp/backups'))).status, 0);
  await host.waitUntil(`journalctl -u etcdkit-backup -o cat -g '^DESTINATION must be'`);
  await host.run('cp etcdkit.env /etc/; systemctl stop jobs-s3; systemctl reset-failed etcdkit-backup');
}

export const defragCluster: Scenario = {
  name: 'defrag-cluster',
  title: 'shrinks the database of each member',
  run: (cluster, operator) => assertShrinks(cluster, () => follow(operator, cluster.h1, 'defragCluster')),
};

/** Frees pages on each member, and asserts that `defragment` returns them. */
async function assertShrinks({ h1, hosts }: Cluster, defragment: () => Promise<void>): Promise<void> {
  const sizeOf = async (host: Host): Promise<number> =>
    Number(await host.run('stat -c %s "$DATA_DIR/member/snap/db"'));
  await h1.run('for count in {1..10}; do head -c 1M /dev/zero | ctl put /ballast; done; ctl del /ballast');
  await h1.run('ctl compaction --physical "$(ctl put /probe x -w json | jq .header.revision)"');
  for (const host of hosts) await host.waitUntil('is_mostly_free');
  const before = await Promise.all(hosts.map(sizeOf));
  await defragment();
  for (const [at, host] of hosts.entries()) assert.ok((await sizeOf(host)) < before[at]!);
}

export const defragTimer: Scenario = {
  name: 'defrag-timer',
  title: 'shrinks every member with the shipped unit, and exports its metrics',
  async run(cluster, operator) {
    const { h1 } = cluster;
    const metrics = '/var/lib/node_exporter/textfile_collector';
    await h1.run(
      `tar -xzf /rig/release/*.tar.gz; mkdir -p ${metrics}; echo METRICS=${metrics} >>/etc/etcdkit.env`,
    );
    await assertShrinks(cluster, () =>
      follow(operator, h1, 'weeklyDefrag', `etcdkit-${VERSION}-${PLATFORM}`),
    );
    assert.match(await h1.run(`cat ${metrics}/etcdkit-defrag.prom`), /^etcdkit_defrag_members 3$/m);
    await h1.run('systemctl is-active etcdkit-defrag.timer; systemctl disable --now etcdkit-defrag.timer');
  },
};

export const defragCronJob: Scenario = {
  name: 'defrag-cronjob',
  title: 'shrinks every member with the shipped CronJob',
  async run(cluster) {
    const { h1 } = cluster;
    const manifest = parse(readPage('packaging/defrag/cronjob.yaml'));
    manifest.spec.suspend = true;
    const pod = manifest.spec.jobTemplate.spec.template.spec;
    pod.nodeSelector['kubernetes.io/hostname'] = h1.name;
    // Unlike the released image, that of the rig has no entry point.
    pod.containers[0].command = ['etcdkit'];
    await h1.run('import_images /rig/etcdkit.tar; kubectl apply -f -', JSON.stringify(manifest));
    await assertShrinks(cluster, async () => {
      await h1.run('kubectl -n kube-system create job defrag --from cronjob/etcdkit-defrag');
      await h1.waitUntil('kube -n kube-system wait job defrag --for condition=Complete --timeout 5s');
    });
    assert.match(await h1.run('kube -n kube-system logs job/defrag'), /^Moved the leadership/m);
    await h1.run('kube -n kube-system delete job/defrag cronjob/etcdkit-defrag');
  },
};

export const deletedNamespace: Scenario = {
  name: 'deleted-namespace',
  title: 'brings back the objects of a namespace from a running member',
  async run({ h1 }, operator) {
    await h1.run('kubectl delete namespace shop --ignore-not-found');
    await h1.run(
      'kube create namespace shop; kube -n shop create secret generic db --from-literal user=shop',
    );
    await h1.run('kubectl delete namespace shop');
    const [, save, list] = commandsIn('deletedNamespace');
    await expectSuccess(operator, h1, save!);
    const extract = await nextCommand(operator, h1, list!);
    await expectSuccess(operator, h1, await nextCommand(operator, h1, extract));
    assert.equal(await h1.run('kube -n shop get secret db -o jsonpath={.data.user} | base64 -d'), 'shop');
    await h1.run('rm -rf now.db shop-*');
  },
};

export const upgrade: Scenario = {
  name: 'upgrade',
  title: 'takes the members from etcd 3.6 to 3.7, one at a time',
  async run({ hosts }, operator) {
    for (const host of hosts) {
      await follow(operator, host, 'checkUpgrade');
      await host.run('upgrade_etcd');
      await follow(operator, host, 'checkUpgrade');
    }
  },
};

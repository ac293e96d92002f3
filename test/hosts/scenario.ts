/** Runs scenarios one after another on a shared cluster. Each must leave it healthy, or the next gets a new one. */
import { join } from 'node:path';
import test from 'node:test';
import { projectRoot } from '../support/project.ts';
import { Cluster, type Installation } from './cluster.ts';
import { Operator } from './operator.ts';

export interface Scenario {
  /** Short name, for the selection and for recorded reports. */
  name: string;
  title: string;
  /** Whether it needs a cluster that no other scenario has changed. */
  needsNewCluster?: boolean;
  /** Causes a fault and cures it. The caller then checks the data, and that each host is HEALTHY. */
  run: (cluster: Cluster, operator: Operator) => Promise<void>;
}

const RECORD_FOLDER = process.env['ETCDKIT_HOSTS_RECORD'];
const FAILED_FOLDER = join(process.env['ETCDKIT_HOSTS_CACHE'] ?? join(projectRoot(), '.hosts'), 'failed');

/** The cluster that the last scenario has left healthy. */
let spare: Cluster | undefined;

/** Returns the name by which a scenario is selected, such as `systemd-disk-full`. */
export function nameOf(installation: Installation, scenario: Scenario): string {
  return `${installation}-${scenario.name}`;
}

/** Declares the test of a scenario. A failure prints the operator's transcript and the logs of etcd, and keeps the facts. */
export function declareTest(installation: Installation, scenario: Scenario): void {
  const name = nameOf(installation, scenario);
  test(`${name}: ${scenario.title}`, async (t) => {
    if (scenario.needsNewCluster) spare = undefined;
    const cluster = await takeCluster(installation);
    const operator = new Operator(name);
    try {
      await write(cluster);
      await scenario.run(cluster, operator);
      await cluster.assertIntact();
      await operator.expectHealthy(...cluster.hosts);
      spare = cluster;
    } catch (error) {
      for (const host of cluster.hosts) {
        await operator.enter(host, 'print_log');
        await operator.observe(host);
      }
      operator.saveReports(FAILED_FOLDER);
      // The reporter prints the error only at the end of the run.
      const lines = [String(error), `The facts of each diagnosis are in ${FAILED_FOLDER}.`];
      t.diagnostic([...operator.transcript, ...lines].join('\n\n'));
      throw error;
    } finally {
      if (RECORD_FOLDER) operator.saveReports(RECORD_FOLDER);
    }
  });
}

async function takeCluster(installation: Installation): Promise<Cluster> {
  const cluster = spare;
  spare = undefined;
  return cluster?.installation === installation ? cluster : Cluster.start(installation);
}

async function write(cluster: Cluster): Promise<void> {
  await cluster.writeKeys(cluster.h1);
  if (cluster.installation === 'kubeadm') await cluster.writeObject();
}

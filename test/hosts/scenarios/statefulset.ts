/** The scenario that runs the runbook for a StatefulSet. */
import assert from 'node:assert/strict';
import { blocksIn } from '../../support/pages.ts';
import type { Scenario } from '../scenario.ts';
import { expectSuccess } from './replace.ts';

const NUMBERS = [0, 1, 2];
/** Prints the value of the chart's switch for its recovery in each pod. */
const PRINT_RECOVERY = `kube get pods -l app=etcd -o jsonpath='{.items[*].spec.containers[*].env[?(@.name=="ETCD_DISASTER_RECOVERY")].value}'`;

export const statefulSet: Scenario = {
  name: 'statefulset',
  title: 'restores three pods that do not run as root, with the commands of the runbook',
  async run({ h1 }, operator) {
    await h1.run('install_statefulset');
    await h1.waitUntil('pod_ctl 0 put kept value');
    for (const number of NUMBERS) await h1.waitUntil(`pod_ctl ${number} get kept`);
    assert.equal(await h1.run(PRINT_RECOVERY), 'yes yes yes');
    // Some charts remove a member when its pod stops, so the data no longer names all pods.
    const id = await h1.run(`pod_ctl 0 member list | awk -F ', ' '$3 == "etcd-2" { printf "%s", $1 }'`);
    await h1.waitUntil(`pod_ctl 0 member remove ${id}`);
    const script = blocksIn(await h1.run('etcdkit runbook statefulset'), 'sh').join('');
    await expectSuccess(
      operator,
      h1,
      'mkdir runbook; cd runbook; cat >steps.sh; bash -e -o pipefail steps.sh </dev/null',
      script,
    );
    for (const number of NUMBERS) {
      await h1.waitUntil(`pod_ctl ${number} put later value`);
      const { header, count } = JSON.parse(await h1.run(`pod_ctl ${number} get kept -w json`)) as {
        header: { revision: number };
        count: number;
      };
      assert.ok(count === 1 && header.revision > 1e9);
    }
    assert.equal(await h1.run(PRINT_RECOVERY), 'no no no');
    assert.equal(await h1.run('find /srv/etcd-*/data ! -user 1001'), '');
    await h1.run('kube delete statefulset etcd');
  },
};

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sh } from '../../../src/base/text/shell.ts';
import { stepText } from '../../../src/base/text/step.ts';
import { type Addressee, ctlSteps, type ClusterRoute } from '../../../src/commands/upgrade-check/ctl-step.ts';
import type { Host } from '../../../src/host/host.ts';
import { Root } from '../../../src/host/root.ts';

const host = { kind: 'systemd', root: new Root('/') } as Host;

function textOf(route: ClusterRoute, addressee: Partial<Addressee> = {}): string {
  const ctl = ctlSteps(route, { isRunning: true, hasUsers: false, voterUrls: [], ...addressee });
  return stepText(ctl('now', sh`alarm disarm`));
}

test('repeats the given endpoints and TLS files, and no password', () => {
  const connection = { endpoints: ['https://a:1', 'https://b:1'], cacert: 'my ca', user: 'root:secret' };
  assert.equal(
    textOf({ connection, host }),
    "now: etcdkit ctl --endpoints https://a:1,https://b:1 --cacert 'my ca' alarm disarm",
  );
});

test('takes the TLS files of the host, and leads from a learner to the voters', () => {
  assert.equal(textOf({ host, hasVariable: true }), 'now: etcdkit ctl --host alarm disarm');
  assert.equal(
    textOf({ host }, { voterUrls: ['https://b:1'] }),
    'now: etcdkit ctl --host --endpoints https://b:1 alarm disarm',
  );
});

test('leaves the endpoints to the variable, except for a copy', () => {
  assert.equal(textOf({ hasVariable: true }), 'now: etcdkit ctl alarm disarm');
  assert.equal(
    textOf({ hasVariable: true }, { isRunning: false }),
    'now, on the host of a voter: etcdkit ctl --host alarm disarm',
  );
});

test('names the login before the command', () => {
  assert.match(textOf({ host }, { hasUsers: true }), /ETCDCTL_USER=root and ETCDCTL_PASSWORD\): etcdkit ctl/);
});

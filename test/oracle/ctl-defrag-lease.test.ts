// A client of another member keeps its lease while the former leader is blocked for longer than the TTL.
// @needs etcd
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { skipReason } from './cache.ts';
import { needsStrace } from './host-faults.ts';
import { Site } from './host-site.ts';
import { succeeded } from './tools.ts';

/** Delays the rename at the end of a defragmentation by nine seconds. */
const DELAY = '-D -f -o /dev/null --seccomp-bpf -e trace=/^rename -e inject=/^rename:delay_enter=9s';

test('keeps a lease of five seconds', { skip: skipReason('3.6') || needsStrace }, async (t) => {
  const { nodes } = await Site.start(t, 'systemd', '3.6');
  const [follower, leader] = nodes;
  await leader.stop();
  leader.wrapper = ['strace', ...DELAY.split(' ')];
  leader.start();
  await leader.untilServing();
  const endpoints = `--endpoints=${nodes.map(({ clientUrl }) => clientUrl).join()}`;
  await succeeded(leader.etcdctl(endpoints, 'move-leader', await leader.memberId()));
  const [, lease = ''] = (await succeeded(follower.etcdctl('lease', 'grant', '5'))).stdout.split(' ');
  await succeeded(follower.etcdctl('put', 'lock', 'held', `--lease=${lease}`));

  const defrag = follower.shell(`etcdkit ctl --host --root ${follower.root} defrag --cluster`);
  // A leader that has writes to apply renews no lease.
  do {
    await follower.etcdctl('put', 'other', 'x');
    await follower.etcdctl('lease', 'keep-alive', '--once', lease);
  } while (!(await Promise.race([defrag, setTimeout(500)])));
  const { code, output } = await defrag;
  assert.equal(code, 0, output);
  assert.match(output, /^Moved the leadership .*\nFinished .* took \d+\.\d+s$/m);
  assert.match((await succeeded(follower.etcdctl('get', 'lock'))).stdout, /held/);
});

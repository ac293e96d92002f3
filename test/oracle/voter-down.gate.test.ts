// Pastes the commands of `doctor` and of the runbooks beside a real cluster that has no voter to spare. The other
// runbooks stop all members on purpose, or only read and write keys.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { readPage } from '../support/pages.ts';
import { fullOnly } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { skipReason } from './cache.ts';
import { examine } from './doctor-runs.ts';
import { Site } from './host-site.ts';
import { succeeded } from './tools.ts';

/** Returns the shell blocks of the numbered steps, up to the last one. */
function readSteps(runbook: string, last: number): string {
  const sections = readPage(`docs/guides/runbooks/${runbook}.md`).split(/^#+ /m);
  const steps = sections.filter((section) => Number.parseInt(section) <= last).join('');
  return Array.from(steps.matchAll(/^```sh\n(.*?)^```$/gms), ([, block]) => block).join('');
}

for (const [state, signal, skip] of [
  ['down', 'SIGKILL', skipReason('3.6')],
  ['frozen', 'SIGSTOP', fullOnly || skipReason('3.6')],
] as const)
  test(`no printed command costs the quorum while a voter is ${state}`, { skip }, async (t) => {
    const site = await Site.start(t, 'systemd', '3.6', { 'quota-backend-bytes': '2000000' });
    const [a, b, c] = site.nodes;
    await until(async () =>
      /space exceeded/.test((await a.etcdctl('put', 'large', 'x'.repeat(100_000))).stderr),
    );
    const before = await examine(a);
    c.signal(signal);
    const variables = {
      ETCDCTL_CACERT: join(site.folder, 'ca.crt'),
      ETCDCTL_CERT: join(site.folder, 'admin.crt'),
      ETCDCTL_KEY: join(site.folder, 'admin.key'),
      ETCDCTL_ENDPOINTS: a.clientUrl,
      DATA_DIR: a.dataDir,
      NAME: a.name,
      PEER_URL: a.peerUrl,
    };
    const paste = async (script: string, over = {}): Promise<string> => {
      const functions = 'stop_etcd() { systemctl stop etcd; }; put_aside() { :; }';
      const { output } = await a.shell(`${functions}\n${script}`, { ...variables, ...over });
      assert.ok(a.isRunning && b.isRunning, output);
      assert.doesNotMatch(a.output + b.output, /starting defragment/, output);
      await succeeded(a.etcdctl('get', 'key-0'));
      return output;
    };

    // The voter has failed after doctor has printed its steps.
    const refusal = await paste(before.steps.map(({ commands }) => commands.join(' && ')).join('\n'));
    await paste(readSteps('nospace', 2));
    await paste(readSteps('disk-full', 2));
    await paste(readSteps('corrupt-member', 2), { ETCDCTL_ENDPOINTS: `${b.clientUrl},${c.clientUrl}` });
    assert.equal((await a.etcdctl('member', 'list')).stdout.match(/, started, /g)?.length, 3);

    assert.match(refusal.replaceAll(/\s+/g, ' '), /That can end the quorum/);
    const commands = refusal.match(/^ +etcdkit ctl .* defrag\b.*$/gm)!;
    const { code, output } = await a.shell(commands.join('\n'), variables);
    assert.deepEqual([code, output.match(/^Finished/gm)?.length], [0, 2], output);
  });

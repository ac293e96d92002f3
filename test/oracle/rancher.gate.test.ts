// The steps for k3s and RKE2, without those programs. Their reset restores with etcdutl's code, so etcdutl stands in.
// @needs etcd
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { runCommand } from '../support/command.ts';
import { hostTree } from '../support/host-trees.ts';
import {
  ask,
  etcdutl,
  getAll,
  skipReason,
  snapshotSave,
  startAlone,
  succeeded,
  type Version,
} from './etcd.ts';
import { untilStorageVersion } from './healthy.ts';

const TOKEN = 'a token';
const BOOTSTRAP_KEY = `/bootstrap/${hash('sha256', TOKEN).slice(0, 12)}`;
const DATA_DIR = 'var/lib/rancher/k3s/server/db/etcd';
const CONFIG = `name: default
data-dir: /${DATA_DIR}
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
`;

/** Returns the root of a stopped server with `backup.db`, and its revision, which includes an earlier bump. */
async function serverAfterBackup(
  t: TestContext,
  version: Version,
): Promise<{ root: string; revision: number }> {
  const root = hostTree(t, { [`${DATA_DIR}/config`]: CONFIG, 'var/lib/rancher/k3s/server/token': TOKEN });
  const [backup, dataDir] = [join(root, 'backup.db'), join(root, 'later.etcd')];
  const first = await startAlone(version, { dataDir: join(root, 'first.etcd') });
  t.after(() => first.kill());
  await ask(first, ['put', BOOTSTRAP_KEY, 'certificates']);
  if (version !== '3.5') await untilStorageVersion(first, `${version}.0`);
  await snapshotSave(first, backup);
  await first.stop();
  const bump = ['--bump-revision=5000000000', '--mark-compacted'];
  await succeeded(etcdutl(version, ['snapshot', 'restore', backup, `--data-dir=${dataDir}`, ...bump]));
  const later = await startAlone(version, { dataDir, name: 'default' });
  t.after(() => later.kill());
  await ask(later, ['put', 'later', 'value']);
  const { revision } = (await getAll(later)).header;
  await later.stop();
  cpSync(join(dataDir, 'member'), join(root, DATA_DIR, 'member'), { recursive: true });
  return { root, revision };
}

for (const [server, source] of [
  ['3.6', '3.6'],
  ['3.5', '3.6'],
  ['3.7', '3.5'],
] as const)
  test(
    `a reset of etcd ${server} to a backup of ${source} raises the revision`,
    { skip: skipReason(server) || skipReason(source) },
    async (t) => {
      const { root, revision } = await serverAfterBackup(t, server);
      const origin = source === server ? root : (await serverAfterBackup(t, source)).root;
      const { exitCode, stdout, stderr } = await runCommand(
        ['restore', join(origin, 'backup.db'), '--root=.'],
        { directory: root },
      );
      assert.equal(exitCode, 0, stderr);
      assert.match(stdout, new RegExp(`^prepared .* for etcd ${[server, source].sort()[0]}$`, 'm'));
      assert.doesNotMatch(stdout, /warning|peer URL/);

      const [, file] = /--cluster-reset-restore-path=(\S+)/.exec(stdout)!;
      const dataDir = join(root, 'reset.etcd');
      await succeeded(etcdutl(server, ['snapshot', 'restore', file!, `--data-dir=${dataDir}`]));
      const reset = await startAlone(server, { dataDir, name: 'default', forceNewCluster: true });
      t.after(() => reset.kill());
      const { header, kvs } = await getAll(reset);
      assert.deepEqual(
        kvs.map(({ key }) => String(key)),
        [BOOTSTRAP_KEY],
      );
      assert.ok(header.revision > revision, `${header.revision} after ${revision}`);
      await assert.rejects(getAll(reset, revision), /compacted/);
    },
  );

test(
  'upgrade check hints at no change that stops the etcd of k3s',
  { skip: skipReason('3.6') },
  async (t) => {
    const { root } = await serverAfterBackup(t, '3.6');
    const config = join(root, DATA_DIR, 'config');
    const check = (...args: string[]) =>
      runCommand(['upgrade', 'check', DATA_DIR, '--to=3.7', '--root=.', ...args], { directory: root });
    for (const args of [[], [`--config-file=${config}`]]) {
      const { exitCode, stdout } = await check(...args);
      assert.equal(exitCode, 0, stdout);
      assert.doesNotMatch(stdout, /experimental|etcd-arg/);
    }

    writeFileSync(config, `${readFileSync(config, 'utf8')}experimental-compaction-batch-limit: 500\n`);
    const { exitCode, stdout } = await check();
    assert.equal(exitCode, 3);
    const hinted = Array.from(stdout.matchAll(/write (\S+) instead, through etcd-arg/g), ([, key]) => key);
    assert.deepEqual(hinted, ['compaction-batch-limit']);
    const own = ['--experimental-initial-corrupt-check', '--experimental-watch-progress-notify-interval=5s'];
    const args = [...own, `--${hinted[0]}=500`];
    await (await startAlone('3.6', { dataDir: join(root, DATA_DIR), name: 'default', args })).stop();
  },
);

import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { restoreCommand } from '../../../src/commands/restore/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { addAwkwardInputs } from '../../support/awkward-inputs.ts';
import { hostTree, podManifest } from '../../support/host-trees.ts';

const DRY = 'restore backup.db --dry-run';
const ALL = `${DRY} --all-members out`;
const TWO = 'a=http://127.0.0.1:1,b=http://127.0.0.1:2';

/** Also adds the root `host`, which has k3s and kubeadm. */
function prepare(directory: string, t: TestContext): void {
  addAwkwardInputs(directory);
  const root = hostTree(t, {
    'etc/systemd/system/k3s.service': '[Service]\nExecStart=/usr/local/bin/k3s server\n',
    'etc/kubernetes/manifests/etcd.yaml': podManifest({ args: [] }),
  });
  symlinkSync(root, join(directory, 'host'));
}

const TESTS = flagEffectTests(
  restoreCommand,
  {
    'data-dir': [DRY, '--data-dir new', /→ new$/m],
    'wal-dir': [DRY, '--wal-dir log', /WAL +log$/m],
    'source-wal-dir': ['restore split --dry-run', '--source-wal-dir wal', /^exit 0/],
    'ignore-cluster-id': [DRY, '--ignore-cluster-id', /--ignore-cluster-id requires a data directory/],
    until: [DRY, '--until 15', /revision 15, built/],
    backups: ['restore backup.db --data-dir out --until 5', '--backups absent.db', /absent\.db/],
    'keep-tail': [DRY, '--keep-tail', /--keep-tail requires a data directory/],
    'accept-loss': ['restore cut.db --dry-run', '--accept-loss', /^exit 0/],
    name: [`${DRY} --initial-cluster a=http://localhost:2380`, '--name a', /→ a\.etcd$/m],
    'initial-cluster': [ALL, `--initial-cluster ${TWO}`, /2 members/],
    'initial-cluster-token': [DRY, '--initial-cluster-token mine', /token mine\b/],
    'initial-advertise-peer-urls': [DRY, '--initial-advertise-peer-urls http://127.0.0.1:1', /^exit 0/],
    'all-members': [DRY, '--all-members out', /→ out\/m3\.6\.etcd$/m],
    learner: [`${ALL} --initial-cluster ${TWO}`, '--learner b', /:2 {2}learner/],
    'target-version': [DRY, '--to 3.5', /for etcd 3\.5$/m],
    'dry-run': ['restore backup.db', '--dry-run', /^file default\.etcd$/m],
    'skip-hash-check': ['restore plain.db --dry-run', '--skip-hash-check', /^exit 0/],
    'bump-revision': [DRY, '--bump-revision 0', /marked compacted/],
    'mark-compacted': [`${DRY} --bump-revision auto`, '--mark-compacted=false', /go together/],
    'old-data-dir': [DRY, '--old-data-dir data', /data reached revision/],
    'preserve-layout': [DRY, '--preserve-layout', /page for page/],
    quick: [`${DRY} --preserve-layout`, '--quick', /records were not checked/],
    owner: [DRY, '--owner no-such-user', /names no user/],
    root: [`${ALL} --installation k3s`, '--root host', /not a backup of k3s/],
    installation: [`${ALL} --root host`, '--installation k3s', /not a backup of k3s/],
    quiet: [DRY, '--quiet', /^would restore/m],
  },
  { prepare },
);
for (const [title, run] of TESTS) test(title, run);

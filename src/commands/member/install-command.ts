/** The `member install` command. */
import { UsageError } from '../../errors.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { defineCommand } from '../../ui/command.ts';
import { PLAN_FLAGS, runControl } from './plan-print.ts';

const FLAGS = {
  ...PLAN_FLAGS,
  'data-dir': { kind: 'text', text: 'Install into this directory, and manage no service' },
  'no-lock': SHARED_FLAGS['no-lock'],
  gone: { kind: 'list', text: 'Go on although this member does not answer, because its host is gone' },
  'allow-lower-revision': { kind: 'boolean', text: 'Go on although clients can see the revision fall' },
} as const satisfies Flags;

const SERVICE_FLAGS = Object.keys(FLAGS).filter(
  (name) => !['data-dir', 'no-lock', 'allow-lower-revision', 'dry-run', 'yes'].includes(name),
);

export const install = defineCommand({
  name: 'member install',
  summary: 'Put a restored directory into service on this host',
  detail:
    'Takes a directory from restore --all-members. Works for a static pod, a systemd unit and a Docker container. Run it as root, after member stop on all other hosts. It refuses with 4 if the directory is damaged, is of another member or has a lower revision, if the disk lacks room, or if a peer may run another cluster. The old data is kept as member.old-TIME. It ends when the member serves and, on kubeadm, kubectl works; or it names the peers that it waits for. A second run finishes an interrupted one. It refuses a directory whose cluster has taken writes since. With --data-dir, it only exchanges the data, as in the volume of a StatefulSet. DIR can then be - for a tar stream.',
  operands: { usage: 'DIR', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['member install out/cp1.etcd', 'show the plan, ask, and install the directory'],
    ['member install out/cp1.etcd --gone cp3', 'the host of cp3 is lost for good'],
    ['member install - --data-dir /data --yes < cp1.tar.gz', 'install a stream into a volume'],
  ],
  async run(call) {
    const { installMember } = await import('./install.ts');
    const { gone, 'data-dir': dataDir, 'allow-lower-revision': allowsLowerRevision } = call.flags;
    const unused = dataDir === undefined ? undefined : SERVICE_FLAGS.find((name) => call.given.has(name));
    if (unused)
      throw new UsageError('usage', `${flagText('data-dir')} cannot be combined with ${flagText(unused)}`);
    if (dataDir === undefined && call.flags['no-lock'])
      throw new UsageError('usage', `${flagText('no-lock')} needs ${flagText('data-dir')}`);
    const choices = { gone, dataDir, allowsLowerRevision, noLock: call.flags['no-lock'] };
    await runControl(call, 'install', (options, context) =>
      installMember(call.operands[0]!, { ...options, ...choices }, context),
    );
  },
});

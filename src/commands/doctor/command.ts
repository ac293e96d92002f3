/** The `doctor` command. */
import { GATHER_FLAGS } from '../../host/flags.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { doctorText } from './print.ts';

const FLAGS = {
  ...GATHER_FLAGS,
  facts: { kind: 'text', text: 'Replay the saved output of doctor --json, and touch no host' },
} as const satisfies Flags;

const EXIT_STATUS = { healthy: 'good', 'cause-found': 'damage', undecided: 'failed' } as const;

export const doctorCommand = defineOperation({
  name: 'doctor',
  summary: 'Explain why etcd is down on this host, and what to type next',
  detail: [
    'Finds the etcd of kubeadm, systemd, Docker, podman, k3s or RKE2, or a running process. Checks its settings, certificates, ports, disk and data, and asks the other members.',
    'If the host has several members, it shows the state of each, and diagnoses the one to repair first.',
    'Prints the first cause, its proof, a table of the members, and the commands that are safe now. Changes nothing. Run it as root.',
    'Exits with 0 if etcd is healthy, with 3 if a cause was found, and with 1 if it is undecided or there is no etcd.',
  ],
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: FLAGS,
  unusedFlags: ['identity'],
  examples: [
    ['doctor', 'check the etcd of this host'],
    ['doctor --compare', 'also compare the data of the members'],
    ['doctor --json', 'print the id of the cause, and all facts'],
    ['doctor --facts ticket.json', 'replay that output on another machine'],
    ['doctor --root /mnt/disk', 'check the disk of a host that does not boot'],
  ],
  load: async () => (await import('./doctor.ts')).doctor,
  inputCount: 0,
  text: (result, { flags }) => ({
    text: doctorText(result, { isReplay: flags.facts !== undefined }),
    verdict: result.verdict,
    isLimited: result.risks.length > 0,
  }),
  status: ({ verdict }) => EXIT_STATUS[verdict],
});

/** Explains why the etcd of this host is down. Throws `host.none`, `host.several`, `host.unresolved` and `io.` errors. */
export const doctor = doctorCommand.call;

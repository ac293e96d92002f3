/** The `doctor` command. */
import { DOCTOR_FLAGS, doctorEntry, runDoctor } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { doctorText } from './print.ts';

const EXIT_STATUS = { HEALTHY: 'good', 'CAUSE FOUND': 'damage', UNDECIDED: 'failed' } as const;

export const doctor = defineCommand({
  name: 'doctor',
  summary: 'Explain why etcd is down on this host, and what to type next',
  detail:
    'Finds the etcd of kubeadm, systemd, Docker, k3s or RKE2, or a running process. Checks its settings, certificates, ports, disk and data, and asks the other members. Prints the first cause, its proof, a table of the members, and the commands that are safe now. Changes nothing. Run it as root. Exits with 0 if etcd is healthy, with 3 if a cause was found, and with 1 if it is undecided or there is no etcd.',
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: DOCTOR_FLAGS,
  examples: [
    ['doctor', 'check the etcd of this host'],
    ['doctor --compare', 'also compare the contents of the members'],
    ['doctor --json', 'print the id of the cause, and all facts'],
    ['doctor --facts ticket.json', 'replay that output on another machine'],
    ['doctor --root /mnt/disk', 'check the disk of a host that does not boot'],
  ],
  run,
});

async function run(call: CommandCall<typeof DOCTOR_FLAGS>): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const report = await runDoctor(call, await call.context());
  if (formatOf(call) === 'simple')
    writeVerdicts(call, doctorText(report, { isReplay: call.flags.facts !== undefined }));
  else print({ entries: [doctorEntry(report)] });
  return EXIT_STATUS[report.verdict];
}

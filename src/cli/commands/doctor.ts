/** The `doctor` command. */
import { ToolError, UsageError } from '../../errors.ts';
import { parseUrls } from '../../format/urls.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import type { ExitStatus } from '../exit.ts';
import { type Flags, flagText } from '../../library/flags.ts';
import { hostOptionsOf } from '../host-flags.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import { writeVerdicts } from '../print/verdict-colours.ts';
import { HOST_FLAGS } from '../../library/shared-flags.ts';
import { doctorEntry, doctorText, noHostEntry } from './doctor-printer.ts';

const FLAGS = {
  ...HOST_FLAGS,
  peer: { kind: 'list', text: 'Also ask the member at this peer URL; may be repeated' },
  timeout: { kind: 'duration', default: '2s', text: 'Wait this long for each answer of a member' },
} as const satisfies Flags;

const EXIT_STATUS = { HEALTHY: 'good', 'CAUSE FOUND': 'damage', UNDECIDED: 'failed' } as const;
/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export const doctor = defineCommand({
  name: 'doctor',
  summary: 'Explain why etcd is down on this host, and what to type next',
  detail:
    'Finds the etcd of kubeadm, systemd, k3s or RKE2, or a running process. Checks its settings, certificates, ports, disk and data, and asks the other members. Prints the cause, its proof, the commands for this host, and the remedy to avoid. Changes nothing. Run it as root. Exits with 0 if etcd is healthy, with 3 if a cause was found, and with 1 if it is undecided or there is no etcd. docs/doctor.md lists the causes.',
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['doctor', 'check the etcd of this host'],
    ['doctor --json', 'print a stable id for each cause'],
    ['doctor --root /mnt/disk', 'check the disk of a host that does not boot'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const { flags } = call;
  const print = choosePrinter(call);
  const isSimple = formatOf(call) === 'simple';
  const peerUrls = parseUrls(
    flags.peer,
    (message) => new UsageError('usage', `${flagText('peer')}: ${message}`),
  );
  const timeoutMs = Math.min(Math.ceil(flags.timeout) || Infinity, TIMEOUT_MS_MAX);
  const { ETCDCTL_CERT: certFile, ETCDCTL_KEY: keyFile } = call.environment;
  const client = certFile && keyFile ? { certFile, keyFile, caFile: undefined, isGiven: true } : undefined;
  const { diagnoseHost } = await import('../../ops/doctor.ts');
  const report = await diagnoseHost(
    { ...hostOptionsOf(call), peerUrls, timeoutMs, client },
    await call.context(),
  ).catch((error: unknown) => {
    if (!isSimple && error instanceof ToolError) print({ entries: [noHostEntry(error)] });
    throw error;
  });
  if (isSimple) writeVerdicts(call, doctorText(report));
  else print({ entries: [doctorEntry(report)] });
  return EXIT_STATUS[report.verdict];
}

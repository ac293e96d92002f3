/** The options of `doctor`, and its library function. */
import { UsageError } from '../../errors.ts';
import { parseUrls } from '../../format/urls.ts';
import type { Cause } from '../../host/doctor/diagnosis.ts';
import type { Context } from '../../input/context.ts';
import type { DoctorReport } from '../../ops/doctor.ts';
import { callFunction } from '../call.ts';
import { type FlagCall, type Flags, flagText } from '../flags.ts';
import { hostOptionsOf } from '../host-flags.ts';
import type { OptionsOf } from '../options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../report-entry.ts';
import { HOST_FLAGS } from '../shared-flags.ts';

export const DOCTOR_FLAGS = {
  ...HOST_FLAGS,
  peer: { kind: 'list', text: 'Also ask the member at this peer URL; may be repeated' },
  timeout: { kind: 'duration', default: '2s', text: 'Wait this long for each answer of a member' },
} as const satisfies Flags;

/** The options of {@link doctor}. */
export type DoctorOptions = OptionsOf<typeof DOCTOR_FLAGS>;

/** Explains why the etcd of this host is down. Throws `host.none`, `host.several`, `host.unresolved` and `io.` errors. */
export function doctor(options: DoctorOptions = {}): Promise<DoctorResult> {
  return callFunction({ flags: DOCTOR_FLAGS, inputs: [], options }, async (call, context) =>
    documentOf(doctorEntry(await runDoctor(call, context))),
  );
}

/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export async function runDoctor(
  call: FlagCall<typeof DOCTOR_FLAGS>,
  context: Context,
): Promise<DoctorReport> {
  const { flags } = call;
  const peerUrls = parseUrls(
    flags.peer,
    (message) => new UsageError('usage', `${flagText('peer')}: ${message}`),
  );
  const timeoutMs = Math.min(Math.ceil(flags.timeout) || Infinity, TIMEOUT_MS_MAX);
  const { ETCDCTL_CERT: certFile, ETCDCTL_KEY: keyFile } = call.environment;
  const client = certFile && keyFile ? { certFile, keyFile, caFile: undefined, isGiven: true } : undefined;
  const { diagnoseHost } = await import('../../ops/doctor.ts');
  return await diagnoseHost({ ...hostOptionsOf(call), peerUrls, timeoutMs, client }, context);
}

/** The report of {@link doctor}, as `--json` prints it. */
export type DoctorResult = DocumentOf<ReturnType<typeof doctorEntry>>;

const causeJson = ({ id, summary, proof, steps, avoid }: Cause) => ({
  id,
  summary,
  proof,
  steps: steps.map((one) => ({ ...one })),
  avoid: avoid ?? null,
});

export function doctorEntry(report: DoctorReport) {
  const { verdict, causes, warnings, notChecked, host, undecided } = report;
  const idsOf = (list: ReadonlyArray<{ id: string }>): string => list.map(({ id }) => id).join(', ');
  return [
    { json: 'verdict', field: 'Verdict', column: 'verdict', value: verdict },
    { json: 'causes', value: causes.map(causeJson) },
    { json: 'warnings', value: warnings.map(causeJson) },
    { json: 'notChecked', value: notChecked.map((one) => ({ ...one })) },
    { field: 'Causes', column: 'causes', value: idsOf(causes) },
    { field: 'Warnings', column: 'warnings', value: idsOf(warnings) },
    { field: 'Not checked', column: 'not checked', value: idsOf(notChecked) },
    {
      json: 'host',
      value: Object.fromEntries(Object.entries(host).map(([name, value]) => [name, value ?? null])),
    },
    { json: 'running', field: 'Running', value: report.isRunning ?? null },
    { json: 'caughtUp', value: report.hasCaughtUp ?? null },
    { json: 'memberId', field: 'Member', value: report.memberId ?? null },
    { json: 'clusterId', field: 'Cluster', value: report.clusterId ?? null },
    {
      json: 'lastError',
      field: 'Last error',
      value: undecided?.lastError ?? report.unexplainedError ?? null,
    },
    { json: 'nextSteps', value: undecided?.steps.map((one) => ({ ...one })) ?? [] },
  ] as const satisfies ReportEntry;
}

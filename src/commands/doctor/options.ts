/** The options of `doctor`, and its library function. */
import { UsageError } from '../../errors.ts';
import { parseUrls } from '../../format/urls.ts';
import type { Diagnosis } from '../../host/doctor/diagnosis.ts';
import type { Cause, DoctorReport } from '../../host/doctor/report.ts';
import type { Context } from '../../context.ts';
import type { DiagnosisOptions } from './doctor.ts';
import { callFunction } from '../../ui/old-call.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { hostOptionsOf } from '../../ui/host-flags.ts';
import { contradiction } from '../../ui/key-range.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry, type ReportValue } from '../../ui/report-entry.ts';
import { HOST_FLAGS } from '../../ui/shared-flags.ts';

/** The flags with which `doctor` and `member replace` gather their facts. */
export const GATHER_FLAGS = {
  ...HOST_FLAGS,
  peer: { kind: 'list', text: 'Also ask the member at this peer URL; may be repeated' },
  compare: { kind: 'boolean', text: 'Compare the hashes of the members, if the quorum can spare one' },
  timeout: { kind: 'duration', default: '2s', text: 'Wait this long for each answer of a member' },
} as const satisfies Flags;

export const DOCTOR_FLAGS = {
  ...GATHER_FLAGS,
  facts: { kind: 'text', text: 'Replay the saved output of doctor --json, and touch no host' },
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

/** @internal */
export function diagnosisOptionsOf(call: FlagCall<typeof GATHER_FLAGS>): DiagnosisOptions {
  const { flags } = call;
  const { ETCDCTL_CERT: certFile, ETCDCTL_KEY: keyFile } = call.environment;
  return {
    ...hostOptionsOf(call),
    peerUrls: parseUrls(flags.peer, (message) => new UsageError('usage', `${flagText('peer')}: ${message}`)),
    isCompareAsked: flags.compare,
    timeoutMs: Math.min(Math.ceil(flags.timeout) || Infinity, TIMEOUT_MS_MAX),
    client: certFile && keyFile ? { certFile, keyFile, caFile: undefined } : undefined,
  };
}

/** @internal */
export async function runDoctor(call: FlagCall<typeof DOCTOR_FLAGS>, context: Context): Promise<Diagnosis> {
  const { diagnoseHost, replayFacts } = await import('./doctor.ts');
  if (call.flags.facts === undefined) return await diagnoseHost(diagnosisOptionsOf(call), context);
  const unused = Object.keys(GATHER_FLAGS).find((name) => call.given.has(name));
  if (unused !== undefined) throw contradiction('facts', unused);
  return replayFacts(call.flags.facts);
}

/** The report of {@link doctor}, as `--json` prints it. */
export type DoctorResult = DocumentOf<ReturnType<typeof doctorEntry>>;

const causeJson = ({ id, summary, proof, advice }: Cause) => ({ id, summary, proof, advice: advice ?? null });

export function doctorEntry({ verdict, cause, warnings, steps, members, notChecked, facts }: DoctorReport) {
  const isRunning = facts.isRunning || (facts.unobserved === undefined ? false : null);
  return [
    { json: 'verdict', field: 'Verdict', column: 'verdict', value: verdict },
    { json: 'cause', value: cause ? causeJson(cause) : null },
    { json: 'warnings', value: warnings.map(causeJson) },
    { field: 'Cause', column: 'cause', value: cause?.id ?? '' },
    { field: 'Warnings', column: 'warnings', value: warnings.map(({ id }) => id).join(', ') },
    { json: 'steps', value: steps.map((one) => ({ ...one })) },
    { json: 'members', value: members.map((one) => ({ ...one })) },
    { json: 'running', field: 'Running', value: isRunning },
    { json: 'lastError', field: 'Last error', value: facts.lastError ?? null },
    { json: 'notChecked', value: notChecked },
    { json: 'facts', value: facts as ReportValue },
  ] as const satisfies ReportEntry;
}

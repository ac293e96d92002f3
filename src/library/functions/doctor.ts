/** The options of `doctor`, and its library function. */
import { UsageError } from '../../errors.ts';
import { parseUrls } from '../../format/urls.ts';
import type { Context } from '../../input/context.ts';
import type { DoctorReport } from '../../ops/doctor.ts';
import { callFunction } from '../call.ts';
import { type FlagCall, type Flags, flagText } from '../flags.ts';
import { hostOptionsOf } from '../host-flags.ts';
import type { OptionsOf } from '../options.ts';
import type { Plain } from '../plain.ts';
import { HOST_FLAGS } from '../shared-flags.ts';

export const DOCTOR_FLAGS = {
  ...HOST_FLAGS,
  peer: { kind: 'list', text: 'Also ask the member at this peer URL; may be repeated' },
  timeout: { kind: 'duration', default: '2s', text: 'Wait this long for each answer of a member' },
} as const satisfies Flags;

/** The options of {@link doctor}. */
export type DoctorOptions = OptionsOf<typeof DOCTOR_FLAGS>;

/** Explains why the etcd of this host is down. Throws `host.none`, `host.several`, `host.unresolved` and `io.` errors. */
export function doctor(options: DoctorOptions = {}): Promise<Plain<DoctorReport>> {
  return callFunction({ flags: DOCTOR_FLAGS, inputs: [], options }, runDoctor);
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

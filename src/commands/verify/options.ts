/** The options of `verify`, and its library function. */
import { adviceText } from '../../check/advice.ts';
import { type Layer, LAYERS, type VerifyReport } from '../../check/report.ts';
import { ToolError, UsageError } from '../../errors.ts';
import type { verifySnapshot, VerifySnapshotOptions } from './verify.ts';
import { callFunction } from '../../ui/old-call.ts';
import { askedCluster } from '../../ui/connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { findingJson } from '../../ui/report-entry.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const VERIFY_FLAGS = {
  quick: SHARED_FLAGS.quick,
  layers: {
    kind: 'list',
    words: LAYERS,
    text: 'Check only these layers, separated by commas (default: all)',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'max-size': {
    kind: 'integer',
    min: 1,
    text: 'Reject archives that unpack to more bytes (default: 256 GiB)',
  },
  'max-ratio': {
    kind: 'integer',
    min: 1,
    text: 'Reject a higher compression ratio beyond the first GiB (default: 250)',
  },
  'max-entries': { kind: 'integer', min: 1, text: 'Reject archives with more entries (default: 20,000)' },
  ...CONNECTION_FLAGS,
  endpoints: { kind: 'list', text: 'Compare with the cluster of this running member, http://host:port' },
} as const satisfies Flags;

/** The options of {@link verify}. */
export type VerifyOptions = OptionsOf<typeof VERIFY_FLAGS>;

/**
 * Verifies one backup, database or data directory. Damage is not an error: read `verdict` and `findings`. Sizes are in
 * bytes. Throws `io.not-found` if the input does not exist, and `rpc.status` if a given cluster does not answer.
 */
export function verify(input: string, options: VerifyOptions = {}): Promise<VerifyResult> {
  return callFunction({ flags: VERIFY_FLAGS, inputs: [input], options }, async (call, context) => {
    const verifyOne = await loadVerifier(call);
    const report = await verifyOne(input, readVerifyOptions(call), context);
    const absence = report.findings.find(({ code }) => code === 'io.not-found');
    if (absence && report.verdict === 'UNCHECKED')
      throw new ToolError(absence.code, absence.message, { where: absence.where });
    return verifyJson(report);
  });
}

export function readVerifyOptions({ flags }: FlagCall<typeof VERIFY_FLAGS>): VerifySnapshotOptions {
  const limits = {
    ...(flags['max-size'] !== undefined && { sizeBytesMax: flags['max-size'] }),
    ...(flags['max-ratio'] !== undefined && { ratioMax: flags['max-ratio'] }),
    ...(flags['max-entries'] !== undefined && { entriesMax: flags['max-entries'] }),
  };
  const layers = flags.layers.length === 0 ? undefined : flags.layers.map(readLayer);
  return { layers, isQuick: flags.quick, walDir: flags['wal-dir'], limits };
}

/** Ignores letter case. Throws `usage` for an unknown name. */
function readLayer(name: string): Layer {
  const layer = LAYERS.find((one) => one.toLowerCase() === name.toLowerCase());
  if (layer) return layer;
  throw new UsageError(
    'usage',
    `${flagText('layers')} takes ${LAYERS.join(', ')}, not ${JSON.stringify(name)}`,
  );
}

/** Returns the check of one input. Loads the client only if there is a server to compare with. */
export async function loadVerifier({
  flags,
  environment,
}: FlagCall<typeof VERIFY_FLAGS>): Promise<typeof verifySnapshot> {
  // ETCDCTL_ENDPOINTS alone does not ask for the comparison, so that a check stays offline by default.
  const server = flags.endpoints.length > 0 ? askedCluster(flags, environment) : undefined;
  if (!server) return (await import('./verify.ts')).verifySnapshot;
  const { verifyAgainstCluster } = await import('./cluster-match.ts');
  return (path, options, context) => verifyAgainstCluster(path, { ...options, server }, context);
}

/** The report of {@link verify}, as `--json` prints it. */
export type VerifyResult = ReturnType<typeof verifyJson>;

export function verifyJson(report: VerifyReport) {
  const { alarms: _alarms, receivedIndex: _receivedIndex, ...shown } = report;
  return { ...shown, findings: report.findings.map(findingJson), next: adviceText(report.next) };
}

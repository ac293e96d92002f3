/** The facts as a stored format: the output of `doctor --json`, in every version. */
import { posix } from 'node:path';
import { UsageError } from '../../errors.ts';
import { assertReadableVersion, parseStored, readMarker } from '../../format/stored-version.ts';
import { step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { type DoctorFacts, FACTS } from './facts.ts';

const VERSION = 4;

/** The fields in which the first version differs. The second has none of them, and neither has a marker. */
interface FirstVersion {
  host?: {
    source?: unknown;
    control?: { kind?: string; rancherDir?: string; heldBy?: string; policy?: string; dropIn?: string };
    stop?: object;
  };
  store?: { usage?: Record<string, unknown> };
}

/** Returns the facts with their version. */
export const saveFacts = (facts: DoctorFacts): object => ({ version: VERSION, ...facts });

/** Returns the facts in the output of `doctor --json`. Throws `format.newer`, and `usage` for any other text. */
export function parseFacts(text: string, file: string): DoctorFacts {
  // `ssh -t` adds the prompt of sudo, and its own last line.
  const json = text.slice(Math.max(text.search(/\{\s*"/), 0), text.lastIndexOf('}') + 1);
  const report = parseStored(json) as { facts?: FirstVersion } | null | undefined;
  const marker = readMarker(report?.facts);
  assertReadableVersion(marker, { known: VERSION, file, what: 'the facts' });
  if (marker === undefined && report?.facts) migrateFacts(report.facts);
  addRke2Directory(report?.facts?.host);
  const result = FACTS.safeParse(report?.facts);
  if (result.success) return result.data;
  const field = ['facts', ...result.error.issues[0]!.path].join('.');
  const isObject = typeof report === 'object' && report !== null && !Array.isArray(report);
  const reason = isObject ? `${field} is missing or invalid` : 'it is not a JSON object';
  throw new UsageError('usage', `cannot replay ${file}: ${reason}`, {
    hint: step('on the host of the member, save the output of', sh`etcdkit doctor --json`),
  });
}

/** Earlier facts have RKE2's directory only in the path of `server/db/etcd/config`. */
function addRke2Directory(host: FirstVersion['host']): void {
  if (host?.control?.kind === 'rke2' && typeof host.source === 'string')
    host.control.rancherDir ??= posix.join(host.source, '../../../..');
}

/** Changes facts of the first version to the current one. Later versions have only added fields and words. */
function migrateFacts({ host, store }: FirstVersion): void {
  const control = host?.control;
  if (control?.heldBy !== undefined) {
    host!.stop = { purpose: 'unknown', path: control.heldBy, policy: control.policy };
    // `policy` was the saved one, which the stop had turned off.
    if (control.kind === 'container') control.policy = 'no';
    else control.dropIn = control.heldBy;
  }
  const { liveBytes, historyBytes } = store?.usage ?? {};
  if (typeof liveBytes === 'number' && typeof historyBytes === 'number') {
    const rows = [
      { name: 'keys', sizeBytes: liveBytes, use: 'live' },
      { name: 'earlier revisions', sizeBytes: historyBytes, use: 'history' },
    ];
    store!.usage = {
      rows: rows.sort((a, b) => b.sizeBytes - a.sizeBytes),
      defragmentedBytes: liveBytes + historyBytes,
      compactedBytes: liveBytes,
    };
  }
}

/**
 * Builds the final report of a check, including the next step for the operator and the reports for unreadable inputs.
 */
import { type Finding, findingOf, ToolError } from '../errors.ts';
import type { ByteLine } from '../input/byte-line.ts';
import { type InputKind, isDirectoryKind } from '../member/paths.ts';
import { schemaVersionOf, type SchemaState } from '../store/schema/state.ts';
import type { AdvisedStep } from './advice.ts';
import { type Facts, Findings, type VerifyReport } from './report.ts';

/** Number of attempts to read an input that keeps changing. */
export const TRIES = 3;

type Judged = Pick<VerifyReport, 'path' | 'kind' | 'bytes' | 'facts' | 'starts' | 'origin'>;

/** Returns the report of a completed check. */
export function reportOf(findings: Findings, { bytes, kind, ...rest }: Judged): VerifyReport {
  const verdict = findings.verdict();
  return {
    ...rest,
    kind,
    verdict,
    damageCount: findings.damageCount,
    layers: findings.layers(),
    findings: findings.kept,
    bytes: sumByName(bytes),
    totalBytes: bytes.reduce((sum, line) => sum + line.bytes, 0),
    next: { step: (isDirectoryKind(kind) ? stepForDirectory : stepForFile)(rest.path, kind, findings) },
  };
}

/** Returns the versions, consistent index and term as report facts. */
export function versionFacts(state: SchemaState): Facts {
  const schema = `before 3.6 (schema of ${schemaVersionOf(state) ?? 'an unknown version'})`;
  return {
    storageVersion: state.storageVersion ?? schema,
    ...(state.clusterVersion ? { clusterVersion: state.clusterVersion } : {}),
    ...(state.consistentIndex === undefined ? {} : { consistentIndex: state.consistentIndex }),
    ...(state.term === undefined ? {} : { term: state.term }),
  };
}

/** Merges lines that have the same label and status. */
function sumByName(lines: readonly ByteLine[]): ByteLine[] {
  const sums = new Map<string, ByteLine>();
  for (const line of lines) {
    const key = `${line.what} ${line.status}`;
    const sum = sums.get(key);
    if (sum) sum.bytes += line.bytes;
    else sums.set(key, { ...line });
  }
  return [...sums.values()];
}

/** Returns the report for a `file` that changed during every attempt. */
export function changed(path: string, kind: InputKind, file: string): VerifyReport {
  const error = new ToolError(
    'backup.changing',
    `${file} changed while it was read, ${TRIES} times in a row`,
    { where: { file }, hint: 'take a backup from the running member: etcdctl snapshot save FILE' },
  );
  return {
    ...unreadable(path, kind, error),
    verdict: 'CHANGED WHILE READ',
    damageCount: 0,
    next: { step: { kind: 'save-running' } },
  };
}

/**
 * Returns the report for an unreadable input. `known` lists earlier findings that may have caused the error. Rethrows
 * `error` if it is not a `ToolError`.
 */
export function unreadable(
  path: string,
  kind: VerifyReport['kind'],
  error: unknown,
  known: readonly Finding[] = [],
): VerifyReport {
  if (!(error instanceof ToolError)) throw error;
  const findings = new Findings();
  for (const finding of [...known, findingOf(error, 'fatal')]) findings.layer('file')(finding);
  return {
    path,
    kind,
    verdict: 'UNREADABLE',
    damageCount: findings.damageCount,
    layers: findings.layers(),
    findings: findings.kept,
    bytes: [],
    totalBytes: 0,
    facts: {},
    starts: [],
    next: { step: stepAfter(error) },
  };
}

/** Returns the next step for an input that could not be checked. */
export function stepAfter({ code, hint }: ToolError): AdvisedStep {
  if (hint !== undefined) return { kind: 'hint', hint };
  if (code === 'io.not-found') return { kind: 'check-path' };
  return { kind: code === 'bundle.command' ? 'check-command' : 'other-input' };
}

function stepForDirectory(path: string, kind: VerifyReport['kind'], findings: Findings): AdvisedStep {
  if (findings.damageCount > 0) return { kind: 'do-not-start' };
  if (kind === 'log directory') return { kind: 'check-directory' };
  const isFullyChecked = findings.layers().every(({ status }) => status === 'checked');
  return isFullyChecked ? { kind: 'start' } : { kind: 'check-all-layers', path };
}

/** Suggests a command only if it would accept the file. */
function stepForFile(path: string, kind: VerifyReport['kind'], findings: Findings): AdvisedStep {
  if (findings.damageCount === 0) return { kind: 'restore', path, hasDigest: kind === 'backup' };
  const isFullyChecked = findings
    .layers()
    .every(({ layer, status }) => layer === 'log' || status === 'checked');
  const otherCount = findings.damageCount - findings.freelistDamageCount;
  if (isFullyChecked && otherCount === 0) return { kind: 'defrag', path };
  const sizeCount = findings.kept.filter(({ code }) => code === 'backup.size').length;
  if (isFullyChecked && kind === 'database' && otherCount === sizeCount) return { kind: 'fetch-again', path };
  return { kind: 'other-backup' };
}

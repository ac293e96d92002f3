/**
 * Builds the final report of a check, including the next step for the operator and the reports for unreadable inputs.
 */
import { pathArgument } from '../bytes/text/shell.ts';
import { type Finding, findingOf, ToolError } from '../errors.ts';
import type { ByteLine } from '../input/byte-line.ts';
import type { InputKind } from '../member/paths.ts';
import { schemaVersionOf, type SchemaState } from '../store/schema/state.ts';
import { restoreCommand } from './advice.ts';
import { Findings, type VerifyReport } from './report.ts';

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
    next:
      kind === 'backup' || kind === 'database'
        ? fileAdvice(rest.path, kind, findings)
        : directoryAdvice(rest.path, kind, findings),
  };
}

/** Returns the versions, consistent index and term as report facts. */
export function versionFacts(state: SchemaState): VerifyReport['facts'] {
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

/** Returns the advice for a directory. */
function directoryAdvice(path: string, kind: VerifyReport['kind'], findings: Findings): string {
  if (findings.damageCount > 0) return 'do not start a server on it';
  if (kind === 'log directory')
    return 'the WAL is intact; pass the data directory to check whether a server can start';
  if (findings.layers().every(({ status }) => status === 'checked')) return 'a server can start from it';
  return `no damage in the checked layers; to check all of them: etcdkit snapshot verify ${pathArgument(path)}`;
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
    next: 'etcd is writing to it: take a backup with etcdctl snapshot save',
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
    next: stepAfter(error),
  };
}

/** Returns the next step for an input that could not be checked. */
export function stepAfter({ code, hint }: ToolError): string {
  if (hint !== undefined) return hint;
  if (code === 'io.not-found') return 'the path does not exist: check it';
  if (code === 'bundle.command') return 'nothing was checked: see the output of the command';
  return 'use another backup or another member';
}

/** Returns the next step for the operator. A command is suggested only if it would accept the file. */
export function fileAdvice(path: string, kind: 'backup' | 'database', findings: Findings): string {
  const file = pathArgument(path);
  const restore = `${restoreCommand(path)}${kind === 'database' ? ' --skip-hash-check' : ''}`;
  if (findings.damageCount === 0)
    return `${kind === 'database' ? 'has no SHA-256, but ' : ''}can be restored: ${restore}`;
  const isFullyChecked = findings
    .layers()
    .every(({ layer, status }) => layer === 'log' || status === 'checked');
  const otherCount = findings.damageCount - findings.freelistDamageCount;
  if (isFullyChecked && otherCount === 0)
    return `only the freelist is damaged and no key is affected; repair it: etcdkit defrag ${file} -o NEW`;
  const sizeCount = findings.kept.filter(({ code }) => code === 'backup.size').length;
  if (isFullyChecked && kind === 'database' && otherCount === sizeCount)
    return `every key is present, but no SHA-256 confirms the values; fetch the file again, or run: ${restore}`;
  return 'use another backup if you have one';
}

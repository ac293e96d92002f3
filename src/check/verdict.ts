/**
 * Builds the final report of a check, including the next step for the operator and the reports for unreadable inputs.
 */
import { basename } from 'node:path';
import { type Finding, findingOf, RefusedError, ToolError, UnsupportedError } from '../errors.ts';
import { DATABASE_NAME } from '../format/datadir.ts';
import { formatId } from '../format/ids.ts';
import { ALARM_TYPE, type AlarmMember, alarmName } from '../format/proto/rpcpb.ts';
import type { ByteLine } from '../input/byte-line.ts';
import { findUnsupportedVersion } from '../datadir/data-version.ts';
import { memberAround, MistakenDirectoryError } from '../datadir/locate.ts';
import { type InputKind, isDirectoryKind } from '../datadir/paths.ts';
import { type SchemaState, schemaVersionOf } from '../store/schema/state.ts';
import { changedWhileRead } from '../store/database.ts';
import { hintSteps, step } from '../base/text/step.ts';
import type { AdvisedAction } from './advice.ts';
import { restorePartStep, verifyCommand } from './advice.ts';
import { type Facts, Findings, leavesUnchecked, type VerifyReport } from './report.ts';

/** Number of attempts to read an input that keeps changing. */
export const TRIES = 3;

const isCorruptAlarm = ({ code, severity }: Finding): boolean =>
  code === 'schema.corrupt' && severity !== 'note';

type Judged = Pick<
  VerifyReport,
  'path' | 'kind' | 'bytes' | 'facts' | 'starts' | 'receivedIndex' | 'origin'
> & { alarms: readonly AlarmMember[] };

/** Returns the report of a completed check. */
export function buildVerifyReport(findings: Findings, { bytes, kind, ...rest }: Judged): VerifyReport {
  const verdict = findings.verdict();
  const hasPages = findings.layers().some(({ layer, status }) => layer === 'pages' && status !== 'skipped');
  const isDatabaseIntact = findings
    .layers()
    .every(({ layer, fatal, lossy }) => layer === 'WAL' || fatal + lossy === 0);
  const alarms = [...new Set(rest.alarms.map(({ alarm }) => alarmName(alarm)))];
  return {
    ...rest,
    alarms: rest.alarms.map(({ memberId, alarm }) => ({ memberId: formatId(memberId), alarm })),
    facts: { ...rest.facts, ...(alarms.length > 0 && { alarms }) },
    kind,
    verdict,
    // etcd can panic on any page or row, so a start is promised only for a database that was found intact.
    ...(!(hasPages && isDatabaseIntact) && {
      starts: rest.starts.filter(({ obstacle }) => obstacle !== undefined),
    }),
    ...(verdict === 'UNCHECKED' && { starts: [] }),
    damageCount: findings.damageCount,
    layers: findings.layers(),
    findings: findings.kept,
    bytes: sumByName(bytes),
    totalBytes: bytes.reduce((sum, line) => sum + line.bytes, 0),
    next: { step: nextStep({ ...rest, kind }, findings) },
  };
}

/**
 * Returns the versions, consistent index and term as report facts. Unless `isComplete` is set, a missing field may be
 * lost, and does not show an old version.
 */
export function versionFacts(state: SchemaState, { isComplete }: { isComplete: boolean }): Facts {
  const version = findUnsupportedVersion(state, undefined) ?? schemaVersionOf(state);
  const hasMeta = isComplete && state.consistentIndex !== undefined;
  const storageVersion = state.storageVersion ?? (hasMeta ? `before 3.6 (schema of ${version})` : undefined);
  return {
    ...(storageVersion !== undefined && { storageVersion }),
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
  return {
    ...unreadable(path, kind, changedWhileRead({ source: { name: file }, tries: TRIES })),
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
  const cause = findingOf(error, 'fatal');
  // Every member has a database, so a directory without one is damaged.
  const isDatabase = basename(error.where?.file ?? '') === DATABASE_NAME;
  if (isDirectoryKind(kind) && error.code === 'io.not-found' && isDatabase) cause.affects = 'file';
  const isDeclined = error instanceof UnsupportedError || error instanceof RefusedError;
  if (isDeclined && !leavesUnchecked(cause)) cause.affects = 'format';
  // An archive whose entries were all skipped is intact.
  if (error.code === 'bundle.entry') cause.affects = 'access';
  for (const finding of [...known, cause]) findings.layer('SHA-256')(finding);
  return {
    path,
    kind,
    verdict: findings.verdict(),
    damageCount: findings.damageCount,
    layers: findings.layers(),
    findings: findings.kept,
    bytes: [],
    totalBytes: 0,
    facts: {},
    starts: [],
    alarms: [],
    next: { step: stepAfter(error) },
  };
}

/** Returns the next step for an input that could not be checked. */
export function stepAfter(error: ToolError): AdvisedAction {
  if (error instanceof MistakenDirectoryError)
    return { kind: 'hint', hint: [step(error.advice, verifyCommand(error.instead, undefined))] };
  if (error.hint !== undefined) return { kind: 'hint', hint: hintSteps(error) };
  return { kind: error.code === 'io.not-found' ? 'check-path' : 'other-input' };
}

function nextStep(judged: Omit<Judged, 'bytes'>, findings: Findings): AdvisedAction {
  const { path, kind } = judged;
  if (findings.verdict() === 'UNCHECKED') {
    const hint = hintSteps(findings.kept.find(leavesUnchecked) ?? {});
    return hint.length === 0 ? { kind: 'not-checked' } : { kind: 'hint', hint };
  }
  const alarmCount = findings.kept.filter(isCorruptAlarm).length;
  if (alarmCount > 0 && alarmCount === findings.damageCount) return { kind: 'compare-members' };
  const step = isDirectoryKind(kind) ? stepForDirectory(judged, findings) : stepForFile(path, kind, findings);
  if (step.kind === 'restore' && judged.origin?.isNewer) return { kind: 'verify-with-newer' };
  const prefix = judged.origin?.prefix;
  if (step.kind === 'restore' && prefix !== undefined)
    return { kind: 'hint', hint: [restorePartStep(path, prefix)] };
  if (judged.alarms.every(({ alarm }) => alarm !== ALARM_TYPE.nospace)) return step;
  if (step.kind === 'start') return { kind: 'start-full' };
  return step.kind === 'restore' && step.hasDigest ? { kind: 'free-space', path } : step;
}

function stepForDirectory({ path, kind, starts }: Omit<Judged, 'bytes'>, findings: Findings): AdvisedAction {
  const cannotStart = starts.length > 0 && starts.every(({ obstacle }) => obstacle !== undefined);
  if (findings.damageCount > 0 || cannotStart) return { kind: 'do-not-start' };
  if (findings.kept.some(({ code }) => code === 'log.old-restore')) return { kind: 'restore-again' };
  if (kind === 'log directory') return { kind: 'check-directory' };
  const isFullyChecked = findings.layers().every(({ status }) => status === 'checked');
  return isFullyChecked ? { kind: 'start' } : { kind: 'check-all-layers', path };
}

/** Suggests a command only if it would accept the file. */
function stepForFile(path: string, kind: VerifyReport['kind'], findings: Findings): AdvisedAction {
  const isFullyChecked = findings
    .layers()
    .every(({ layer, status }) => layer === 'WAL' || status === 'checked');
  const memberDir = kind === 'database' ? memberAround(path) : undefined;
  if (findings.damageCount === 0 && memberDir !== undefined) return { kind: 'check-member', path: memberDir };
  if (findings.damageCount === 0)
    return isFullyChecked
      ? { kind: 'restore', path, hasDigest: kind === 'backup' }
      : { kind: 'check-all-layers', path };
  const otherCount = findings.damageCount - findings.freelistDamageCount;
  if (isFullyChecked && otherCount === 0) return { kind: 'defrag', path };
  const sizeCount = findings.kept.filter(({ code }) => code === 'backup.size').length;
  if (isFullyChecked && kind === 'database' && otherCount === sizeCount) return { kind: 'fetch-again', path };
  return { kind: 'other-backup' };
}

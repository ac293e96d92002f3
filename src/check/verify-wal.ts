/**
 * Verifies only the layer `log`, for a member's directory or a bare WAL directory. Reads only the small buckets of the
 * database, to compare them with the WAL.
 */
import { Pacer } from '../base/work/pacer.ts';
import { findingOf, type FindingSink, ToolError } from '../errors.ts';
import { CHANGED, retryIfChanged } from '../datadir/changing-files.ts';
import { readMemberFingerprint } from '../datadir/fingerprint.ts';
import { memberDatabasePath, recogniseWal, type WalPaths } from '../datadir/paths.ts';
import { readSchemaLeniently } from '../datadir/schema-reader.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { countsAsDamage } from './outcome.ts';
import { type Facts, Findings, type VerifyReport } from './report.ts';
import { newerVersionFinding } from '../datadir/data-version.ts';
import { changed, buildVerifyReport, TRIES, unreadable, versionFacts } from './verdict.ts';
import type { CheckOptions } from './verify.ts';
import { checkWal } from './wal.ts';

type LogOptions = Omit<CheckOptions, 'layers' | 'isQuick'>;

/**
 * Verifies the WAL at `path`. Findings are reported only after confirming that the WAL did not change during the check.
 * Throws only on an interrupt or a bug.
 */
export async function verifyWal(path: string, options: LogOptions = {}): Promise<VerifyReport> {
  const report = await verifyInput(path, options);
  for (const finding of report.findings) options.onFinding?.(finding);
  return report;
}

async function verifyInput(path: string, options: LogOptions): Promise<VerifyReport> {
  let input: WalPaths;
  try {
    input = recogniseWal(path, options);
  } catch (error) {
    return unreadable(path, 'unknown', error, options.damage);
  }
  const attempt = async (): Promise<VerifyReport | typeof CHANGED> => {
    const before = readMemberFingerprint(input);
    try {
      const report = await checkOnce(path, input, options);
      return readMemberFingerprint(input) === before ? report : CHANGED;
    } catch (error) {
      // Try again if the files changed, because a running server may have renamed or removed some of them.
      if (readMemberFingerprint(input) !== before) return CHANGED;
      if (error instanceof ToolError && error.code === 'interrupted') throw error;
      return unreadable(path, input.kind, error, options.damage);
    }
  };
  const report = await retryIfChanged(attempt, { tries: TRIES, signal: options.signal });
  return report === CHANGED ? changed(path, input.kind, input.walDir) : report;
}

async function checkOnce(path: string, input: WalPaths, options: LogOptions): Promise<VerifyReport> {
  const findings = new Findings();
  const sink = findings.layer('WAL');
  options.damage?.forEach(sink);
  const { memberDir, database } = input;
  const { state, facts = {} } =
    memberDir === undefined ? {} : readState(database ?? memberDatabasePath(memberDir), sink);
  const pacer = new Pacer({ signal: options.signal, progress: options.progress });
  const report = { path, kind: input.kind, bytes: [], facts };
  const newer = state && newerVersionFinding(state, undefined, database!);
  if (newer) sink(newer);
  const start = newer ? { starts: [] } : await checkWal({ ...report, input, state, sink, pacer });
  await options.checkFacts?.(facts, sink);
  return buildVerifyReport(findings, { ...report, ...start, alarms: start.alarms ?? state?.alarms ?? [] });
}

/** Reads the small buckets, and reports their damage. The WAL cannot be compared with a lost row. */
function readState(path: string, sink: FindingSink): { state?: SchemaState; facts?: Facts } {
  try {
    let isComplete = true;
    const state = readSchemaLeniently(path, (finding) => {
      if (!countsAsDamage(finding)) return;
      isComplete = false;
      sink(finding);
    });
    return { state, facts: versionFacts(state, { isComplete }) };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    const message = `the WAL is checked without its database, which cannot be read: ${error.message}`;
    // Every member has a database, so a directory without one is damaged.
    sink({
      ...findingOf(error, 'fatal'),
      message,
      ...(error.code === 'io.not-found' && { affects: 'file' }),
    });
    return {};
  }
}

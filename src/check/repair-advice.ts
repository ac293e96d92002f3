/** Completes the reports of `verify` with the advice that depends on the input, such as a `recover` command. */
import { resolve, sep } from 'node:path';
import { freeName } from '../base/fs/directory.ts';
import type { RecoverAdvice } from './advice.ts';
import type { Layer, VerifyReport } from './report.ts';
import { unreadable } from './verdict.ts';
import { type Affected, affectedBy, type ErrorCode, type Finding, ToolError } from '../errors.ts';
import { isFreelistDamage } from '../format/bolt/freelist.ts';
import type { OpenedInput } from '../input/input.ts';
import { isDirectoryKind } from '../datadir/paths.ts';

export type LayerFindingSink = (finding: Finding & { layer: Layer }) => void;

/** Returns the report for an input that could not be read. Rethrows interruptions and internal errors. */
export function unreadableReport(path: string, error: unknown, onFinding?: LayerFindingSink): VerifyReport {
  if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
  const report = unreadable(path, 'unknown', error);
  for (const finding of report.findings) onFinding?.(finding);
  return report;
}

/** Adjusts the report if the database is a LevelDB, which no etcd version can open. */
export function reportForEngine(report: VerifyReport, { name, level }: OpenedInput): VerifyReport {
  if (!level) return report;
  const starts = report.starts.map(({ version }) => ({ version, obstacle: 'its database is a LevelDB' }));
  if (report.damageCount > 0) return { ...report, starts };
  return { ...report, starts, next: { step: { kind: 'convert', path: name } } };
}

interface RecoverInput {
  /** The input to name in the command. Defaults to the path of the report. */
  path?: string | undefined;
  walDir?: string | undefined;
}

/** Ends the advice for a damaged input with a `recover` command. Other reports are returned unchanged. */
export function withRecoverCommand(report: VerifyReport, input: RecoverInput = {}): VerifyReport {
  const { findings, next } = report;
  const { path = report.path, walDir } = input;
  const affects = (part: Affected): boolean => findings.some((finding) => affectedBy(finding) === part);
  const has = (code: ErrorCode): boolean => findings.some((finding) => finding.code === code);
  const isForeign = affects('format') && report.totalBytes === 0;
  if (!needsRecovery(report) && !affects('disk') && !isForeign) return report;
  const output = rescuePath(path);
  const advice = (
    reason: RecoverAdvice['reason'],
    from: Pick<RecoverAdvice, 'path' | 'walDir'>,
  ): VerifyReport => ({
    ...report,
    next: { ...(reason !== 'unpack-first' && next), recover: { reason, ...from, output } },
  });
  if (has('backup.crlf') || has('backup.prefix')) return advice('after-step', { path: 'NEW' });
  if (has('bundle.bomb')) return advice('unpack-first', { path: 'UNPACKED' });
  if (isForeign) return advice('other-files', { path: 'BACKUP-OR-DATA-DIR' });
  if (next.step && 'path' in next.step) return advice('alternative', { path, walDir });
  return advice(has('bolt.meta.none') ? 'search-pages' : 'damage', { path, walDir });
}

/** Ends the advice for a damaged directory with the ways to repair it. Only `recover` can tell what is lost. */
export function withRepairAdvice(report: VerifyReport, input: OpenedInput, walDir?: string): VerifyReport {
  if (!isDirectoryKind(report.kind) || !needsRecovery(report) || input.isLocked())
    return withRecoverCommand(report, { walDir });
  const isDefragEnough =
    !input.isUnpacked && report.findings.filter(isFreelistDamage).length === report.damageCount;
  // The damage can hide the members.
  const reason = isDefragEnough ? 'freelist' : report.facts.members === 1 ? 'only-member' : 'replace-member';
  return {
    ...report,
    next: { recover: { reason, path: input.name, walDir, output: rescuePath(input.name) } },
  };
}

/** Returns whether the input has damage that `recover` can help with. It cannot tell which member is corrupt. */
function needsRecovery({ verdict, next }: VerifyReport): boolean {
  return verdict === 'DAMAGED' && next.step?.kind !== 'compare-members';
}

/** Returns a path for a recovered backup that does not exist and is outside the input. */
export function rescuePath(input: string): string {
  const isInside = (resolve() + sep).startsWith(resolve(input) + sep);
  return freeName(isInside ? resolve(input, '..', 'rescued') : 'rescued', '.db');
}

/** Report handling that `snapshot verify` and `wal verify` share. */
import { resolve, sep } from 'node:path';
import { isThere } from '../bytes/disk/directory.ts';
import { plural } from '../bytes/text/humanize.ts';
import { pathArgument } from '../bytes/text/shell.ts';
import { worstOutcome } from '../check/outcome.ts';
import type { Layer, VerifyReport } from '../check/report.ts';
import { unreadable } from '../check/verdict.ts';
import { type Finding, ToolError } from '../errors.ts';
import { isFreelistDamage } from '../format/bolt/freelist.ts';
import type { OpenedInput } from '../input/input.ts';
import { describeLosses, recoverCommand } from './recover-summary.ts';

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
  const next = `all of it can be read; etcd starts from it once it is converted: etcdkit convert ${pathArgument(name)} --to bolt -o NEW`;
  return { ...report, starts, next };
}

/** Codes for an input that is not data of etcd, or not in a form that `recover` reads. */
const FOREIGN_CODES = new Set(['kind.unknown', 'kind.empty', 'bolt.big-endian']);

interface RecoverInput {
  /** The input to name in the command. Defaults to the path of the report. */
  path?: string | undefined;
  walDir?: string | undefined;
}

/** Ends the advice for a damaged input with a `recover` command. Other reports are returned unchanged. */
export function withRecoverCommand(report: VerifyReport, input: RecoverInput = {}): VerifyReport {
  const { findings, next } = report;
  const { path = report.path, walDir } = input;
  const isDiskFailing = findings.some(({ message }) => message.endsWith(': input/output error'));
  if (worstOutcome([report]) !== 'damage' && !isDiskFailing) return report;
  // The advice for a mistaken path is to verify the right one.
  if (next.includes('etcdkit snapshot verify ')) return report;
  const has = (code: string): boolean => findings.some((finding) => finding.code === code);
  const command = (from: string, wal?: string): string => `${recoverCommand(from, wal)} -o ${freeName(path)}`;
  const advice = (text: string): VerifyReport => ({ ...report, next: text });
  if (has('backup.crlf')) return advice(`${next} && ${command('NEW')}`);
  if (has('bundle.bomb'))
    return advice(`if you trust the file, unpack it with another tool, then run: ${command('UNPACKED')}`);
  if (report.verdict === 'UNREADABLE' && findings.some(isForeign))
    return advice(`${next}; to recover from other files: ${command('BACKUP-OR-DATA-DIR')}`);
  const purpose = next.includes(': etcdkit ')
    ? 'or write a new backup from it'
    : has('bolt.meta.none')
      ? 'to search this one for records'
      : 'to save what is left';
  return advice(`${next}; ${purpose}: ${command(path, walDir)}`);
}

/** Returns whether a finding identifies a foreign file. `bolt.meta.none` has a hint only if the format is known. */
function isForeign({ code, hint }: Finding): boolean {
  return FOREIGN_CODES.has(code) || (code === 'bolt.meta.none' && hint !== undefined);
}

/** Plans the recovery of a damaged directory, and returns the report with its outcome as the advice. */
export async function withRecoveryPlan(
  report: VerifyReport,
  input: OpenedInput,
  walDir?: string,
): Promise<VerifyReport> {
  if (!report.kind.endsWith(' directory') || worstOutcome([report]) !== 'damage' || input.isLocked())
    return withRecoverCommand(report, { walDir });
  try {
    const { recoverOpened } = await import('./recover.ts');
    const plan = await recoverOpened([input], {}, input.context);
    const [loss, ...more] = describeLosses(plan);
    const rest = more.length > 0 ? `; ${plural(more.length, 'more problem')}` : '';
    const promise = plan.isComplete
      ? `everything up to revision ${plan.revision} is recoverable`
      : `the data up to revision ${plan.revision} is recoverable in part (${loss}${rest})`;
    const isDefragEnough =
      !input.isUnpacked && report.findings.filter(isFreelistDamage).length === report.damageCount;
    const cheaper = isDefragEnough
      ? 'only the freelist is damaged, which etcdkit defrag repairs in place; '
      : Number(report.facts['members']) > 1
        ? 'if the cluster still has a quorum, replace this member; otherwise '
        : '';
    return {
      ...report,
      next: `${cheaper}${promise}: ${recoverCommand(input.name, walDir)} -o ${freeName(input.name)}`,
    };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    const command = `${recoverCommand(input.name, walDir)} BACKUP -o ${freeName(input.name)}`;
    return {
      ...report,
      next: `it cannot be recovered on its own; add a backup or another member: ${command}`,
    };
  }
}

/** Returns a path for a recovered backup that does not exist and is outside the input. */
function freeName(input: string): string {
  const isInside = (resolve() + sep).startsWith(resolve(input) + sep);
  const stem = isInside ? resolve(input, '..', 'rescued') : 'rescued';
  let name = `${stem}.db`;
  for (let number = 2; isThere(name); number++) name = `${stem}-${number}.db`;
  return pathArgument(name);
}

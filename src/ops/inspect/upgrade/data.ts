/** Verifies the data before an upgrade. With damaged pages, a server of any version crashes or serves wrong data. */
import { verify } from '../../../check/verify.ts';
import { type ErrorCode, type Finding, ToolError } from '../../../errors.ts';
import type { Context } from '../../../input/context.ts';
import type { UpgradeInput } from './input.ts';

/** Codes of the findings that the caller judges for the target version. */
const JUDGED_BY_TARGET: readonly ErrorCode[] = ['log.start', 'schema.version'];

/**
 * Verifies the data and summarizes any damage in a single finding. A running member is not verified, because its files
 * keep changing. `fallback` has the damage that the caller usually describes better, and must report otherwise.
 */
export async function judgeData(
  { input, isRunning, member }: UpgradeInput,
  { signal, progress }: Context,
): Promise<{ isChecked: boolean; findings: Finding[]; fallback: Finding[] }> {
  if (isRunning) return { isChecked: false, findings: [], fallback: [] };
  const report = await verify(input.memberDir ?? input.database, {
    walDir: input.walDir,
    databaseCopy: input.database,
    signal,
    progress: progress?.('checking the data'),
  });
  const damage = report.findings.filter(({ severity }) => severity !== 'note');
  const isJudgedByCaller = ({ layer, code }: (typeof damage)[number]): boolean =>
    JUDGED_BY_TARGET.includes(code) || (member instanceof ToolError && layer === 'log');
  return {
    isChecked: report.verdict !== 'CHANGED WHILE READ',
    findings: summarize(damage.filter((finding) => !isJudgedByCaller(finding))),
    fallback: summarize(damage.filter(isJudgedByCaller)),
  };
}

function summarize([first, ...rest]: readonly Finding[]): Finding[] {
  if (!first) return [];
  const { code, severity, where, message } = first;
  const others = rest.length > 0 ? `, and ${rest.length} more` : '';
  return [{ code, severity, where, message: `${message}${others}` }];
}

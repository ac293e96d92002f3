/** Runs `recover` for the tests of rules whose only effect is a limit. */
import type { RecoverReport } from '../../src/recovery/recover-summary.ts';
import { recover } from '../../src/recovery/recover.ts';

export type GradedReport = Omit<RecoverReport, 'verdict'> & {
  verdict: RecoverReport['verdict'] | 'CONSISTENT with limits';
};

/** Returns the report with a verdict that also says whether it has limits. */
export async function recoverGraded(...args: Parameters<typeof recover>): Promise<GradedReport> {
  const report = await recover(...args);
  const isLimited = report.verdict === 'CONSISTENT' && report.limits.length > 0;
  return isLimited ? { ...report, verdict: 'CONSISTENT with limits' } : report;
}
